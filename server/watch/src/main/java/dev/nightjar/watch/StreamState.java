/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.watch.catchup.ChunkedRevision;
import dev.nightjar.watch.match.OpenHashTable;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.WatchStats.StreamInfo;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * The watchers of one stream and their unsent responses. It decides what the stream sends next, and leaves reading and
 * writing to others. {@link WatchStream} is its public interface.
 *
 * <p>A response is written <em>directly</em> if the stream {@link #isWritableFor} its watcher. Otherwise it joins the
 * <em>backlog</em>, which the {@link BacklogSender} sends in the order that {@link #next} gives.
 */
final class StreamState {
    /** The parts of the backlog, highest priority first. */
    enum Next {
        /** A progress notification that waits among the events. */
        PROGRESS,
        /** The next chunk of the {@link ChunkedResponse}. */
        CHUNK,
        /** An unsynced watcher that needs a chunked response. */
        OVERSIZED,
        /** The first revision in the send queue. */
        QUEUED,
        /** A victim, which can catch up now. */
        VICTIM,
        /** The backlog is empty, or waits for the client, for memory or for a history reader. */
        NOTHING
    }

    /** The state of the backlog's read from the store. There is one at a time. */
    enum Read {
        NONE,
        WAITING,
        RUNNING
    }

    /** @param queued whether it is the head of the send queue, as opposed to the response of an unsynced watcher */
    record ChunkedResponse(Watcher watcher, ChunkedRevision events, boolean queued) {
        /** A response that has begun is finished even if its watcher is canceled. */
        boolean isAbandoned() {
            return !events.isStarted() && watcher.state() == WatcherState.CLOSED;
        }
    }

    private final long number;
    private final WatchSink sink;
    private final WatcherMemory memory;
    private final WatchLimits.Stream limits;
    private final ProgressNotifier.State progress;
    private boolean needsFlush;

    /** The index in the {@link StreamRegistry}, or -1 once the stream is closed. */
    private int registryIndex;

    private final WatcherTable watchers;
    private int laggingWatchers;
    private int blockedWatchers;
    private int futureWatchers;
    private int progressWatchers;

    /** IDs canceled by compaction, oldest first. Clients cancel them again and expect a response. Allocated lazily. */
    private @Nullable SequencedSet<Long> compactedIds;

    private final PendingWatchers pending = new PendingWatchers();
    private final ResponseQueue sendQueue;
    private final Watcher.Queue victims = new Watcher.Queue();
    private final Watcher.Queue oversized = new Watcher.Queue();
    private volatile @Nullable ChunkedResponse chunked;
    private long chunkedBytes;
    private Read read = Read.NONE;
    private @Nullable Watcher priorityWatcher;

    /**
     * A progress notification for the whole stream below this revision would move some watcher backwards. This revision
     * can exceed the cursor.
     */
    private long minBroadcastRevision;

    /** The revision of the last progress notification for the whole stream, or 0 if a watcher was added since. */
    private long broadcastRevision;

    /** Whether a progress notification waits for the backlog. */
    private boolean progressWaiting;

    /** Whether events have been sent since {@link #progressWaiting} was set. */
    private boolean progressOvertaken;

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

    // ---- What is sent next

    /** Returns whether a response can be written now without overtaking a queued one. */
    boolean isWritable() {
        return sendQueue.isEmpty() && sink.isWritable();
    }

    boolean isWritableFor(Watcher watcher) {
        return isWritable() || (watcher == priorityWatcher && chunked == null);
    }

    /** Events take priority; otherwise a client that requests progress faster than it reads would never get them. */
    boolean isWritableForProgress() {
        return blockedWatchers == 0 && isWritable();
    }

    /** Returns whether a notification of the {@link #sentRevision} would keep the stream in revision order. */
    boolean isWritableAmongEvents() {
        return sendQueue.isBetweenRevisions() && sink.isWritable();
    }

    /** Returns the part of the backlog that can be served now. */
    Next next() {
        if (isClosed()) {
            return Next.NOTHING;
        }
        // Notifications alternate with events, because a client that stays a little behind always has a backlog.
        if (progressWaiting && progressOvertaken && isWritableAmongEvents()) {
            return Next.PROGRESS;
        }
        if (read != Read.NONE) {
            return Next.NOTHING;
        }
        ChunkedResponse response = chunked;
        if (response != null) {
            return response.isAbandoned() || acceptsChunk(response.events()) ? Next.CHUNK : Next.NOTHING;
        }
        if (!hasBacklog() || !sink.isWritable()) {
            return Next.NOTHING;
        }
        if (!oversized.isEmpty()) {
            return Next.OVERSIZED;
        }
        return sendQueue.isEmpty() ? Next.VICTIM : Next.QUEUED;
    }

    /** Returns whether a queued response whose events have been read can be written. */
    boolean acceptsQueued() {
        return !sendQueue.isEmpty() && sink.isWritable();
    }

    private boolean acceptsChunk(ChunkedRevision events) {
        return (events.isStarted() || sink.isWritable())
                && sink.acceptsChunk()
                && (events.hasChunk() || sink.hasMemoryForChunk());
    }

    /**
     * Removes and returns a victim that may write one response even if the stream fills up while its history is read.
     * Otherwise the other watchers of a client that stays a little behind would starve it. Only one victim has this
     * priority at a time, and it does not overtake queued responses of earlier revisions.
     */
    @Nullable
    Watcher pollPriorityVictim() {
        Watcher first = victims.peekOpen();
        if (first == null
                || priorityWatcher != null
                || watchers.size() == 1
                || first.nextRevision() > sendQueue.firstRevision()
                || !sink.isWritable()) {
            return null;
        }
        priorityWatcher = victims.poll();
        return first;
    }

    void endPriority(Watcher watcher) {
        if (priorityWatcher == watcher) {
            priorityWatcher = null;
        }
    }

    // ---- The current dispatch round

    void addPending(Watcher watcher, long revision) {
        pending.add(watcher, revision);
    }

    boolean hasPending() {
        return !pending.isEmpty();
    }

    /** Removes the watcher whose response has the lowest revision. */
    Watcher removePending() {
        return pending.remove();
    }

    // ---- The backlog

    boolean hasBacklog() {
        return !sendQueue.isEmpty() || !victims.isEmpty() || !oversized.isEmpty() || chunked != null;
    }

    /** Returns the revision of a response that waits for the client, or 0 if there is none. */
    long waitingRevision() {
        if (!sendQueue.isEmpty()) {
            return sendQueue.firstRevision();
        }
        ChunkedResponse response = chunked;
        Watcher waiting = response != null ? response.watcher() : oversized.peekOpen();
        waiting = waiting != null ? waiting : victims.peekOpen();
        return waiting == null ? 0 : waiting.nextRevision();
    }

    ResponseQueue sendQueue() {
        return sendQueue;
    }

    void addVictim(Watcher watcher) {
        victims.add(watcher);
    }

    Watcher removeVictim() {
        return victims.remove();
    }

    void addOversized(Watcher watcher) {
        oversized.add(watcher);
    }

    Watcher removeOversized() {
        return oversized.remove();
    }

    void setRead(Read read) {
        this.read = read;
    }

    void beginChunked(ChunkedResponse response) {
        chunked = response;
    }

    ChunkedResponse chunked() {
        return Objects.requireNonNull(chunked);
    }

    /**
     * Charges the memory that the chunked response allocated in its last read. If memory is short, the response must
     * free it instead.
     */
    void chargeChunked() {
        ChunkedRevision events = chunked().events();
        if (!tryChargeChunked(events.addressBytes())) {
            events.dropAddresses();
            var _ = tryChargeChunked(0);
        }
    }

    private boolean tryChargeChunked(long bytes) {
        if (bytes != chunkedBytes && !memory.tryAddQueued(bytes - chunkedBytes, false)) {
            return false;
        }
        chunkedBytes = bytes;
        return true;
    }

    /** Releases the chunked response, if there is one. */
    void endChunked() {
        ChunkedResponse response = chunked;
        chunked = null;
        if (response != null) {
            response.events().close();
            var _ = tryChargeChunked(0);
        }
    }

    /** Thread-safe. */
    Retention retention() {
        ChunkedResponse response = chunked;
        return response == null ? Retention.NONE : response.events().retention();
    }

    // ---- Progress notifications

    ProgressNotifier.State progress() {
        return progress;
    }

    /** Sets whether {@link #next} should make way for a notification after the next events. */
    void setProgressWaiting(boolean waiting) {
        if (waiting != progressWaiting) {
            progressWaiting = waiting;
            progressOvertaken = false;
        }
    }

    void onEventsSent() {
        progressOvertaken = true;
    }

    /** Returns the revision up to which the synced watchers have been sent their events, if none is pending. */
    long sentRevision(long cursor) {
        return Math.min(cursor, sendQueue.firstRevision() - 1);
    }

    /** Returns whether one notification can cover all watchers, given that the synced ones have reached a revision. */
    boolean canBroadcast(long revision) {
        return isSynced() && !hasFutureWatchers() && revision >= minBroadcastRevision;
    }

    void forbidBroadcastBelow(long revision) {
        minBroadcastRevision = Math.max(minBroadcastRevision, revision);
    }

    void onBroadcast(long revision) {
        broadcastRevision = revision;
    }

    boolean hasBroadcast(long revision) {
        return broadcastRevision >= revision;
    }

    // ---- Watchers

    WatcherTable watchers() {
        return watchers;
    }

    boolean hasWatchers() {
        return watchers.size() > 0;
    }

    boolean isSynced() {
        return laggingWatchers == 0;
    }

    /** See {@link Watcher#setBlocked}. */
    boolean hasBlockedWatchers() {
        return blockedWatchers > 0;
    }

    /** May count watchers whose start revision has been reached, which is detected lazily. */
    boolean hasFutureWatchers() {
        return futureWatchers > 0;
    }

    boolean hasProgressWatchers() {
        return progressWatchers > 0;
    }

    void countLagging(int delta) {
        laggingWatchers += delta;
    }

    void countBlocked(int delta) {
        blockedWatchers += delta;
    }

    void countFuture(int delta) {
        futureWatchers += delta;
    }

    void add(Watcher watcher) {
        watchers.add(watcher);
        memory.addWatchers(WatcherMemory.bytesOf(watcher.range().keys()));
        broadcastRevision = 0;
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

    // ---- Transport and life cycle

    /** Returns a number that no other stream of the server has. */
    long number() {
        return number;
    }

    WatchSink sink() {
        return sink;
    }

    /** Returns whether the flag changed. */
    boolean setNeedsFlush(boolean needed) {
        boolean changed = needsFlush != needed;
        needsFlush = needed;
        return changed;
    }

    int registryIndex() {
        return registryIndex;
    }

    void setRegistryIndex(int index) {
        registryIndex = index;
    }

    boolean isClosed() {
        return registryIndex < 0;
    }

    /**
     * Drops all unsent responses. If a chunked response is being read, {@link #endChunked} must be called when the read
     * completes.
     */
    void close() {
        registryIndex = -1;
        pending.clear();
        sendQueue.clear();
        victims.clear();
        oversized.clear();
        if (read != Read.RUNNING) {
            endChunked();
        }
    }

    StreamInfo info() {
        int lagging = laggingWatchers + sendQueue.syncedWatchers().size();
        return new StreamInfo(number, sink.client(), watchers.size(), lagging, sink.queuedBytes(), sink.isWritable());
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
