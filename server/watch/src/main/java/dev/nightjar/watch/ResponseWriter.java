/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.catchup.ChunkedRevision;
import dev.nightjar.watch.match.Matches;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.source.WatchHistory;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Writes event and progress responses to the sinks of one shard, and batches the flushes. An exception from a sink
 * fails only its own stream.
 *
 * <p>Clients such as etcd's grpc-proxy resume after the header revision of a response, so the header never covers an
 * event that the watcher has yet to receive. It is the revision of the last event, except in the final response of a
 * catch-up pass. There it is the last revision scanned, which, as in etcd, is usually the current one.
 */
final class ResponseWriter {
    /** The outcome of writing a watcher's matches. The watcher's next revision shows how far it got. */
    enum Result {
        /** All matches were written. */
        COMPLETE,
        /** One response was written, and more follow. */
        MORE,
        /** The stream does not accept more data. */
        NOT_WRITABLE,
        /** The matches are incomplete; history must be read again from the watcher's next revision. */
        RETRY,
        /** A previous value is not in the page cache. */
        NOT_CACHED,
        /** The watcher's next revision needs a chunked response. */
        OVERSIZED,
        /** Compaction has removed a previous value for a watcher that is catching up. */
        COMPACTED
    }

    private final StreamRegistry streams;
    private final WatchHistory history;
    private final WatchLimits limits;
    private final WatchObserver observer;
    private final Matches.BatchConfig batched;
    private final Matches.BatchConfig perRevision;
    private final List<StreamState> unflushed = new ArrayList<>();

    ResponseWriter(StreamRegistry streams, WatchHistory history, WatchLimits limits, WatchObserver observer) {
        this.streams = streams;
        this.history = history;
        this.limits = limits;
        this.observer = observer;
        long revisionBytes = limits.revision().responseBytes();
        batched = new Matches.BatchConfig(history, limits.stream().responseBytes(), revisionBytes);
        perRevision = new Matches.BatchConfig(history, 0, revisionBytes);
    }

    /**
     * Writes at most one response from a watcher's matches.
     *
     * @param scannedRevision the last revision read by the catch-up pass, or 0 for a synced watcher
     */
    Result writeNext(Watcher watcher, Matches matches, long scannedRevision) {
        try {
            int index = matches.firstAccepted(watcher.nextRevision(), watcher.options);
            if (index >= 0) {
                return writeBatch(watcher, matches, index, scannedRevision);
            }
            long cutoff = matches.cutoffRevision();
            if (cutoff == 0) {
                return Result.COMPLETE;
            }
            boolean oversized = matches.isOversized() && watcher.nextRevision() <= cutoff;
            watcher.advanceTo(cutoff);
            return oversized ? Result.OVERSIZED : Result.RETRY;
        } catch (RuntimeException | Error e) {
            fail(watcher.stream, e);
            return Result.COMPLETE;
        }
    }

    private Result writeBatch(Watcher watcher, Matches matches, int index, long scannedRevision) {
        long firstRevision = matches.revision(index);
        boolean catchingUp = scannedRevision != 0;
        if (!watcher.stream.isWritableFor(watcher)) {
            watcher.advanceTo(firstRevision);
            return Result.NOT_WRITABLE;
        }
        Matches.BatchConfig config = catchingUp || watcher.stream.sink().allowsBatching() ? batched : perRevision;
        EventBatch batch;
        try {
            batch = matches.batch(index, watcher.options, watcher.noPrevKvRevision(), config);
        } catch (DiskReads.WouldBlockException e) {
            watcher.advanceTo(firstRevision);
            return Result.NOT_CACHED;
        }
        if (batch == null || shouldChunk(watcher, batch, catchingUp)) {
            watcher.advanceTo(firstRevision);
            return Result.OVERSIZED;
        }
        if (catchingUp && lacksPrevKv(watcher, batch)) {
            return Result.COMPACTED;
        }
        long lastRevision = batch.lastRevision();
        boolean hasMore = matches.nextRevision(lastRevision + 1, watcher.options) != Long.MAX_VALUE;
        writeEvents(watcher, batch, hasMore ? lastRevision : Math.max(lastRevision, scannedRevision));
        watcher.onReported(lastRevision);
        return hasMore ? Result.MORE : Result.COMPLETE;
    }

    private boolean lacksPrevKv(Watcher watcher, EventBatch batch) {
        for (int i = 0; watcher.options.prevKv() && i < batch.size(); i++) {
            Change change = batch.change(i);
            if (batch.prevKv(i) == null
                    && change.revision() != watcher.noPrevKvRevision()
                    && history.hasLostPrevious(change)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Writes a queued response, or returns false if the matches are incomplete, too large, or need the disk. The caller has
     * checked that the sink is writable.
     */
    boolean tryWriteQueued(ResponseQueue.Entry entry, Matches matches) {
        Watcher watcher = entry.watcher();
        if (matches.cutoffRevision() != 0) {
            return false;
        }
        try {
            int index = matches.firstAccepted(entry.revision(), watcher.options);
            if (index >= 0) {
                EventBatch batch = matches.batch(index, watcher.options, entry.noPrevKvRevision(), perRevision);
                if (batch == null || shouldChunk(watcher, batch, false)) {
                    return false;
                }
                writeEvents(watcher, batch, entry.revision());
                watcher.onReported(entry.revision());
            }
        } catch (DiskReads.WouldBlockException e) {
            return false;
        } catch (RuntimeException | Error e) {
            fail(watcher.stream, e);
        }
        return true;
    }

    /**
     * Returns whether a batch that fits in memory should be streamed anyway: memory is short, or it can be merged with
     * later revisions as fragments.
     */
    private boolean shouldChunk(Watcher watcher, EventBatch batch, boolean catchingUp) {
        return batch.encodedBytes() > limits.revision().chunkBytes()
                && (watcher.stream.sink().prefersChunks() || (catchingUp && watcher.options.fragment()));
    }

    private void writeEvents(Watcher watcher, EventBatch batch, long headerRevision) {
        WatchSink sink = watcher.stream.sink();
        if (watcher.options.fragment()) {
            long baseBytes = EventBatch.baseBytes(sink.headerBytes(headerRevision), watcher.id);
            List<EventBatch> fragments =
                    batch.fragments(baseBytes, limits.stream().fragmentBytes());
            for (int i = 0; i < fragments.size(); i++) {
                sink.events(watcher.id, headerRevision, fragments.get(i), i < fragments.size() - 1);
            }
        } else {
            sink.events(watcher.id, headerRevision, batch, false);
        }
        onEventsWritten(watcher, batch);
    }

    /** Writes the available chunk of a response. The caller has checked that the sink accepts it. */
    void writeChunk(Watcher watcher, ChunkedRevision response) {
        guarded(watcher.stream, sink -> {
            if (!response.isStarted()) {
                sink.beginChunked(
                        watcher.id, response.lastRevision(), watcher.options.fragment(), response.eventBytes());
            }
            EventBatch chunk = response.takeChunk();
            sink.chunk(chunk, response.isFinished());
            onEventsWritten(watcher, chunk);
        });
    }

    /** Notifies a watcher that it has all events up to a revision. */
    void writeProgress(Watcher watcher, long revision) {
        guarded(watcher.stream, sink -> sink.progress(watcher.id, revision));
        watcher.onReported(revision);
        markForFlush(watcher.stream);
    }

    /** Notifies all watchers of a stream, with one response, that they have all events up to a revision. */
    void broadcastProgress(StreamState stream, long revision) {
        stream.onBroadcast(revision);
        guarded(stream, sink -> sink.progress(WatchStream.NO_WATCHER, revision));
        markForFlush(stream);
    }

    /** Notifies a watcher of its current position, or returns false if its stream is not writable. */
    boolean tryWritePosition(Watcher watcher) {
        boolean writable = watcher.stream.isWritableFor(watcher);
        if (writable) {
            writeProgress(watcher, watcher.nextRevision() - 1);
        }
        return writable;
    }

    void writeCompacted(Watcher watcher, long compactedRevision) {
        guarded(watcher.stream, sink -> sink.compacted(watcher.id, compactedRevision));
        markForFlush(watcher.stream);
    }

    void flush(StreamState stream) {
        if (stream.setNeedsFlush(false)) {
            guarded(stream, WatchSink::flush);
        }
    }

    void flushAll() {
        unflushed.forEach(this::flush);
        unflushed.clear();
    }

    /** Closes a stream and ends its call with an error. */
    void fail(StreamState stream, Throwable cause) {
        if (stream.isClosed()) {
            return;
        }
        streams.close(stream);
        observer.streamFailed(cause);
        try {
            stream.sink().fail(cause);
        } catch (RuntimeException | Error e) {
            // Even sending the error can fail, for example when memory is exhausted.
            observer.streamFailed(e);
        }
    }

    private void onEventsWritten(Watcher watcher, EventBatch batch) {
        watcher.onEventsSent();
        watcher.stream.endPriority(watcher);
        observer.eventsSent(batch.size());
        markForFlush(watcher.stream);
    }

    private void guarded(StreamState stream, Consumer<WatchSink> write) {
        if (stream.isClosed()) {
            return;
        }
        try {
            write.accept(stream.sink());
        } catch (RuntimeException | Error e) {
            fail(stream, e);
        }
    }

    private void markForFlush(StreamState stream) {
        if (stream.setNeedsFlush(true)) {
            unflushed.add(stream);
        }
    }
}
