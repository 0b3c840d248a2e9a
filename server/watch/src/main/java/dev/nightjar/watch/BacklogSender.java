/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.fs.ReadLimiter;
import dev.nightjar.watch.StreamState.ChunkedResponse;
import dev.nightjar.watch.StreamState.Next;
import dev.nightjar.watch.StreamState.Read;
import dev.nightjar.watch.catchup.CatchUpPass;
import dev.nightjar.watch.catchup.ChunkedRevision;
import dev.nightjar.watch.catchup.HistoryScan;
import dev.nightjar.watch.match.Matches;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.source.WatchHistory;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Sends what could not be written directly, in the order that {@link StreamState#next} gives. It replaces etcd's
 * {@code syncVictimsLoop}, and is driven by the streams' writability instead of a timer.
 *
 * <p>A backlog holds no events. They are read when the stream can accept them: on the event loop if they are in memory,
 * and otherwise on a history reader, where a {@link ReadLimiter} bounds the memory.
 */
final class BacklogSender {
    /** About as many responses as a stream accepts before it is full again. */
    static final int MAX_SENDS_PER_STEP = 1000;

    private static final long MAX_MESSAGE_BYTES = Integer.MAX_VALUE - 1024;

    private final VictimGroup victims;
    private final WatcherStateMachine watchers;
    private final ResponseWriter writer;
    private final ProgressNotifier progress;
    private final WatchHistory history;
    private final ShardScheduler scheduler;
    private final WatchLimits limits;
    private final long hashSeed;
    private final ReadLimiter reads;
    private final Queue<StreamState> awaitingReader = new ArrayDeque<>();

    BacklogSender(
            VictimGroup victims,
            WatcherStateMachine watchers,
            ResponseWriter writer,
            ProgressNotifier progress,
            WatchHistory history,
            ShardScheduler scheduler,
            WatchLimits limits,
            long hashSeed) {
        this.victims = victims;
        this.watchers = watchers;
        this.writer = writer;
        this.progress = progress;
        this.history = history;
        this.scheduler = scheduler;
        this.limits = limits;
        this.hashSeed = hashSeed;
        reads = scheduler.newReadLimiter();
    }

    /** Resumes everything that was waiting for a stream's client, or for its read from the store. */
    void resume(StreamState stream) {
        if (!stream.isClosed()) {
            victims.markReady(stream);
            progress.resume(stream);
        }
    }

    /** Serves a bounded part of the backlogs, round-robin by stream, and returns whether more is ready. */
    boolean sendBacklogs() {
        long start = scheduler.nanoTime();
        for (int budget = MAX_SENDS_PER_STEP; budget > 0 && victims.hasReady(); budget--) {
            StreamState stream = victims.removeReady();
            resumeVictim(stream.pollPriorityVictim());
            while (budget > 0 && sendNext(stream)) {
                budget = isSliceOver(start) ? 0 : budget - 1;
            }
            writer.flush(stream);
            if (stream.next() != Next.NOTHING) {
                victims.markReady(stream);
            }
        }
        if (canStartRead()) {
            startRead(awaitingReader.remove());
        }
        return victims.hasReady() || canStartRead();
    }

    private boolean sendNext(StreamState stream) {
        Next next = stream.next();
        switch (next) {
            case PROGRESS -> progress.sendAmongEvents(stream);
            case CHUNK -> sendChunk(stream);
            case OVERSIZED -> beginOversized(stream.removeOversized());
            case QUEUED -> sendQueued(stream);
            case VICTIM -> resumeVictim(stream.removeVictim());
            case NOTHING -> {}
        }
        return next != Next.NOTHING;
    }

    private void resumeVictim(@Nullable Watcher watcher) {
        if (watcher != null && watcher.state() == WatcherState.VICTIM) {
            watchers.toUnsynced(watcher);
        }
    }

    private boolean isSliceOver(long startNanos) {
        return scheduler.nanoTime() - startNanos >= ShardScheduler.TIME_SLICE_NANOS;
    }

    // ---- Reads from the store

    private void awaitReader(StreamState stream) {
        stream.setRead(Read.WAITING);
        awaitingReader.add(stream);
    }

    private boolean canStartRead() {
        return !awaitingReader.isEmpty() && reads.hasCapacity();
    }

    /**
     * Checks again what the stream needs next, because it may have filled up or closed while it waited for a reader.
     */
    private void startRead(StreamState stream) {
        stream.setRead(Read.NONE);
        switch (stream.next()) {
            case CHUNK -> read(stream, stream.chunked().events()::read, () -> onChunkRead(stream));
            case QUEUED -> {
                HistoryScan<ResponseQueue.Entry> scan = newScan(stream, CatchUpPass.Mode.COLD);
                read(stream, scan::run, () -> onQueuedRead(stream, scan));
            }
            default -> victims.markReady(stream);
        }
    }

    private void read(StreamState stream, Runnable read, Runnable onDone) {
        stream.setRead(Read.RUNNING);
        scheduler.readHistory(reads, read, _ -> {
            stream.setRead(Read.NONE);
            onDone.run();
            resume(stream);
        });
    }

    // ---- Queued responses: one scan reads a revision for many entries

    private void sendQueued(StreamState stream) {
        HistoryScan<ResponseQueue.Entry> scan = newScan(stream, CatchUpPass.Mode.INLINE);
        scan.run();
        if (!deliver(stream, scan)) {
            awaitReader(stream);
        }
    }

    private void onQueuedRead(StreamState stream, HistoryScan<ResponseQueue.Entry> scan) {
        if (!deliver(stream, scan)) {
            stream.sendQueue().onOversized();
            ResponseQueue.Entry head = stream.sendQueue().first();
            beginChunked(head.watcher(), head.revision(), head.noPrevKvRevision(), true);
        }
    }

    private HistoryScan<ResponseQueue.Entry> newScan(StreamState stream, CatchUpPass.Mode mode) {
        ResponseQueue queue = stream.sendQueue();
        long revision = queue.firstRevision();
        HistoryScan<ResponseQueue.Entry> scan = new HistoryScan<>(history, limits, hashSeed, revision, revision, mode);
        queue.forNextScan(entry -> scan.add(entry, entry.watcher().range().keys(), revision, entry.watcher().options));
        return scan;
    }

    /** Writes what the stream accepts, and releases the scan. Returns false if the scan cannot serve the first entry. */
    private boolean deliver(StreamState stream, HistoryScan<ResponseQueue.Entry> scan) {
        long start = scheduler.nanoTime();
        int sent = 0;
        try {
            Throwable failure = scan.failure();
            if (failure != null) {
                writer.fail(stream, failure);
            }
            for (CatchUpPass.Entry<ResponseQueue.Entry> scanned : scan.entries()) {
                if (!stream.acceptsQueued() || (sent > 0 && isSliceOver(start))) {
                    break;
                }
                ResponseQueue.Entry entry = scanned.watcher();
                Matches matches = scanned.range().matches();
                boolean done = entry.watcher().state() == WatcherState.CLOSED
                        || (scan.madeProgress() && (matches == null || writer.tryWriteQueued(entry, matches)));
                if (!done) {
                    return sent > 0;
                }
                watchers.dequeue(stream);
                sent++;
            }
            return true;
        } finally {
            stream.sendQueue().onSent(sent, scan.entries().size());
            scan.release();
        }
    }

    // ---- Chunked responses: all events of a revision belong in one response, and one revision can delete millions of
    // keys

    private void beginOversized(Watcher watcher) {
        if (watcher.state() == WatcherState.UNSYNCED) {
            beginChunked(watcher, watcher.nextRevision(), watcher.noPrevKvRevision(), false);
        }
    }

    private void beginChunked(Watcher watcher, long revision, long noPrevKvRevision, boolean queued) {
        ChunkedRevision events = new ChunkedRevision(
                history,
                limits.revision(),
                watcher.range().keys(),
                watcher.options,
                revision,
                noPrevKvRevision,
                !queued,
                watcher.options.fragment() ? null : watcher.stream.sink().newMeter());
        watcher.stream.beginChunked(new ChunkedResponse(watcher, events, queued));
    }

    private void sendChunk(StreamState stream) {
        ChunkedResponse response = stream.chunked();
        if (response.isAbandoned()) {
            endChunked(stream, response);
        } else if (!response.events().hasChunk()) {
            awaitReader(stream);
        } else {
            writer.writeChunk(response.watcher(), response.events());
            if (response.events().isFinished()) {
                endChunked(stream, response);
            }
        }
    }

    private void onChunkRead(StreamState stream) {
        ChunkedResponse response = stream.chunked();
        ChunkedRevision events = response.events();
        stream.chargeChunked();
        Throwable failure = events.failure();
        if (stream.isClosed()) {
            stream.endChunked();
        } else if (failure != null) {
            writer.fail(stream, failure);
        } else if (events.isCompacted() || events.isFinished()) {
            endChunked(stream, response);
        } else if (events.eventBytes() > MAX_MESSAGE_BYTES) {
            writer.fail(
                    stream,
                    new IllegalStateException("the events of revision " + events.lastRevision()
                            + " exceed the size limit of a gRPC message; create the watch with the fragment option to"
                            + " receive them"));
        } else if (stream.next() == Next.CHUNK) {
            sendChunk(stream); // at once; otherwise every waiting stream would hold a chunk in memory
        }
    }

    private void endChunked(StreamState stream, ChunkedResponse response) {
        Watcher watcher = response.watcher();
        ChunkedRevision events = response.events();
        if (events.isStarted()) {
            watcher.onReported(events.lastRevision());
        }
        if (events.isCompacted() && watcher.state() != WatcherState.CLOSED) {
            watchers.cancelCompacted(watcher);
        }
        if (response.queued()) {
            watchers.dequeue(stream);
        } else if (watcher.state() == WatcherState.UNSYNCED) {
            watchers.advance(watcher, events.lastRevision() + 1);
        }
        stream.endChunked();
        resume(stream);
    }
}
