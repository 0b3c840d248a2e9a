/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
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
    public RangeCursor cursor(RangeQuery query, @Nullable ChangedKeys changed, MemoryBudget budget) {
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
}
