/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.watch.match.OpenHashTable;
import dev.nightjar.core.watch.model.WatchLimits;
import dev.nightjar.core.watch.model.WatcherState;
import dev.nightjar.core.watch.stats.WatchStats.StreamInfo;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SequencedSet;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The state of one stream that the parts of a shard share: its watchers, their queues, and the counters that progress
 * notifications depend on. {@link WatchStream} is its public interface.
 */
final class StreamState {
    final WatchSink sink;
    final WatcherTable watchers;

    /** Synced watchers that have responses left in the current dispatch round, by the revision of the next one. */
    final NavigableMap<Long, Watcher.Queue> pending = new TreeMap<>();

    final ResponseQueue sendQueue;
    final Watcher.Queue victims = new Watcher.Queue();
    final ChunkedSender.State chunked = new ChunkedSender.State();
    final ProgressNotifier.State progress;

    /**
     * A former victim that may write one response even if the stream has filled up while its history was being read.
     * Otherwise the other watchers of a client that stays a little behind would starve it.
     */
    @Nullable
    Watcher priorityWatcher;

    /** Watchers that are unsynced or victims. */
    int laggingWatchers;

    /** Watchers with a response that could not be written yet; see {@link Watcher#setBlocked}. */
    int blockedWatchers;

    /**
     * Watchers with a start revision in the future. May include watchers whose start has been reached, which is
     * detected lazily.
     */
    int futureWatchers;

    /** Watchers that requested periodic progress notifications. */
    int progressWatchers;

    /** The highest revision that a watcher had received when it became synced. It can exceed the cursor. */
    long maxSyncedRevision;

    /** The revision of the last progress notification for the whole stream, or 0 if a watcher was added since. */
    long broadcastRevision;

    /** Whether the stream is queued for the {@link SyncVictimsLoop}. */
    boolean resumingVictims;

    boolean needsFlush;

    /** The index in the {@link StreamRegistry}, or -1 once the stream is closed. */
    int registryIndex;

    private final long number;

    private final WatcherMemory memory;
    private final WatchLimits.Stream limits;

    /** IDs canceled by compaction, oldest first. Clients cancel them again and expect a response. Allocated lazily. */
    private @Nullable SequencedSet<Long> compactedIds;

    StreamState(
            long number,
            WatchSink sink,
            WatchLimits.Stream limits,
            WatcherMemory memory,
            long hashSeed,
            ProgressNotifier.State progress) {
        this.number = number;
        this.sink = sink;
        this.memory = memory;
        this.limits = limits;
        this.progress = progress;
        watchers = new WatcherTable(hashSeed);
        sendQueue = new ResponseQueue(sink.allowsBatching() ? 0 : limits.queuedResponses(), memory);
    }

    /** Returns whether a response can be written now without overtaking a queued one. */
    boolean isWritable() {
        return sendQueue.isEmpty() && sink.isWritable();
    }

    boolean isWritableFor(Watcher watcher) {
        return isWritable() || (watcher == priorityWatcher && chunked.watcher == null);
    }

    /** Returns whether responses or victims wait for the sink. */
    boolean hasBacklog() {
        return !sendQueue.isEmpty() || !victims.isEmpty();
    }

    boolean isClosed() {
        return registryIndex < 0;
    }

    void add(Watcher watcher) {
        watchers.add(watcher);
        memory.addWatchers(WatcherMemory.bytesOf(watcher.range().keys()));
        broadcastRevision = 0;
        sendQueue.progressRevision = 0;
        progressWatchers += watcher.options.progressNotify() ? 1 : 0;
    }

    void remove(Watcher watcher) {
        watchers.remove(watcher);
        progressWatchers -= watcher.options.progressNotify() ? 1 : 0;
        watcher.setFutureStart(false);
    }

    void releaseMemory(Watcher watcher) {
        memory.addWatchers(-WatcherMemory.bytesOf(watcher.range().keys()));
    }

    void addCompactedId(long id) {
        if (compactedIds == null) {
            compactedIds = new LinkedHashSet<>();
        }
        compactedIds.add(id);
        if (compactedIds.size() > limits.compactedIds()) {
            compactedIds.removeFirst();
        }
    }

    boolean removeCompactedId(long id) {
        return compactedIds != null && compactedIds.remove(id);
    }

    boolean isIdInUse(long id) {
        return watchers.get(id) != null || (compactedIds != null && compactedIds.contains(id));
    }

    StreamInfo info() {
        int lagging = laggingWatchers + queuedSyncedWatchers().size();
        return new StreamInfo(number, sink.client(), watchers.size(), lagging, sink.queuedBytes(), sink.isWritable());
    }

    /** Returns the synced watchers that have responses in the send queue, each with the revision of the first. */
    Map<Watcher, Long> queuedSyncedWatchers() {
        Map<Watcher, Long> queued = new HashMap<>();
        for (ResponseQueue.Entry entry : sendQueue) {
            if (entry.watcher().state() == WatcherState.SYNCED) {
                queued.putIfAbsent(entry.watcher(), entry.revision());
            }
        }
        return queued;
    }

    /** The watchers of a stream by ID. */
    static final class WatcherTable extends OpenHashTable<Watcher> {
        private final long multiplier;

        WatcherTable(long hashSeed) {
            multiplier = hashSeed | 1;
        }

        @Nullable
        Watcher get(long id) {
            long hash = id * multiplier;
            for (int slot = firstCandidate(hash); slot >= 0; slot = nextCandidate(slot, hash)) {
                Watcher watcher = elementAt(slot);
                if (watcher != null && watcher.id == id) {
                    return watcher;
                }
            }
            return null;
        }

        @Override
        protected long hash(Watcher watcher) {
            return watcher.id * multiplier;
        }
    }
}
