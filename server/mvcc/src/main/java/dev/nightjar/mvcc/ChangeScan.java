/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.read.RangeReader;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Visits the changes of a key range that compaction has left, in the order of key and revision. Not thread-safe.
 *
 * <p>The scan holds nothing between steps and pins no revision, so it never delays a compaction. Each step resumes by
 * key in whatever state is published then, so the scan survives compactions, merges and snapshot installs, and needs no
 * closing. Compacted changes are skipped, even if the index still has them.
 */
public final class ChangeScan {
    /**
     * The keys and changes that one step visits under the index lock. It is less than a chunk of the index, so that a
     * step that does not reach the end always sees the key to resume at.
     */
    public static final int STEP_LIMIT = IndexScan.CHUNK_ENTRIES - 1;

    private final StoreReader store;
    private final byte @Nullable [] end;

    /** The key to resume at, which need not be in the index; null at the end. */
    private byte @Nullable [] nextKey;

    /** The first revision of that key that has not been visited. */
    private long nextRevision;

    private long newestSkippedRevision;

    /**
     * A change in the index.
     *
     * @param word see {@link ChangeWord}
     * @param newest whether it is the last published change of its key
     */
    public record Found(byte[] key, long word, long address, boolean newest) {
        public long revision() {
            return ChangeWord.revision(word);
        }

        /** Reads the change's record, with the reader of the step that found it. */
        public StoredRecord read(RecordStore.RecordReader records) {
            return RangeReader.read(records, address);
        }
    }

    /** Creates a scan of [from, end); a null {@code end} means no upper bound. */
    public ChangeScan(StoreReader store, byte[] from, byte @Nullable [] end) {
        this.store = store;
        this.nextKey = from;
        this.end = end;
    }

    /**
     * Visits the next changes with {@code fromRevision <= revision <= toRevision}, without holding a lock. The visitor
     * also gets a reader for their records. Returns whether more remain.
     */
    public boolean step(long fromRevision, long toRevision, BiConsumer<Found, RecordStore.RecordReader> visitor) {
        byte[] from = nextKey;
        if (from == null) {
            return false;
        }
        try (ReadScope scope = store.openScope()) {
            Chunk chunk;
            RecordStore.Snapshot log;
            long stamp = scope.index().lock().readLock();
            try {
                log = scope.log();
                chunk = new Chunk(scope, from, fromRevision, toRevision);
                chunk.readChunk();
            } finally {
                scope.index().lock().unlockRead(stamp);
            }
            if (!chunk.isFull) {
                nextKey = null;
            }
            chunk.found.forEach(change -> visitor.accept(change, log));
        }
        return nextKey != null;
    }

    /** Returns the revision of the newest change that a step has skipped as too old, or 0 if there is none. */
    public long newestSkippedRevision() {
        return newestSkippedRevision;
    }

    /** Returns whether all keys up to this one have been visited. */
    public boolean isPast(byte[] key) {
        return nextKey == null || Arrays.compareUnsigned(nextKey, key) > 0;
    }

    /** Returns whether the next step may visit further changes of a key that has been visited. */
    public boolean resumesAt(byte[] key) {
        return Arrays.equals(key, nextKey);
    }

    /**
     * Visits the same changes as {@link ChangeScan} by reading the log backwards, a window of whole revisions at a
     * time. It also holds no references between steps. Not thread-safe.
     */
    public static final class Backward {
        private static final int WINDOW_BYTES = 256 << 10;

        /** Bounds a step, which cannot end within a revision. */
        private static final int MAX_WINDOW_CHANGES = 16 << 10;

        private final StoreReader store;
        private final byte[] from;
        private final byte @Nullable [] end;
        private long nextRevision;

        /** Creates a scan of [from, end) that starts at a published revision. */
        public Backward(StoreReader store, byte[] from, byte @Nullable [] end, long revision) {
            this.store = store;
            this.from = from;
            this.end = end;
            this.nextRevision = revision;
        }

        /** Returns the revision above which all changes have been visited. */
        public long nextRevision() {
            return nextRevision;
        }

        /**
         * Visits the key and revision of each change in the next window, which does not extend below
         * {@code minRevision}. Returns false if the window has too many changes, so that the scan cannot continue.
         */
        public boolean step(long minRevision, ObjLongConsumer<byte[]> visitor) {
            long first = windowStart(minRevision);
            try (ReadScope scope = store.openScope()) {
                RecordStore.Cursor changes = scope.log().cursor(first, nextRevision);
                for (int i = 0; i < MAX_WINDOW_CHANGES; i++) {
                    StoredRecord change = changes.next();
                    if (change == null) {
                        nextRevision = first - 1;
                        return true;
                    }
                    byte[] key = change.key();
                    if (Arrays.compareUnsigned(key, from) >= 0
                            && (end == null || Arrays.compareUnsigned(key, end) < 0)
                            && isRetained(scope, key, change.revision())) {
                        visitor.accept(key, change.revision());
                    }
                }
            }
            return false;
        }

        private long windowStart(long minRevision) {
            long low = minRevision;
            long high = nextRevision;
            while (low < high) {
                long middle = (low + high) >>> 1;
                if (store.state().records.bytesBetween(middle, nextRevision) > WINDOW_BYTES) {
                    low = middle + 1;
                } else {
                    high = middle;
                }
            }
            return low;
        }

        private static boolean isRetained(ReadScope scope, byte[] key, long revision) {
            if (revision >= scope.published().compactedRevision()) {
                return true;
            }
            long stamp = scope.index().lock().readLock();
            try {
                long word = scope.index().wordOf(key, scope.published().compactedRevision());
                return !ChangeWord.isTombstone(word) && ChangeWord.revision(word) == revision;
            } finally {
                scope.index().lock().unlockRead(stamp);
            }
        }
    }

    /** The part of a step that needs the index lock. */
    private final class Chunk extends IndexScan {
        private final FrameInfo published;
        private final long fromRevision;
        private final long toRevision;
        private final List<Found> found = new ArrayList<>();
        private int remaining = STEP_LIMIT;
        private boolean isFull;

        Chunk(ReadScope scope, byte[] from, long fromRevision, long toRevision) {
            super(scope.index(), from, end);
            this.published = scope.published().frame();
            this.fromRevision = fromRevision;
            this.toRevision = Math.min(toRevision, published.revision());
        }

        @Override
        protected void visit(Entry entry) {
            if (isFull) {
                return;
            }
            byte[] key = entry.key();
            if (!Arrays.equals(key, nextKey)) {
                nextKey = key;
                nextRevision = 0;
            }
            if (tryAcquire()) {
                long newest = entry.wordAt(published.revision());
                long oldest = oldestRetained(entry);
                if (newestSkippedRevision < fromRevision - 1) {
                    long skipped = ChangeWord.revision(entry.wordAt(fromRevision - 1));
                    if (skipped >= oldest) {
                        newestSkippedRevision = Math.max(newestSkippedRevision, skipped);
                    }
                }
                long from = Math.max(Math.max(fromRevision, nextRevision), oldest);
                entry.forEachChange(
                        from, toRevision, (word, address) -> add(new Found(key, word, address, word == newest)));
            }
        }

        /** Returns the revision from which compaction keeps the key's changes. */
        private long oldestRetained(Entry entry) {
            long word = entry.wordAt(published.compactedRevision());
            return ChangeWord.isTombstone(word) ? published.compactedRevision() : ChangeWord.revision(word);
        }

        private boolean add(Found change) {
            if (!tryAcquire()) {
                return false;
            }
            found.add(change);
            nextRevision = change.revision() + 1;
            return true;
        }

        private boolean tryAcquire() {
            isFull = remaining-- == 0;
            return !isFull;
        }
    }
}
