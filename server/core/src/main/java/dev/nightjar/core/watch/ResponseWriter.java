/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.common.fs.DiskReads;
import dev.nightjar.core.watch.catchup.ChunkedRevision;
import dev.nightjar.core.watch.history.WatchHistory;
import dev.nightjar.core.watch.match.Matches;
import dev.nightjar.core.watch.model.EventBatch;
import dev.nightjar.core.watch.model.WatchLimits;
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
        OVERSIZED
    }

    private final StreamRegistry streams;
    private final WatchHistory history;
    private final WatchLimits limits;
    private final WatchObserver observer;
    private final Matches.BatchConfig batchConfig;
    private final List<StreamState> unflushed = new ArrayList<>();

    ResponseWriter(StreamRegistry streams, WatchHistory history, WatchLimits limits, WatchObserver observer) {
        this.streams = streams;
        this.history = history;
        this.limits = limits;
        this.observer = observer;
        batchConfig = new Matches.BatchConfig(
                history.store(),
                limits.stream().responseBytes(),
                limits.revision().responseBytes());
    }

    /** Writes as many of a synced watcher's matches as its stream accepts. Never returns {@link Result#MORE}. */
    Result writeAll(Watcher watcher, Matches matches) {
        Result result;
        do {
            result = writeNext(watcher, matches, 0);
        } while (result == Result.MORE);
        return result;
    }

    /**
     * Writes at most one response from a watcher's matches.
     *
     * @param scannedRevision the last revision read by the catch-up pass, or 0 for a synced watcher
     */
    Result writeNext(Watcher watcher, Matches matches, long scannedRevision) {
        try {
            int index = matches.firstAccepted(watcher.nextRevision(), watcher.options);
            Result result = index < 0 ? Result.COMPLETE : writeBatch(watcher, matches, index, scannedRevision);
            long cutoff = matches.cutoffRevision();
            if (result != Result.COMPLETE || cutoff == 0) {
                return result;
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
        if (!watcher.stream.sink.isWritable()) {
            watcher.advanceTo(firstRevision);
            return Result.NOT_WRITABLE;
        }
        EventBatch batch;
        try {
            batch = matches.batch(index, watcher.options, watcher.noPrevKvRevision(), batchConfig);
        } catch (DiskReads.WouldBlockException e) {
            watcher.advanceTo(firstRevision);
            return Result.NOT_CACHED;
        }
        if (batch == null || shouldChunk(watcher, batch, catchingUp)) {
            watcher.advanceTo(firstRevision);
            return Result.OVERSIZED;
        }
        // A compaction since the pass ran may have removed previous values that the batch should contain.
        if (catchingUp && watcher.options.prevKv() && history.mayLackPrevKv(firstRevision)) {
            return Result.RETRY;
        }
        long lastRevision = batch.lastRevision();
        boolean hasMore = matches.firstAccepted(lastRevision + 1, watcher.options) >= 0;
        boolean isFinal = !hasMore && matches.cutoffRevision() == 0;
        writeEvents(watcher, batch, isFinal ? Math.max(lastRevision, scannedRevision) : lastRevision);
        watcher.onReported(lastRevision);
        return hasMore ? Result.MORE : Result.COMPLETE;
    }

    /**
     * Returns whether a batch that fits in memory should be streamed anyway: memory is short, or it can be merged with
     * later revisions as fragments.
     */
    private boolean shouldChunk(Watcher watcher, EventBatch batch, boolean catchingUp) {
        return batch.encodedBytes() > limits.revision().chunkBytes()
                && (watcher.stream.sink.prefersChunks() || (catchingUp && watcher.options.fragment()));
    }

    private void writeEvents(Watcher watcher, EventBatch batch, long headerRevision) {
        WatchSink sink = watcher.stream.sink;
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
        stream.broadcastRevision = revision;
        guarded(stream, sink -> sink.progress(WatchStream.NO_WATCHER, revision));
        markForFlush(stream);
    }

    /** Notifies a watcher of its current position, or returns false if its stream is not writable. */
    boolean tryWritePosition(Watcher watcher) {
        boolean writable = watcher.stream.sink.isWritable();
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
        if (stream.needsFlush) {
            stream.needsFlush = false;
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
            stream.sink.fail(cause);
        } catch (RuntimeException | Error e) {
            // Even sending the error can fail, for example when memory is exhausted.
            observer.streamFailed(e);
        }
    }

    private void onEventsWritten(Watcher watcher, EventBatch batch) {
        watcher.onEventsSent();
        observer.eventsSent(batch.size());
        markForFlush(watcher.stream);
    }

    private void guarded(StreamState stream, Consumer<WatchSink> write) {
        if (stream.isClosed()) {
            return;
        }
        try {
            write.accept(stream.sink);
        } catch (RuntimeException | Error e) {
            fail(stream, e);
        }
    }

    private void markForFlush(StreamState stream) {
        if (!stream.needsFlush) {
            stream.needsFlush = true;
            unflushed.add(stream);
        }
    }
}
