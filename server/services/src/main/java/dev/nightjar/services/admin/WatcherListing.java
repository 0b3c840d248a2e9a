/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.proto.v1.ListWatchersResponse;
import dev.nightjar.proto.v1.StreamInfo;
import dev.nightjar.proto.v1.WatcherInfo;
import dev.nightjar.proto.v1.WatcherTotals;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.ClientInfo;
import dev.nightjar.watch.stats.WatchStats;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Converts watch stats to a ListWatchers response of bounded size. */
final class WatcherListing {
    /** Stays below the 4 MiB that gRPC clients accept by default. */
    static final int MAX_RESPONSE_BYTES = 3 << 20;

    static final int MAX_KEY_BYTES = 512;

    /** Keeps a few subscriptions with many long keys from filling the response. */
    static final int MAX_KEY_BYTES_PER_WATCHER = 4096;

    /** An upper bound for the member ID, the revision and the totals. */
    private static final int FIXED_BYTES = 128;

    private WatcherListing() {}

    /** Lists up to {@code limit} watchers by descending lag, and stops early when the response is full. */
    static ListWatchersResponse of(long memberId, WatchStats stats, int limit) {
        ListWatchersResponse.Builder response = ListWatchersResponse.newBuilder()
                .setMemberId(memberId)
                .setRevision(stats.revision())
                .setTotals(totals(stats.totals()));
        Set<Long> listedStreams = new HashSet<>();
        long bytes = FIXED_BYTES;
        for (WatchStats.WatcherInfo next : stats.slowest(limit)) {
            WatcherInfo watcher = watcher(next);
            StreamInfo stream = listedStreams.add(next.stream().number()) ? stream(next.stream()) : null;
            bytes += CodedOutputStream.computeMessageSize(ListWatchersResponse.WATCHERS_FIELD_NUMBER, watcher);
            if (stream != null) {
                bytes += CodedOutputStream.computeMessageSize(ListWatchersResponse.STREAMS_FIELD_NUMBER, stream);
            }
            if (bytes > MAX_RESPONSE_BYTES) {
                break;
            }
            response.addWatchers(watcher);
            if (stream != null) {
                response.addStreams(stream);
            }
        }
        return response.build();
    }

    private static WatcherTotals totals(WatchStats.Totals totals) {
        return WatcherTotals.newBuilder()
                .setStreams(totals.streams())
                .setWatchers(totals.watchers())
                .setUnsynced(totals.unsynced())
                .setVictims(totals.victims())
                .setQueuedBytes(totals.queuedBytes())
                .build();
    }

    private static StreamInfo stream(WatchStats.StreamInfo stream) {
        return StreamInfo.newBuilder()
                .setId(stream.number())
                .setClient(stream.client().address())
                .setUser(stream.client().user())
                .setSubscription(stream.client().subscription())
                .setWatchers(stream.watchers())
                .setLagging(stream.lagging())
                .setQueuedBytes(stream.queuedBytes())
                .setWritable(stream.writable())
                .build();
    }

    private static WatcherInfo watcher(WatchStats.WatcherInfo watcher) {
        WatchCreate request = watcher.request();
        WatcherInfo.Builder info = WatcherInfo.newBuilder()
                .setStreamId(watcher.stream().number())
                .setWatchId(request.watchId())
                .setState(state(watcher.state()))
                .setNextRevision(request.startRevision())
                .setLag(watcher.lag())
                .addAllOptions(options(request.options(), watcher.stream().client()));
        addKeys(info, request.keys());
        return info.build();
    }

    private static void addKeys(WatcherInfo.Builder info, KeySelector keys) {
        List<KeyRange> ranges = keys.ranges().ranges();
        int bytes = 0;
        boolean keyCut = false;
        for (int i = 0; i < ranges.size() && bytes < MAX_KEY_BYTES_PER_WATCHER; i++) {
            byte[] key = ranges.get(i).key();
            byte[] end = ranges.get(i).rangeEnd();
            info.addRangesBuilder().setKey(abbreviate(key)).setRangeEnd(abbreviate(end));
            bytes += Math.min(key.length, MAX_KEY_BYTES) + Math.min(end.length, MAX_KEY_BYTES);
            keyCut |= Math.max(key.length, end.length) > MAX_KEY_BYTES;
        }
        for (int i = 0; i < keys.patterns().size() && bytes < MAX_KEY_BYTES_PER_WATCHER; i++) {
            byte[] pattern = keys.patterns().get(i).toText();
            info.addRangesBuilder().setPattern(abbreviate(pattern));
            bytes += Math.min(pattern.length, MAX_KEY_BYTES);
            keyCut |= pattern.length > MAX_KEY_BYTES;
        }
        info.setTruncated(keyCut || info.getRangesCount() < keys.size());
    }

    private static ByteString abbreviate(byte[] key) {
        return ByteString.copyFrom(key, 0, Math.min(key.length, MAX_KEY_BYTES));
    }

    private static WatcherInfo.State state(WatcherState state) {
        return switch (state) {
            case SYNCED -> WatcherInfo.State.SYNCED;
            case UNSYNCED -> WatcherInfo.State.UNSYNCED;
            case VICTIM -> WatcherInfo.State.VICTIM;
            case CLOSED -> throw new IllegalArgumentException("a closed watcher was listed");
        };
    }

    /** Returns the API names of the options that the client has set. A subscription sets further ones internally. */
    private static List<String> options(WatchOptions options, ClientInfo client) {
        List<String> names = new ArrayList<>();
        addIf(names, options.progressNotify() && !client.subscription(), "progress_notify");
        addIf(names, options.noPut(), "noput");
        addIf(names, options.noDelete(), "nodelete");
        addIf(names, client.keysOnly(), "keys_only");
        addIf(names, options.prevKv(), "prev_kv");
        addIf(names, options.fragment() && !client.subscription(), "fragment");
        return names;
    }

    private static void addIf(List<String> names, boolean isSet, String name) {
        if (isSet) {
            names.add(name);
        }
    }
}
