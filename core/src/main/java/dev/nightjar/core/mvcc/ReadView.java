/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The store from one revision on, kept from compaction until it is closed: whatever is read at that revision or a later
 * one is found as it was. Costs nothing but what compaction may not forget meanwhile, see {@link #holdsCompaction}. Any
 * thread.
 */
public final class ReadView implements AutoCloseable {

    private final StoreState store;
    private final ReadScope scope;
    private final long revision;
    private final AtomicBoolean open = new AtomicBoolean(true);

    /** Takes over the scope and a pin of the revision. */
    ReadView(ReadScope scope, long revision) {
        this.store = scope.state();
        this.scope = scope;
        this.revision = revision;
    }

    /** The lowest revision that can be read. */
    public long revision() {
        return revision;
    }

    /**
     * Another view, of the same revisions or from a lower one on; to be closed as well.
     *
     * @throws RevisionCompactedException if the lower revision is below the compacted one
     */
    public ReadView from(long lowest) {
        if (lowest < revision) {
            return store.view(lowest);
        }
        store.pins().pin(revision);
        return new ReadView(ReadScope.open(store), revision);
    }

    /** Reads a range at a published revision of the view. The result is valid until the view is closed. */
    public RangeResult range(RangeQuery query) {
        return new RangeReader(store, new Source(scope, null), query).read();
    }

    /**
     * Shows the keys of a range, in their order, until the visitor returns false; in memory that does not grow with
     * them.
     */
    public void walk(RangeQuery query, Predicate<KvView> visitor) {
        new RangeReader(store, new Source(scope, null), query).walk(visitor);
    }

    /**
     * Finds and measures the answer to a range of any length, as {@link MvccStore#cursor} does.
     *
     * @param query at a published revision of the view
     * @param changed keys that are read at the revision after that one; null for none
     * @throws ReadTooLargeException if the budget has no room
     */
    public RangeCursor cursor(RangeQuery query, @Nullable ChangedKeys changed, ResponseBudget budget) {
        ReadScope own = ReadScope.open(store);
        return new RangeCursor(own, new Source(own, changed), query).measure(budget);
    }

    /** Whether a compaction has passed the view's revision, and cannot do its work because of it. */
    public boolean holdsCompaction() {
        return open.get() && store.hasPassed(revision);
    }

    /** Lets compaction pass. Further calls do nothing. */
    @Override
    public void close() {
        if (open.getAndSet(false)) {
            store.pins().unpin(revision);
            scope.close();
        }
    }

    /** The published state, with revisions that compaction has passed. */
    private final class Source implements RangeReader.Source {
        private final RangeReader.Source published;
        private final @Nullable ChangedKeys changed;

        Source(ReadScope scope, @Nullable ChangedKeys changed) {
            this.published = new PublishedSource(scope);
            this.changed = changed;
        }

        @Override
        public RecordStore.Places places() {
            return published.places();
        }

        @Override
        public long newestRevision() {
            return published.newestRevision();
        }

        @Override
        public int countNewest(byte[] from, byte @Nullable [] end) {
            return changed == null ? published.countNewest(from, end) : RangeWalk.UNKNOWN;
        }

        @Override
        public RecordStore.@Nullable Snapshot log() {
            return published.log();
        }

        @Override
        public boolean keeps(long asked) {
            return asked >= revision;
        }

        @Override
        public @Nullable ChangedKeys changed() {
            return changed;
        }
    }

    /**
     * The keys that the operations of a transaction before a certain one have written: single keys and deleted ranges.
     * Not to be changed once it is read; then any thread.
     *
     * <p>A transaction changes no key twice. So in the middle of it the store is as it was before, but for these keys,
     * which are as they are afterwards:
     *
     * <pre>
     *   before, revision 7     a=1  b=1  c=1
     *   operations             put a=2,  delete b,  range a..d,  put c=2
     *   after, revision 8      a=2       c=2
     *   the range              a and b are read at revision 8, all others at 7:  a=2  c=1
     * </pre>
     */
    public static final class ChangedKeys {
        private static final byte[] TO_THE_END = {};

        /** Disjoint ranges: first key, and first key behind; empty for none. */
        private final TreeMap<byte[], byte[]> ranges = new TreeMap<>(Arrays::compareUnsigned);

        /** Adds a range, in the forms of {@link RangeQuery}. */
        public void add(byte[] key, byte[] end) {
            byte[] behind = end.length == 0 ? KeyBytes.successor(key) : RangeWalk.end(end);
            byte[] from = key;
            byte[] to = behind == null ? TO_THE_END : behind;
            if (!isBefore(from, to)) {
                return;
            }
            Map.Entry<byte[], byte[]> near = ranges.floorEntry(from);
            if (near != null && isBefore(from, near.getValue())) {
                from = near.getKey();
                to = later(to, near.getValue());
            }
            for (near = ranges.ceilingEntry(from); near != null && isBefore(near.getKey(), to); ) {
                ranges.remove(near.getKey());
                to = later(to, near.getValue());
                near = ranges.ceilingEntry(from);
            }
            ranges.put(from, to);
        }

        /** Whether there may be such keys in a range. */
        public boolean touches(RangeQuery query) {
            byte[] end = query.isSingleKey() ? KeyBytes.successor(query.key()) : RangeWalk.end(query.end());
            Map.Entry<byte[], byte[]> before = ranges.floorEntry(query.key());
            byte[] next = ranges.ceilingKey(query.key());
            return (before != null && isBefore(query.key(), before.getValue()))
                    || (next != null && (end == null || Arrays.compareUnsigned(next, end) < 0));
        }

        boolean contains(byte[] key) {
            Map.Entry<byte[], byte[]> near = ranges.floorEntry(key);
            return near != null && isBefore(key, near.getValue());
        }

        private static boolean isBefore(byte[] key, byte[] end) {
            return end.length == 0 || Arrays.compareUnsigned(key, end) < 0;
        }

        private static byte[] later(byte[] one, byte[] other) {
            if (one.length == 0) {
                return one;
            }
            return isBefore(one, other) ? other : one;
        }
    }
}
