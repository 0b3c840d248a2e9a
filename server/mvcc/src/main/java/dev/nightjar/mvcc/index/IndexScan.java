/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import dev.nightjar.mvcc.index.InnerNode.TreePath;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Visits the index entries of a key range in order, including those of deleted keys. The scan proceeds in chunks and
 * resumes by key, so the lock can be released and the index modified between chunks. Not thread-safe.
 */
public abstract class IndexScan {

    /**
     * Entries visited per lock acquisition: about 10 microseconds of work, or a few hundred microseconds if the keys
     * have long histories.
     */
    public static final int CHUNK_ENTRIES = 512;

    private final KeyIndex index;
    private final byte @Nullable [] end;
    private final TreePath path = new TreePath();
    private final Entry entry = new Entry();
    private byte @Nullable [] next;
    private long visitedEntries;
    private @Nullable KeyFilter filter;

    /** Creates a scan of [from, end); a null {@code end} means no upper bound. */
    protected IndexScan(KeyIndex index, byte[] from, byte @Nullable [] end) {
        this.index = index;
        this.next = end != null && Arrays.compareUnsigned(from, end) >= 0 ? null : from;
        this.end = end;
    }

    /** Called for each entry with the read lock held. The entry is valid only during the call. */
    protected abstract void visit(Entry entry);

    /** Visits only the entries that a filter accepts; null accepts all. */
    public final void setFilter(@Nullable KeyFilter newFilter) {
        filter = newFilter;
    }

    public boolean isDone() {
        return next == null;
    }

    public long visitedEntries() {
        return visitedEntries;
    }

    /** Visits the next chunk, acquiring the index's read lock for it. */
    public void lockAndReadChunk() {
        long stamp = index.lock().readLock();
        try {
            readChunk();
        } finally {
            index.lock().unlockRead(stamp);
        }
    }

    /** Visits the next chunk. The caller holds the index's lock. */
    public void readChunk() {
        byte[] from = next;
        if (from == null) {
            return;
        }
        if (filter != null) {
            next = readFiltered(from, filter);
            return;
        }
        LeafPages pages = index.pages();
        int page = path.descend(index.root(), from);
        int slot = pages.lowerBound(page, from);
        int remaining = CHUNK_ENTRIES;
        while (true) {
            int pageCount = pages.count(page);
            int pageEnd = end == null ? pageCount : pages.lowerBound(page, end);
            int count = Math.clamp(pageEnd - slot, 0, remaining);
            remaining -= count;
            visitedEntries += count;
            entry.page = page;
            for (int stop = slot + count; slot < stop; slot++) {
                entry.slot = slot;
                visit(entry);
            }
            if (slot < pageEnd) {
                next = pages.key(page, slot);
                return;
            }
            if (pageEnd < pageCount || !path.advance()) {
                next = null;
                return;
            }
            page = path.page();
            slot = 0;
        }
    }

    /** Returns the key at which the next chunk starts, or null at the end. */
    @SuppressWarnings("ReferenceEquality") // the same array accepts the key
    private byte @Nullable [] readFiltered(byte[] from, KeyFilter keys) {
        LeafPages pages = index.pages();
        int page = path.descend(index.root(), from);
        int slot = pages.lowerBound(page, from);
        for (int remaining = CHUNK_ENTRIES; ; remaining--) {
            while (slot == pages.count(page)) {
                if (!path.advance()) {
                    return null;
                }
                page = path.page();
                slot = 0;
            }
            byte[] key = pages.key(page, slot);
            if (end != null && Arrays.compareUnsigned(key, end) >= 0) {
                return null;
            }
            if (remaining == 0) {
                return key;
            }
            visitedEntries++;
            byte[] target = keys.seek(key);
            if (target == null) {
                return null;
            }
            if (target == key) {
                entry.page = page;
                entry.slot = slot++;
                visit(entry);
            } else {
                slot = pages.lowerBound(page, target);
                if (slot == pages.count(page)) {
                    page = path.descend(index.root(), target);
                    slot = pages.lowerBound(page, target);
                }
            }
        }
    }

    /** Chooses the keys of a scan, and lets it skip the others without visiting them. */
    @FunctionalInterface
    public interface KeyFilter {
        /**
         * Called with the read lock held, also for deleted keys.
         *
         * @return the same array to accept the key, a greater key to continue there, or null to end the scan
         */
        byte @Nullable [] seek(byte[] key);
    }

    /** Receives one change of a key. */
    @FunctionalInterface
    public interface ChangeVisitor {
        /** Returns false to stop. */
        boolean visit(long word, long address);
    }

    /** A reusable view of the entry being visited. Unless stated otherwise, it describes the key's newest change. */
    public final class Entry {

        private int page;
        private int slot;

        private Entry() {}

        public byte[] key() {
            return index.pages().key(page, slot);
        }

        public long word() {
            return index.pages().word(page, slot);
        }

        public long address() {
            return index.pages().address(page, slot);
        }

        public long createRevision() {
            return index.pages().createRevision(page, slot);
        }

        public int version() {
            return index.pages().version(page, slot);
        }

        /** Visits the key's changes with {@code fromRevision <= revision <= toRevision}, oldest first. */
        public void forEachChange(long fromRevision, long toRevision, ChangeVisitor visitor) {
            long newest = ChangeWord.revision(word());
            if (newest < fromRevision) {
                return;
            }
            int list = index.pages().history(page, slot);
            if (index.history().forEach(list, fromRevision, toRevision, visitor) && newest <= toRevision) {
                visitor.visit(word(), address());
            }
        }

        /** Returns the word of the key's newest change at or below a revision, which may be a tombstone, or 0. */
        public long wordAt(long revision) {
            return index.wordAt(page, slot, revision);
        }

        /** Returns the newest of the key's older changes at or below a revision, or null. */
        KeyHistory.@Nullable Change olderChangeAt(long revision) {
            return index.history().floor(index.pages().history(page, slot), revision);
        }
    }
}
