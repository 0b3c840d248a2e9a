/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import dev.nightjar.mvcc.storage.RecordStore;
import java.util.Arrays;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Counts the keys that exist at a revision and collects their record addresses. Concurrent writes do not affect the
 * result, provided that the revision is not compacted. Not thread-safe.
 */
public final class KeyScan extends IndexScan {

    private final long revision;
    private final long limit;
    private boolean collectsKeys;
    private @Nullable Predicate<byte[]> readsNextRevision;

    private long count;
    private long collected;

    // What has been collected since the last clear().
    private long[] addresses = new long[16];
    private int[] lengths = new int[16];
    private byte[][] keys = new byte[0][];
    private int size;
    private boolean hasAllLengths = true;

    /**
     * Creates a scan of [from, end).
     *
     * @param end null for no upper bound
     * @param limit maximum number of addresses to collect; counting continues beyond it
     */
    public KeyScan(KeyIndex index, byte[] from, byte @Nullable [] end, long revision, long limit) {
        super(index, from, end);
        this.revision = revision;
        this.limit = limit;
    }

    /** Also collects the {@linkplain #key keys}. */
    public KeyScan withKeys() {
        collectsKeys = true;
        return this;
    }

    /** Reads the matching keys at the revision after the scan's; null matches none. */
    public KeyScan withNextRevisionFor(@Nullable Predicate<byte[]> keyFilter) {
        readsNextRevision = keyFilter;
        return this;
    }

    /** Returns whether the limit has been reached. */
    public boolean isFull() {
        return collected >= limit;
    }

    /** Returns the number of keys seen so far that exist at the revision. */
    public long count() {
        return count;
    }

    /** Returns the number of addresses collected since the last {@link #clear}. */
    public int size() {
        return size;
    }

    public long address(int i) {
        return addresses[i];
    }

    public byte[] key(int i) {
        return keys[i];
    }

    public void copyAddresses(int from, int length, long[] target, int targetOffset) {
        System.arraycopy(addresses, from, target, targetOffset, length);
    }

    /** Stores the encoded length of each collected record, reading the records only if the index lacks a length. */
    public void lengths(RecordStore.RecordReader records, boolean withoutValues, int[] target) {
        if (hasAllLengths && !withoutValues) {
            System.arraycopy(lengths, 0, target, 0, size);
        } else {
            records.lengths(addresses, size, withoutValues, target);
        }
    }

    /** Discards what has been collected, keeping the scan's position. */
    public void clear() {
        size = 0;
        hasAllLengths = true;
    }

    @Override
    protected void visit(Entry entry) {
        long readRevision = readsNextRevision != null && readsNextRevision.test(entry.key()) ? revision + 1 : revision;
        long word = entry.word();
        long address = entry.address();
        if (ChangeWord.revision(word) > readRevision) {
            KeyHistory.Change older = entry.olderChangeAt(readRevision);
            if (older == null) {
                return;
            }
            word = older.word();
            address = older.address();
        }
        if (ChangeWord.isTombstone(word)) {
            return;
        }
        count++;
        if (isFull()) {
            return;
        }
        if (size == addresses.length) {
            addresses = Arrays.copyOf(addresses, 2 * size);
            lengths = Arrays.copyOf(lengths, 2 * size);
        }
        addresses[size] = address;
        lengths[size] = ChangeWord.length(word);
        hasAllLengths &= lengths[size] > 0;
        if (collectsKeys) {
            if (size >= keys.length) {
                keys = Arrays.copyOf(keys, addresses.length);
            }
            keys[size] = entry.key();
        }
        size++;
        collected++;
    }
}
