/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.common.fs.ReadLimiter;
import dev.nightjar.core.watch.catchup.CatchUpPass;
import dev.nightjar.core.watch.catchup.HistoryScan;
import dev.nightjar.core.watch.history.WatchHistory;
import dev.nightjar.core.watch.match.Matches;
import dev.nightjar.core.watch.model.WatchLimits;
import dev.nightjar.core.watch.model.WatcherState;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;

/**
 * Sends the responses of {@link ResponseQueue}s. One scan reads a revision for many of a stream's entries that have it,
 * on the event loop if it is in memory and otherwise on a history reader. A response that the scan cannot hold is left
 * to the {@link ChunkedSender}.
 */
final class QueuedSender {
    private final WatcherStateMachine watchers;
    private final ResponseWriter writer;
    private final ChunkedSender chunkedSender;
    private final WatchHistory history;
    private final ShardScheduler scheduler;
    private final WatchLimits limits;
    private final long hashSeed;
    private final Consumer<StreamState> onReadEnd;
    private final ReadLimiter reads;
    private final Queue<StreamState> awaitingReader = new ArrayDeque<>();

    /** @param onReadEnd called when a stream no longer waits for a history reader */
    QueuedSender(
            WatcherStateMachine watchers,
            ResponseWriter writer,
            ChunkedSender chunkedSender,
            WatchHistory history,
            ShardScheduler scheduler,
            WatchLimits limits,
            long hashSeed,
            Consumer<StreamState> onReadEnd) {
        this.watchers = watchers;
        this.writer = writer;
        this.chunkedSender = chunkedSender;
        this.history = history;
        this.scheduler = scheduler;
        this.limits = limits;
        this.hashSeed = hashSeed;
        this.onReadEnd = onReadEnd;
        reads = scheduler.newReadLimiter();
    }

    /** A chunked response goes first once it has been started, or it might never find the stream writable. */
    static boolean canSend(StreamState stream) {
        return !stream.sendQueue.isEmpty()
                && !stream.sendQueue.isHeadBusy()
                && stream.chunked.watcher == null
                && stream.sink.isWritable();
    }

    /** Sends responses of the first queued revision from memory, or queues the stream for a history reader. */
    void sendNextRevision(StreamState stream) {
        HistoryScan<ResponseQueue.Entry> scan = newScan(stream, CatchUpPass.Mode.INLINE);
        scan.run();
        if (!deliver(stream, scan)) {
            stream.sendQueue.setHeadBusy(true);
            awaitingReader.add(stream);
        }
    }

    /** Starts a read for one waiting stream, and returns whether more can be started immediately. */
    boolean readQueued() {
        StreamState stream = reads.hasCapacity() ? awaitingReader.poll() : null;
        if (stream != null && !stream.isClosed()) {
            HistoryScan<ResponseQueue.Entry> scan = newScan(stream, CatchUpPass.Mode.COLD);
            scheduler.readHistory(reads, scan::run, _ -> {
                stream.sendQueue.setHeadBusy(false);
                if (!deliver(stream, scan)) {
                    stream.sendQueue.scanSize = 1;
                    chunkedSender.sendQueueHead(stream);
                }
                onReadEnd.accept(stream);
            });
        }
        return reads.hasCapacity() && !awaitingReader.isEmpty();
    }

    private HistoryScan<ResponseQueue.Entry> newScan(StreamState stream, CatchUpPass.Mode mode) {
        long revision = stream.sendQueue.firstRevision();
        HistoryScan<ResponseQueue.Entry> scan = new HistoryScan<>(history, limits, hashSeed, revision, revision, mode);
        int remaining = stream.sendQueue.scanSize;
        for (ResponseQueue.Entry entry : stream.sendQueue) {
            if (entry.revision() != revision || remaining-- == 0) {
                break;
            }
            scan.add(entry, entry.watcher().range().keys(), revision, entry.watcher().options);
        }
        return scan;
    }

    /** Writes what the stream accepts, and releases the scan. Returns false if the scan cannot serve the first entry. */
    private boolean deliver(StreamState stream, HistoryScan<ResponseQueue.Entry> scan) {
        long deadlineNanos = scheduler.nanoTime() + ShardScheduler.TIME_SLICE_NANOS;
        int sent = 0;
        try {
            Throwable failure = scan.failure();
            if (failure != null) {
                writer.fail(stream, failure);
            }
            for (CatchUpPass.Entry<ResponseQueue.Entry> scanned : scan.entries()) {
                if (!canSend(stream) || (sent > 0 && scheduler.nanoTime() - deadlineNanos >= 0)) {
                    break;
                }
                ResponseQueue.Entry entry = scanned.watcher();
                Matches matches = scanned.range().matches();
                boolean done = entry.watcher().state() == WatcherState.CLOSED
                        || (scan.madeProgress() && (matches == null || writer.tryWriteQueued(entry, matches)));
                if (!done) {
                    return sent > 0;
                }
                if (!stream.isClosed()) {
                    watchers.dequeue(stream);
                }
                sent++;
            }
            return true;
        } finally {
            if (sent > 0) {
                ResponseQueue queue = stream.sendQueue;
                queue.scanSize = sent < scan.entries().size() ? 2 * sent : Math.max(queue.scanSize, 2 * sent);
            }
            scan.release();
        }
    }
}
