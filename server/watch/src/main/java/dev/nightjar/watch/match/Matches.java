/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.PreviousValues;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.source.EventHistory;
import java.util.Arrays;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/** The changes found for one range in one dispatch round or catch-up pass, and the event batches built from them. */
public final class Matches {
    /** Bounds the memory of batches cached for other watchers of the range. */
    static final long MAX_SHARED_BYTES = 4 << 20;

    private static final int INITIAL_CAPACITY = 4;

    private static final Comparator<Change> ORDER =
            Comparator.comparingLong(Change::revision).thenComparingInt(Change::sub);

    /** One of the batches that start at the same change. */
    private record SharedBatch(
            WatchOptions options,
            long responseBytes,
            @Nullable EventBatch batch,
            @Nullable SharedBatch next) {}

    /**
     * The settings for building batches.
     *
     * @param history supplies previous values
     * @param responseBytes a batch ends with the revision that reaches this size; 0 for one revision per batch
     * @param revisionBytes a revision above this size needs a chunked response
     */
    public record BatchConfig(PreviousValues history, long responseBytes, long revisionBytes) {}

    private Change[] changes = new Change[INITIAL_CAPACITY];
    private int size;
    private long revision;
    private long revisionBytes;
    private long cutoffRevision;
    private boolean oversized;

    /** By the index of the first change. */
    private @Nullable SharedBatch @Nullable [] shared;

    private long sharedBytes;

    void add(Change change) {
        if (size == changes.length) {
            changes = Arrays.copyOf(changes, size * 2);
        }
        changes[size++] = change;
        if (change.revision() != revision) {
            revision = change.revision();
            revisionBytes = 0;
        }
        revisionBytes += change.chargedBytes();
    }

    /** Returns the bytes charged for the newest revision. */
    long revisionBytes() {
        return revisionBytes;
    }

    /** Discards the newest revision and returns the bytes released. No more changes may be added. */
    long cutOff(boolean oversized) {
        truncate(revision);
        cutoffRevision = revision;
        this.oversized = oversized;
        return revisionBytes;
    }

    /** Returns the first revision whose changes were discarded to save memory, or 0 if the matches are complete. */
    public long cutoffRevision() {
        return cutoffRevision;
    }

    /** Returns whether the {@link #cutoffRevision} needs a chunked response. */
    public boolean isOversized() {
        return oversized;
    }

    void truncate(long endRevision) {
        int newSize = indexOf(endRevision);
        Arrays.fill(changes, newSize, size, null);
        size = newSize;
        if (cutoffRevision >= endRevision) {
            cutoffRevision = 0;
            oversized = false;
        }
    }

    /** Returns the changes of this and another range, once each and in their original order, up to the earlier cutoff. */
    Matches merge(Matches other) {
        Matches merged = new Matches();
        int mine = 0;
        int theirs = 0;
        while (mine < size || theirs < other.size) {
            int order =
                    theirs == other.size ? -1 : mine == size ? 1 : ORDER.compare(changes[mine], other.changes[theirs]);
            merged.add(order <= 0 ? changes[mine] : other.changes[theirs]);
            mine += order <= 0 ? 1 : 0;
            theirs += order >= 0 ? 1 : 0;
        }
        merged.limitTo(this);
        merged.limitTo(other);
        return merged;
    }

    private void limitTo(Matches part) {
        if (part.cutoffRevision != 0 && (cutoffRevision == 0 || part.cutoffRevision < cutoffRevision)) {
            truncate(part.cutoffRevision);
            cutoffRevision = part.cutoffRevision;
        }
        oversized |= part.oversized && part.cutoffRevision == cutoffRevision;
    }

    /**
     * Returns matches without changes, cut off at the first revision that affects either range. Neither may be empty.
     */
    Matches cutOffWith(Matches other) {
        Matches none = new Matches();
        none.cutoffRevision = Math.min(firstRevision(), other.firstRevision());
        return none;
    }

    private long firstRevision() {
        return size == 0 ? cutoffRevision : revision(0);
    }

    /** Returns the bytes charged for all changes. */
    long chargedBytes() {
        return Arrays.stream(changes, 0, size).mapToLong(Change::chargedBytes).sum();
    }

    public boolean isEmpty() {
        return size == 0 && cutoffRevision == 0;
    }

    public long revision(int index) {
        return changes[index].revision();
    }

    /**
     * Returns the first revision from the given one on that passes the filters or has been cut off, or
     * {@link Long#MAX_VALUE}.
     */
    public long nextRevision(long fromRevision, WatchOptions options) {
        int index = firstAccepted(fromRevision, options);
        if (index >= 0) {
            return revision(index);
        }
        return cutoffRevision == 0 ? Long.MAX_VALUE : Math.max(fromRevision, cutoffRevision);
    }

    /** Returns the index of the first change at or above a revision that passes the filters, or -1. */
    public int firstAccepted(long fromRevision, WatchOptions options) {
        for (int index = indexOf(fromRevision); index < size; index++) {
            if (options.accepts(changes[index])) {
                return index;
            }
        }
        return -1;
    }

    /**
     * Returns the whole revisions from an index on that fit into one response, or null if the first of them needs a
     * chunked response.
     *
     * @param from a result of {@link #firstAccepted}
     * @param noPrevKvRevision a revision whose events get no previous value, or 0
     * @throws DiskReads.WouldBlockException if a previous value is not in the page cache
     */
    public @Nullable EventBatch batch(int from, WatchOptions options, long noPrevKvRevision, BatchConfig config) {
        if (noPrevKvRevision != 0) {
            return build(from, options, noPrevKvRevision, config);
        }
        if (shared == null) {
            shared = new SharedBatch[size];
        }
        for (SharedBatch cached = shared[from]; cached != null; cached = cached.next()) {
            if (cached.responseBytes() == config.responseBytes()
                    && cached.options().producesSameEvents(options)) {
                return cached.batch();
            }
        }
        EventBatch batch = build(from, options, 0, config);
        if (sharedBytes < MAX_SHARED_BYTES) {
            shared[from] = new SharedBatch(options, config.responseBytes(), batch, shared[from]);
            sharedBytes += Change.OVERHEAD_BYTES + (batch == null ? 0 : batch.encodedBytes());
        }
        return batch;
    }

    private @Nullable EventBatch build(int from, WatchOptions options, long noPrevKvRevision, BatchConfig config) {
        int end = config.responseBytes() == 0 ? indexOf(revision(from) + 1) : size;
        Change[] events = new Change[end - from];
        byte @Nullable [] @Nullable [] previous = options.prevKv() ? new byte[end - from][] : null;
        int count = 0;
        long bytes = 0;
        int countBeforeRevision = 0;
        long bytesBeforeRevision = 0;
        for (int i = from; i < end; i++) {
            Change change = changes[i];
            if (i > from && change.revision() != changes[i - 1].revision()) {
                if (bytes >= config.responseBytes()) {
                    break;
                }
                countBeforeRevision = count;
                bytesBeforeRevision = bytes;
            }
            if (!options.accepts(change)) {
                continue;
            }
            if (previous != null && change.revision() != noPrevKvRevision) {
                byte[] prevKv = DiskReads.<byte @Nullable []>requireCached(
                        () -> EventHistory.readPrevious(change, config.history()));
                previous[count] = prevKv;
                bytes += prevKv == null ? 0 : prevKv.length;
            }
            events[count++] = change;
            bytes += change.keyValueBytes();
            if (bytes - bytesBeforeRevision > config.revisionBytes()) {
                return countBeforeRevision == 0 ? null : new EventBatch(events, previous, 0, countBeforeRevision);
            }
        }
        return new EventBatch(events, previous, 0, count);
    }

    /** Returns the index of the first change at or above a revision, or the size. */
    private int indexOf(long revision) {
        if (size == 0 || changes[0].revision() >= revision) {
            return 0;
        }
        int low = 1;
        int high = size;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (changes[middle].revision() < revision) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
