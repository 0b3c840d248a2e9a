/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.catchup;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.RevisionChanges;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.source.WatchHistory;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A response that is too large to hold in memory and is read from the store one chunk at a time.
 *
 * <p>The changes are read twice from one snapshot. The first read computes what precedes the events on the wire: the
 * header revision and the message length. The second produces the chunks. A response that is a single message covers
 * one revision; a fragmented catch-up response also includes the following revisions, up to a limit.
 */
public final class ChunkedRevision {
    /** No further revision is added beyond this size, because clients reassemble all fragments in memory. */
    private static final long TARGET_BYTES = 16 << 20;

    /** Same as etcd's limit of revisions per response. */
    private static final int MAX_REVISIONS = 1000;

    private enum Phase {
        MEASURING,
        READING,
        COMPLETE,
        /** The first revision was compacted before the snapshot was opened, or a catch-up lacks a previous value. */
        COMPACTED
    }

    private final WatchHistory history;
    private final WatchLimits.Revision limits;
    private final KeySelector keys;
    private final WatchOptions options;
    private final long firstRevision;
    private final long maxRevision;
    private final long noPrevKvRevision;
    private final boolean catchingUp;
    private final @Nullable Consumer<EventBatch> meter;
    private final List<Change> events = new ArrayList<>();
    private final List<byte @Nullable []> prevKvs = new ArrayList<>();

    private Phase phase = Phase.MEASURING;
    private volatile @Nullable RevisionChanges reader;
    private long lastRevision;
    private long measuredBytes;
    private long producedBytes;
    private long bufferedBytes;

    /** The number of unread events whose previous value was already compacted in the first read. */
    private long missingPrevKvs;

    private @Nullable Change lookahead;
    private @Nullable EventBatch chunk;
    private boolean started;
    private @Nullable Throwable failure;

    /**
     * @param noPrevKvRevision a revision whose events get no previous value, or 0
     * @param catchingUp false for a response to a synced watcher
     * @param meter receives all events during the first read, for a sink with its own encoding
     */
    public ChunkedRevision(
            WatchHistory history,
            WatchLimits.Revision limits,
            KeySelector keys,
            WatchOptions options,
            long firstRevision,
            long noPrevKvRevision,
            boolean catchingUp,
            @Nullable Consumer<EventBatch> meter) {
        this.history = history;
        this.limits = limits;
        this.keys = keys;
        this.options = options;
        this.firstRevision = firstRevision;
        this.noPrevKvRevision = noPrevKvRevision;
        this.catchingUp = catchingUp;
        this.meter = meter;
        lastRevision = firstRevision;
        maxRevision = catchingUp && options.fragment()
                ? Math.min(history.publishedRevision(), firstRevision + MAX_REVISIONS - 1)
                : firstRevision;
    }

    /** Returns the revision of the last event, or the first revision if there are no events. Valid once measured. */
    public long lastRevision() {
        return lastRevision;
    }

    /** Returns the encoded size of all events, or 0 for a fragmented response. */
    public long eventBytes() {
        return options.fragment() ? 0 : measuredBytes;
    }

    /** Returns whether a chunk has been taken. */
    public boolean isStarted() {
        return started;
    }

    /** Returns whether all chunks have been read and taken. */
    public boolean isFinished() {
        return phase == Phase.COMPLETE && chunk == null;
    }

    public boolean isCompacted() {
        return phase == Phase.COMPACTED;
    }

    public @Nullable Throwable failure() {
        return failure;
    }

    public boolean hasChunk() {
        return chunk != null;
    }

    public EventBatch takeChunk() {
        EventBatch taken = Objects.requireNonNull(chunk);
        chunk = null;
        started = true;
        return taken;
    }

    /** Returns what this response keeps from being reclaimed. Thread-safe. */
    public Retention retention() {
        RevisionChanges open = reader;
        return open == null ? Retention.NONE : open.retention();
    }

    /** See {@link RevisionChanges#addressBytes}. Must not run concurrently with {@link #read}. */
    public long addressBytes() {
        return reader == null ? 0 : reader.addressBytes();
    }

    /** See {@link RevisionChanges#dropAddresses}. Must not run concurrently with {@link #read}. */
    public void dropAddresses() {
        Objects.requireNonNull(reader).dropAddresses();
    }

    /** Releases the snapshot. Must not run concurrently with {@link #read}. */
    public void close() {
        if (reader != null) {
            reader.close();
        }
    }

    /** Reads a bounded number of changes, which may produce a chunk. Does not throw; see {@link #failure}. */
    public void read() {
        try {
            if (reader == null) {
                reader = history.open(firstRevision, maxRevision);
            }
            if (reader == null) {
                phase = Phase.COMPACTED;
            } else if (phase == Phase.MEASURING) {
                measure(reader);
            } else {
                fillChunk(reader);
            }
        } catch (RuntimeException | Error e) {
            failure = e;
        }
    }

    private void measure(RevisionChanges changes) {
        for (int i = 0; i < limits.stepChanges() && bufferedBytes < limits.chunkBytes(); i++) {
            Change change = changes.next();
            if (change == null
                    || (change.revision() > lastRevision && (measuredBytes == 0 || measuredBytes >= TARGET_BYTES))) {
                phase = measuredBytes == 0 ? Phase.COMPLETE : Phase.READING;
                changes.restart();
                break;
            }
            if (matches(change)) {
                if (needsPrevKv(change) && changes.previousLength(change) < 0) {
                    // As in etcd, a queued response is sent without the values that were compacted while it waited.
                    if (catchingUp && history.hasLostPrevious(change)) {
                        phase = Phase.COMPACTED;
                        return;
                    }
                    missingPrevKvs++;
                }
                lastRevision = change.revision();
                measuredBytes += sizeOf(change, changes);
                if (meter != null) {
                    buffer(change, changes);
                }
            }
        }
        if (meter != null && !events.isEmpty()) {
            meter.accept(drainBuffer());
        }
    }

    private void fillChunk(RevisionChanges changes) {
        for (int i = 0; i < limits.stepChanges(); i++) {
            Change change = lookahead == null ? changes.next() : lookahead;
            lookahead = null;
            if (change == null || change.revision() > lastRevision) {
                phase = Phase.COMPLETE;
                finishChunk();
                if (!options.fragment() && producedBytes != measuredBytes) {
                    throw new IllegalStateException("revision " + lastRevision + " does not have the announced length");
                }
                return;
            }
            if (matches(change)) {
                if (bufferedBytes > 0 && bufferedBytes + sizeOf(change, changes) > limits.chunkBytes()) {
                    lookahead = change;
                    finishChunk();
                    return;
                }
                buffer(change, changes);
                if (needsPrevKv(change) && prevKvs.getLast() == null && --missingPrevKvs < 0) {
                    // Compaction has removed a previous value whose address was dropped.
                    throw new IllegalStateException("revision " + lastRevision + " is being compacted");
                }
            }
        }
    }

    private void buffer(Change change, RevisionChanges changes) {
        byte[] prevKv = needsPrevKv(change) ? changes.previous(change) : null;
        change.load();
        events.add(change);
        prevKvs.add(prevKv);
        bufferedBytes +=
                EventBatch.eventBytes(change.isDelete(), change.keyValueBytes(), prevKv == null ? -1 : prevKv.length);
    }

    private void finishChunk() {
        producedBytes += bufferedBytes;
        chunk = drainBuffer();
    }

    private EventBatch drainBuffer() {
        byte @Nullable [] @Nullable [] previous = options.prevKv() ? prevKvs.toArray(new byte[0][]) : null;
        EventBatch batch = new EventBatch(events.toArray(new Change[0]), previous, 0, events.size());
        events.clear();
        prevKvs.clear();
        bufferedBytes = 0;
        return batch;
    }

    private long sizeOf(Change change, RevisionChanges changes) {
        return EventBatch.eventBytes(
                change.isDelete(), change.keyValueBytes(), needsPrevKv(change) ? changes.previousLength(change) : -1);
    }

    private boolean needsPrevKv(Change change) {
        return options.prevKv() && change.previousAddress() != 0 && change.revision() != noPrevKvRevision;
    }

    private boolean matches(Change change) {
        return options.accepts(change) && keys.contains(change.key());
    }
}
