/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.ReadView.ChangedKeys;
import dev.nightjar.core.storage.RecordStore;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * One walk over a range of the index at a fixed revision, in chunks: the index may change in between, the result does
 * not. One thread; each chunk under the index's lock.
 */
final class KeyScan extends EntryWalk {

    private final long revision;
    private final long limit;
    private final boolean withKeys;
    private final @Nullable ChangedKeys changed;

    private long count;
    private long[] addresses = new long[16];
    private int[] lengths = new int[16];
    private boolean knowsLengths = true;
    private byte[][] keys = new byte[0][];
    private int size;
    private long collected;

    /**
     * @param from first key
     * @param end first key that is not wanted, null for none
     * @param revision the state to look at
     * @param limit most places to collect; counting goes on
     * @param withKeys whether to collect keys as well
     */
    KeyScan(byte[] from, byte @Nullable [] end, long revision, long limit, boolean withKeys) {
        this(new Bounds(from, end), revision, limit, withKeys, null);
    }

    private record Bounds(byte[] from, byte @Nullable [] end) {}

    /** The places of a range, with some keys as they are at the revision after that one. */
    static KeyScan addresses(
            byte[] from, byte @Nullable [] end, long revision, long limit, @Nullable ChangedKeys changed) {
        return new KeyScan(new Bounds(from, end), revision, limit, false, changed);
    }

    private KeyScan(Bounds bounds, long revision, long limit, boolean withKeys, @Nullable ChangedKeys changed) {
        super(bounds.from, bounds.end);
        this.changed = changed;
        this.revision = revision;
        this.limit = limit;
        this.withKeys = withKeys;
    }

    /** Whether the limit of collected places has been reached. */
    boolean isFull() {
        return collected >= limit;
    }

    /** Number of keys seen so far that exist at the revision. */
    long count() {
        return count;
    }

    /** Number of collected places. */
    int size() {
        return size;
    }

    long address(int index) {
        return addresses[index];
    }

    /** Copies collected places. */
    void copyPlaces(int from, int count, long[] target, int at) {
        System.arraycopy(addresses, from, target, at, count);
    }

    /**
     * See {@link RecordStore.Places#lengths}, of all collected places; reads the records only if the index does not
     * know.
     */
    void lengths(RecordStore.Places table, boolean withoutValues, int[] target) {
        if (knowsLengths && !withoutValues) {
            System.arraycopy(lengths, 0, target, 0, size);
        } else {
            table.lengths(addresses, size, withoutValues, target);
        }
    }

    byte[] key(int index) {
        return keys[index];
    }

    /** Forgets what was collected, not where the walk is. */
    void clear() {
        size = 0;
        knowsLengths = true;
    }

    @Override
    void see(KeyIndex index, int page, int slot) {
        ChangedKeys later = changed;
        boolean isLater = later != null && later.contains(index.pages().key(page, slot));
        long seen = isLater ? revision + 1 : revision;
        long address = index.addressAt(page, slot, seen);
        if (address == 0) {
            return;
        }
        count++;
        if (collected >= limit) {
            return;
        }
        if (size == addresses.length) {
            addresses = Arrays.copyOf(addresses, 2 * size);
            lengths = Arrays.copyOf(lengths, 2 * size);
        }
        addresses[size] = address;
        lengths[size] = index.lengthAt(page, slot, seen);
        knowsLengths &= lengths[size] > 0;
        if (withKeys) {
            if (size >= keys.length) {
                keys = Arrays.copyOf(keys, addresses.length);
            }
            keys[size] = index.pages().key(page, slot);
        }
        size++;
        collected++;
    }
}
