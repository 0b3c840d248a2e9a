/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.mvcc.changes.RevisionChanges;
import dev.nightjar.mvcc.changes.StoreChanges;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyBytes;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.PublishedState;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeReader;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.storage.RecordStore;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A read-only view that protects one revision and all later ones from compaction until it is closed. Its only cost is
 * the compaction that it may delay; see {@link #blocksCompaction}. Thread-safe.
 */
public final class ReadView implements AutoCloseable {
    private final ReadScope scope;
    private final long revision;
    private final AtomicBoolean open = new AtomicBoolean(true);

    /** Takes ownership of the scope and of a pin on the revision. */
    private ReadView(ReadScope scope, long revision) {
        this.scope = scope;
        this.revision = revision;
    }

    /** Opens a view as described at {@link StoreReader#view}, with a new scope on the same files as {@code parent}. */
    static ReadView open(ReadScope parent, long revision) {
        PublishedState published = parent.published();
        long stamp = parent.index().lock().readLock();
        try {
            long pinned = revision == 0 ? published.revision() : revision;
            if (pinned < published.compactedRevision()) {
                throw new RevisionCompactedException(published.compactedRevision());
            }
            published.pin(pinned);
            return new ReadView(parent.factory().open(), pinned);
        } finally {
            parent.index().lock().unlockRead(stamp);
        }
    }

    /** Returns the oldest revision that the view can read. */
    public long revision() {
        return revision;
    }

    /**
     * Opens another view that starts at the lower of {@code lowest} and this view's revision. The caller must close it.
     *
     * @throws RevisionCompactedException if {@code lowest} is below this view's revision and has been compacted
     */
    public ReadView from(long lowest) {
        if (lowest < revision) {
            return open(scope, lowest);
        }
        scope.published().pin(revision);
        return new ReadView(scope.factory().open(), revision);
    }

    /** Reads a range at a published revision. The result is valid until the view is closed. */
    public RangeResult range(RangeQuery query) {
        return RangeCursor.readAll(scope.newReader(query).inView(revision, null));
    }

    /** Visits the keys of a range in key order, in constant memory, until the visitor returns false. */
    public void forEach(RangeQuery query, Predicate<KvView> visitor) {
        forEach(query, null, visitor);
    }

    /**
     * Like {@link #forEach(RangeQuery, Predicate)}, but reads only the records of the keys that a filter accepts. The
     * filter runs some hundred keys ahead of the visitor.
     *
     * @param filter null to accept all keys; ignored if the query is for a single key
     */
    public void forEach(RangeQuery query, IndexScan.@Nullable KeyFilter filter, Predicate<KvView> visitor) {
        scope.newReader(query).inView(revision, null).withKeyFilter(filter).forEach(visitor);
    }

    /**
     * Opens a cursor as {@link StoreReader#cursor} does, at a published revision of this view.
     *
     * @param changed keys to read at the revision after the query's; null for none
     * @throws ReadTooLargeException if the budget is exhausted
     */
    public RangeCursor cursor(RangeQuery query, @Nullable ChangedKeys changed, ResponseBudget budget) {
        ReadScope cursorScope = scope.factory().open();
        RangeReader reader = cursorScope.newReader(query).inView(revision, changed == null ? null : changed::contains);
        return RangeCursor.open(reader, cursorScope, budget);
    }

    /**
     * Returns the changes after this view's revision, including future ones. Once the view is closed, they count as
     * compacted.
     */
    public ChangeHistory history() {
        return new History();
    }

    /** Returns whether this view delays a compaction. */
    public boolean blocksCompaction() {
        return open.get() && scope.published().isObsolete(revision);
    }

    /** Returns what this view keeps from being reclaimed. Thread-safe. */
    public Retention retention() {
        return scope.retention(revision, revision);
    }

    /** Releases the pinned revision. Idempotent. */
    @Override
    public void close() {
        if (open.getAndSet(false)) {
            scope.published().unpin(revision);
            scope.close();
        }
    }

    /** Each read takes its snapshot of the log before it checks the pin, so the view can be closed concurrently. */
    private final class History implements ChangeHistory {
        @Override
        public long publishedRevision() {
            return scope.published().revision();
        }

        @Override
        public long compactedRevision() {
            return open.get() ? revision + 1 : Long.MAX_VALUE;
        }

        @Override
        public long scan(long fromRevision, long toRevision, Visitor visitor) {
            try (ReadScope read = scope.factory().tryOpen()) {
                if (read == null) {
                    return COMPACTED;
                }
                RecordStore.Snapshot log = read.log();
                return fromRevision < compactedRevision()
                        ? COMPACTED
                        : log.scan(fromRevision, toRevision, record -> visitor.visit(new Change(record, read)));
            }
        }

        @Override
        public @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
            try (ReadScope read = scope.factory().tryOpen()) {
                if (read == null) {
                    return null;
                }
                RecordStore.Snapshot log = read.log();
                return fromRevision < compactedRevision()
                        ? null
                        : StoreChanges.LogIterator.tryOpen(read, log, fromRevision, toRevision);
            }
        }
    }

    /**
     * The keys and ranges that the earlier operations of a transaction have written. Thread-safe once it is no longer
     * modified.
     *
     * <p>A transaction changes each key at most once. A read in the middle of it therefore sees these keys at the
     * transaction's revision and all others at the previous revision:
     *
     * <pre>
     *   before, revision 7     a=1  b=1  c=1
     *   operations             put a=2,  delete b,  range a..d,  put c=2
     *   after, revision 8      a=2       c=2
     *   the range              reads a and b at revision 8 and all others at 7:  a=2  c=1
     * </pre>
     */
    public static final class ChangedKeys {
        private static final byte[] UNBOUNDED = {};

        /** Disjoint ranges, from first key to exclusive end; an empty end means unbounded. */
        private final TreeMap<byte[], byte[]> ranges = new TreeMap<>(Arrays::compareUnsigned);

        /** Adds a range; {@code end} is as in {@link RangeQuery}. */
        public void add(byte[] key, byte[] end) {
            byte[] from = key;
            byte[] to = Objects.requireNonNullElse(KeyBytes.upperBound(key, end), UNBOUNDED);
            if (!isBefore(from, to)) {
                return;
            }
            Map.Entry<byte[], byte[]> neighbor = ranges.floorEntry(from);
            if (neighbor != null && isBefore(from, neighbor.getValue())) {
                from = neighbor.getKey();
                to = maxEnd(to, neighbor.getValue());
            }
            for (neighbor = ranges.ceilingEntry(from); neighbor != null && isBefore(neighbor.getKey(), to); ) {
                ranges.remove(neighbor.getKey());
                to = maxEnd(to, neighbor.getValue());
                neighbor = ranges.ceilingEntry(from);
            }
            ranges.put(from, to);
        }

        /** Returns whether the query's range overlaps these keys. */
        public boolean intersects(RangeQuery query) {
            byte[] end = KeyBytes.upperBound(query.key(), query.end());
            Map.Entry<byte[], byte[]> before = ranges.floorEntry(query.key());
            byte[] next = ranges.ceilingKey(query.key());
            return (before != null && isBefore(query.key(), before.getValue()))
                    || (next != null && (end == null || Arrays.compareUnsigned(next, end) < 0));
        }

        boolean contains(byte[] key) {
            Map.Entry<byte[], byte[]> neighbor = ranges.floorEntry(key);
            return neighbor != null && isBefore(key, neighbor.getValue());
        }

        private static boolean isBefore(byte[] key, byte[] end) {
            return end.length == 0 || Arrays.compareUnsigned(key, end) < 0;
        }

        private static byte[] maxEnd(byte[] one, byte[] other) {
            if (one.length == 0) {
                return one;
            }
            return isBefore(one, other) ? other : one;
        }
    }
}
