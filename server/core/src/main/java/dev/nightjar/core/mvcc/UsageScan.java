/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.index.ChangeWord;
import dev.nightjar.core.mvcc.index.IndexScan;
import dev.nightjar.core.storage.Frame;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Measures the space that each key with a prefix takes, including deleted keys that still have history. Not
 * thread-safe.
 *
 * <p>The scan holds nothing between steps and pins no revision, because it runs when the store is full and must not
 * delay the compaction that frees it. Each step resumes by key in whatever state is published then, so the scan survives
 * compactions, merges and snapshot installs, and needs no closing. It reports each key once, but not all at the same
 * revision.
 *
 * <p>Compacted changes are not counted, even if the index still has them. Sizes come from the index; only a put that is
 * too large for its {@link ChangeWord} needs a read, of its header.
 */
public final class UsageScan {

    /**
     * The keys and changes that one step visits under the index lock. It is less than a chunk of the index, so that a
     * step that does not reach the end always sees the key to resume at.
     */
    static final int STEP_LIMIT = IndexScan.CHUNK_ENTRIES - 1;

    private final MvccStore store;
    private final byte[] prefix;

    /** The key to resume at, with its changes so far; null at the end. */
    private @Nullable KeySize next;

    public UsageScan(MvccStore store, byte[] prefix) {
        this.store = store;
        this.prefix = prefix;
        this.next = new KeySize(prefix);
    }

    /** Passes the next keys to the consumer, in order and without holding a lock. Returns whether more remain. */
    public boolean step(Consumer<KeySize> consumer) {
        if (next == null) {
            return false;
        }
        Chunk chunk;
        try (ReadScope scope = store.openScope()) {
            RecordStore.Snapshot log;
            long stamp = scope.index().lock().readLock();
            try {
                log = scope.log();
                chunk = new Chunk(scope, next, prefixEnd(prefix));
                chunk.readChunk();
            } finally {
                scope.index().lock().unlockRead(stamp);
            }
            for (LargePut put : chunk.largePuts) {
                put.size.add(RangeReader.read(log, put.address).bodyLength(), put.live);
            }
        }
        next = chunk.isFull ? chunk.keys.removeLast() : null;
        for (KeySize size : chunk.keys) {
            if (size.revisions > 0) {
                consumer.accept(size);
            }
        }
        return next != null;
    }

    /** Returns the exclusive end of the keys with a prefix, or null if there is no upper bound. */
    private static byte @Nullable [] prefixEnd(byte[] prefix) {
        for (int last = prefix.length - 1; last >= 0; last--) {
            if (prefix[last] != (byte) 0xff) {
                byte[] end = Arrays.copyOf(prefix, last + 1);
                end[last]++;
                return end;
            }
        }
        return null;
    }

    /** The stored records of one key. It no longer changes once the consumer has it. */
    public static final class KeySize {
        private final byte[] key;
        private long liveBytes;
        private long historyBytes;
        private long revisions;

        /** The first revision that has not been counted. */
        private long nextRevision;

        private KeySize(byte[] key) {
            this.key = key;
        }

        /** Returns the key, which must not be modified. */
        public byte[] key() {
            return key;
        }

        /** Returns the size of the current version, or 0 if the key is deleted. */
        public long liveBytes() {
            return liveBytes;
        }

        /** Returns the size of the older versions and of the tombstones. */
        public long historyBytes() {
            return historyBytes;
        }

        /** Returns the number of puts and tombstones. */
        public long revisions() {
            return revisions;
        }

        private void add(int bodyLength, boolean live) {
            revisions++;
            if (live) {
                liveBytes += StoredRecord.HEADER_BYTES + bodyLength;
            } else {
                historyBytes += StoredRecord.HEADER_BYTES + bodyLength;
            }
        }
    }

    private record LargePut(KeySize size, long address, boolean live) {}

    /** The part of a step that needs the index lock. */
    private static final class Chunk extends IndexScan {
        private final FrameInfo published;

        /** Starts with the key that the step resumes at, which need not be in the index. */
        private final List<KeySize> keys = new ArrayList<>();

        private final List<LargePut> largePuts = new ArrayList<>();
        private int remaining = STEP_LIMIT;

        /** Whether the limit was reached, in which case the last key is unfinished. */
        private boolean isFull;

        Chunk(ReadScope scope, KeySize first, byte @Nullable [] end) {
            super(scope.index(), first.key, end);
            published = scope.published().frame();
            keys.add(first);
        }

        @Override
        protected void visit(Entry entry) {
            if (isFull) {
                return;
            }
            byte[] key = entry.key();
            if (keys.size() > 1 || !Arrays.equals(key, keys.getFirst().key)) {
                keys.add(new KeySize(key));
            }
            if (tryAcquire()) {
                KeySize size = keys.getLast();
                long newest = entry.wordAt(published.revision());
                entry.forEachChange(
                        Math.max(size.nextRevision, oldestRetained(entry)),
                        published.revision(),
                        (word, address) -> count(size, word, address, word == newest));
            }
        }

        /** Returns the revision from which compaction keeps the key's changes. */
        private long oldestRetained(Entry entry) {
            long word = entry.wordAt(published.compactedRevision());
            return ChangeWord.isTombstone(word) ? published.compactedRevision() : ChangeWord.revision(word);
        }

        private boolean count(KeySize size, long word, long address, boolean isNewest) {
            if (!tryAcquire()) {
                return false;
            }
            long revision = ChangeWord.revision(word);
            size.nextRevision = revision + 1;
            if (ChangeWord.isTombstone(word)) {
                size.add(Frame.tombstoneLength(size.key, revision), false);
            } else if (ChangeWord.length(word) > 0) {
                size.add(ChangeWord.length(word), isNewest);
            } else {
                largePuts.add(new LargePut(size, address, isNewest));
            }
            return true;
        }

        private boolean tryAcquire() {
            isFull = remaining-- == 0;
            return !isFull;
        }
    }
}
