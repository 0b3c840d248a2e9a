/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.common.fs.ReadLimiter;
import dev.nightjar.core.mvcc.Retention;
import dev.nightjar.core.watch.catchup.ChunkedRevision;
import dev.nightjar.core.watch.history.WatchHistory;
import dev.nightjar.core.watch.model.EventBatch;
import dev.nightjar.core.watch.model.WatchLimits;
import dev.nightjar.core.watch.model.WatcherState;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends {@link ChunkedRevision}s. All events of a revision belong in one response, and one revision can delete millions
 * of keys. etcd builds such a response in memory; here it is streamed from the store.
 *
 * <p>A stream has at most one in progress and sends nothing else until it ends. A chunk is read only when the stream
 * can accept it, and a {@link ReadLimiter} per shard bounds the memory. Afterwards the watcher continues
 * from the next revision like any unsynced watcher.
 *
 * <p>It also sends the head of a {@link ResponseQueue} if that is too large. Its watcher keeps its state.
 */
final class ChunkedSender {
    private static final long MAX_MESSAGE_BYTES = Integer.MAX_VALUE - 1024;

    /** The chunked responses of one stream. */
    static final class State {
        final Watcher.Queue waiting = new Watcher.Queue();

        /** Whether the stream is queued in the {@link UnsyncedGroup}. */
        boolean scheduled;

        /** The recipient of {@link #response}. */
        @Nullable
        Watcher watcher;

        /** Whether the head of the send queue is left to this class. It precedes the waiting watchers. */
        private boolean ownsQueueHead;

        private volatile @Nullable ChunkedRevision response;
        private @Nullable ChunkedRevision beingRead;

        /** Whether {@link #response} is that of the head of the send queue. */
        private boolean isQueueHead;

        /** Whether the stall timer is running. */
        private boolean stalled;

        /** Thread-safe. */
        Retention retention() {
            ChunkedRevision current = response;
            return current == null ? Retention.NONE : current.retention();
        }

        void clear() {
            waiting.clear();
            ownsQueueHead = false;
            endResponse();
        }

        /** Drops the current response. One that is being read is closed when the read completes. */
        private void endResponse() {
            if (response != null && response != beingRead) {
                response.close();
            }
            response = null;
            watcher = null;
        }
    }

    private final UnsyncedGroup unsynced;
    private final VictimGroup victims;
    private final WatcherStateMachine watchers;
    private final ResponseWriter writer;
    private final WatchHistory history;
    private final ShardScheduler scheduler;
    private final WatchLimits.Revision limits;
    private final Consumer<StreamState> onResponseEnd;
    private final ReadLimiter reads;

    /** @param onResponseEnd called when a stream is free for other responses again */
    ChunkedSender(
            UnsyncedGroup unsynced,
            VictimGroup victims,
            WatcherStateMachine watchers,
            ResponseWriter writer,
            WatchHistory history,
            ShardScheduler scheduler,
            WatchLimits.Revision limits,
            Consumer<StreamState> onResponseEnd) {
        this.unsynced = unsynced;
        this.victims = victims;
        this.watchers = watchers;
        this.writer = writer;
        this.history = history;
        this.scheduler = scheduler;
        this.limits = limits;
        this.onResponseEnd = onResponseEnd;
        reads = scheduler.newReadLimiter();
    }

    /** Advances the response of one stream and returns whether more can be done immediately. */
    boolean sendChunks() {
        StreamState stream = reads.hasCapacity() ? unsynced.pollChunked() : null;
        // A stream with a read in progress continues in onRead.
        if (stream != null && stream.chunked.beingRead == null) {
            advance(stream);
        }
        return reads.hasCapacity() && unsynced.hasChunked();
    }

    void onWritable(StreamState stream) {
        State state = stream.chunked;
        state.stalled = false;
        if (state.response != null || state.ownsQueueHead || !state.waiting.isEmpty()) {
            unsynced.scheduleChunked(stream);
            scheduler.schedule();
        }
    }

    /** Reads the response at the head of a stream's send queue from the store, sends it and removes it. */
    void sendQueueHead(StreamState stream) {
        stream.sendQueue.setHeadBusy(true);
        stream.chunked.ownsQueueHead = true;
        unsynced.scheduleChunked(stream);
    }

    private void advance(StreamState stream) {
        State state = stream.chunked;
        if (state.response == null && state.ownsQueueHead) {
            ResponseQueue.Entry head = Objects.requireNonNull(stream.sendQueue.peek());
            start(head.watcher(), head.revision(), head.noPrevKvRevision(), true);
        }
        while (state.response == null && !state.waiting.isEmpty()) {
            Watcher next = Objects.requireNonNull(state.waiting.poll());
            if (next.state() == WatcherState.UNSYNCED) {
                start(next, next.nextRevision(), next.noPrevKvRevision(), false);
            }
        }
        ChunkedRevision response = state.response;
        Watcher watcher = state.watcher;
        if (response == null || watcher == null) {
            return;
        }
        if (isCanceled(watcher, response)) {
            endResponse(stream);
        } else if (response.hasChunk()) {
            write(watcher, response);
        } else if (acceptsChunk(stream, response) && stream.sink.hasMemoryForChunk()) {
            state.beingRead = response;
            scheduler.readHistory(reads, response::read, _ -> onRead(watcher, response));
        } else if (!state.stalled) {
            state.stalled = true;
            victims.restartStallTimer(stream);
        }
    }

    private void start(Watcher watcher, long revision, long noPrevKvRevision, boolean isQueueHead) {
        Consumer<EventBatch> meter = watcher.options.fragment() ? null : watcher.stream.sink.newMeter();
        State state = watcher.stream.chunked;
        state.watcher = watcher;
        state.isQueueHead = isQueueHead;
        state.response = new ChunkedRevision(
                history,
                limits,
                watcher.range().keys(),
                watcher.options,
                revision,
                noPrevKvRevision,
                !isQueueHead,
                meter);
    }

    private void endResponse(StreamState stream) {
        State state = stream.chunked;
        state.endResponse();
        if (state.isQueueHead && !stream.isClosed()) {
            state.ownsQueueHead = false;
            watchers.dequeue(stream);
        }
        onResponseEnd.accept(stream);
    }

    private void onRead(Watcher watcher, ChunkedRevision response) {
        StreamState stream = watcher.stream;

        stream.chunked.beingRead = null;
        Throwable failure = response.failure();
        if (stream.chunked.response != response) {
            response.close(); // the stream was closed during the read
        } else if (failure != null) {
            writer.fail(stream, failure);
        } else if (response.isCompacted()) {
            if (watcher.state() != WatcherState.CLOSED) {
                watchers.cancelCompacted(watcher, history.compactedRevision());
            }
            endResponse(stream);
        } else if (response.eventBytes() > MAX_MESSAGE_BYTES) {
            writer.fail(
                    stream,
                    new IllegalStateException("the events of revision " + response.lastRevision()
                            + " are longer than a message may be; a watch that allows fragments gets them"));
        } else if (response.hasChunk() && !isCanceled(watcher, response)) {
            // Write immediately; otherwise every queued stream would hold a chunk in memory.
            write(watcher, response);
        } else {
            continueResponse(watcher, response);
        }
    }

    private void write(Watcher watcher, ChunkedRevision response) {
        if (!acceptsChunk(watcher.stream, response)) {
            victims.restartStallTimer(watcher.stream);
            return;
        }
        writer.writeChunk(watcher, response);
        if (!watcher.stream.isClosed()) {
            continueResponse(watcher, response);
        }
    }

    private void continueResponse(Watcher watcher, ChunkedRevision response) {
        StreamState stream = watcher.stream;
        if (!response.isFinished()) {
            victims.restartStallTimer(stream);
            unsynced.scheduleChunked(stream);
            return;
        }
        if (response.isStarted()) {
            watcher.onReported(response.lastRevision());
        }
        if (!stream.chunked.isQueueHead && watcher.state() == WatcherState.UNSYNCED) {
            watchers.advance(watcher, response.lastRevision() + 1);
        }
        endResponse(stream);
    }

    private static boolean acceptsChunk(StreamState stream, ChunkedRevision response) {
        return (response.isStarted() || stream.sink.isWritable()) && stream.sink.acceptsChunk();
    }

    /** A started response is completed even if its watcher is canceled, because it is one message on the wire. */
    private static boolean isCanceled(Watcher watcher, ChunkedRevision response) {
        return !response.isStarted() && watcher.state() == WatcherState.CLOSED;
    }
}
