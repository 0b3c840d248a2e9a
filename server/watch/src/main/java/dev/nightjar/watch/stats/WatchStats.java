/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.stats;

import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.WatchStats.StreamInfo;
import java.util.Comparator;
import java.util.List;

/**
 * An immutable, approximate snapshot of the watchers of all shards. The per-shard results are merged by the calling
 * thread, which should not be an event loop if many watchers are listed.
 */
public final class WatchStats {
    /** The stats of a server without watchers. */
    public static final WatchStats EMPTY = new WatchStats(0, List.of());

    /** The result of one shard. */
    public record ShardStats(Totals totals, LagHistogram lags, List<WatcherInfo> slowest) {}

    /**
     * Counts over all open streams.
     *
     * @param queuedBytes bytes written but not yet read by clients
     */
    public record Totals(long streams, long watchers, long unsynced, long victims, long queuedBytes) {
        private Totals plus(Totals other) {
            return new Totals(
                    streams + other.streams,
                    watchers + other.watchers,
                    unsynced + other.unsynced,
                    victims + other.victims,
                    queuedBytes + other.queuedBytes);
        }
    }

    /**
     * One watcher.
     *
     * @param request a request that would resume the watcher at its next revision
     * @param lag published revisions that it has not processed, whether or not they match
     */
    public record WatcherInfo(StreamInfo stream, WatchCreate request, WatcherState state, long lag) {}

    /**
     * One stream.
     *
     * @param number sequence number within the server, from 1
     * @param lagging watchers that are unsynced or victims
     * @param queuedBytes bytes written but not yet read by the client
     */
    public record StreamInfo(
            long number, ClientInfo client, int watchers, int lagging, long queuedBytes, boolean writable) {}

    /**
     * A stream that has pending events and has not been writable for a long time.
     *
     * @param lag of the watcher that has waited longest, in revisions
     * @param sinceNanos when the stream stopped being writable, on the shard's clock
     * @param nowNanos the time of this report, on the same clock
     */
    public record StalledStream(StreamInfo stream, long lag, long sinceNanos, long nowNanos) {}

    private final long revision;
    private final List<ShardStats> shards;

    public WatchStats(long revision, List<ShardStats> shards) {
        this.revision = revision;
        this.shards = shards;
    }

    /** Returns the published revision against which lag was measured. */
    public long revision() {
        return revision;
    }

    public Totals totals() {
        return shards.stream().map(ShardStats::totals).reduce(new Totals(0, 0, 0, 0, 0), Totals::plus);
    }

    /**
     * Returns a quantile of the lag of unsynced and victim watchers, in revisions: exact for 1, otherwise up to 1/16
     * too high.
     */
    public long lag(double quantile) {
        LagHistogram merged = new LagHistogram();
        shards.forEach(shard -> merged.addAll(shard.lags()));
        return merged.quantile(quantile);
    }

    /** Returns up to {@code limit} watchers in order of decreasing lag. */
    public List<WatcherInfo> slowest(int limit) {
        return shards.stream()
                .flatMap(shard -> shard.slowest().stream())
                .sorted(Comparator.comparingLong(WatcherInfo::lag).reversed())
                .limit(limit)
                .toList();
    }
}
