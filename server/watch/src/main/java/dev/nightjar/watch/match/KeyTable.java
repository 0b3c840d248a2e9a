/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A hash table of single-key ranges. Rehashing a million entries would stall the event loop, so a large table is split
 * into partitions that grow independently.
 */
final class KeyTable<M extends WatchedRange.Member<M>> {
    /** Equals the default size of a catch-up pass, whose short-lived index should stay small. */
    private static final int MAX_UNPARTITIONED_SIZE = 2000;

    private static final int PARTITIONS = 1024;
    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private final long seed;
    private List<Partition<M>> partitions = List.of(new Partition<>());
    private int size;

    KeyTable(long seed) {
        this.seed = seed;
    }

    @Nullable
    WatchedRange<M> get(byte[] key) {
        if (size == 0) {
            return null;
        }
        int keyHash = hash(key);
        return partition(keyHash).get(key, keyHash);
    }

    /** Adds a range unless an equal one exists, and returns the one that is in the table. */
    WatchedRange<M> insert(WatchedRange<M> range) {
        range.keyHash = hash(range.key());
        WatchedRange<M> existing = partition(range.keyHash).get(range.key(), range.keyHash);
        if (existing != null) {
            return existing;
        }
        if (size == MAX_UNPARTITIONED_SIZE && partitions.size() == 1) {
            Partition<M> all = partitions.getFirst();
            partitions = Stream.generate(Partition<M>::new).limit(PARTITIONS).toList();
            all.forEach(each -> partition(each.keyHash).add(each));
        }
        partition(range.keyHash).add(range);
        size++;
        return range;
    }

    void remove(WatchedRange<M> range) {
        partition(range.keyHash).remove(range);
        if (--size == 0) {
            partitions = List.of(new Partition<>());
        }
    }

    boolean isEmpty() {
        return size == 0;
    }

    private Partition<M> partition(int keyHash) {
        return partitions.get(keyHash & (partitions.size() - 1));
    }

    private int hash(byte[] key) {
        long hash = Long.rotateLeft(seed, Integer.SIZE) ^ key.length;
        int offset = 0;
        for (; offset + Long.BYTES <= key.length; offset += Long.BYTES) {
            hash = mix(hash ^ (long) LONG.get(key, offset));
        }
        long tail = 0;
        for (; offset < key.length; offset++) {
            tail = (tail << Byte.SIZE) | (key[offset] & 0xff);
        }
        return (int) mix(hash ^ tail);
    }

    /** Folds the 128-bit product, so that every input bit affects every output bit. */
    private long mix(long bits) {
        long multiplier = seed | 1;
        return (bits * multiplier) ^ Math.unsignedMultiplyHigh(bits, multiplier);
    }

    private static final class Partition<M extends WatchedRange.Member<M>> extends OpenHashTable<WatchedRange<M>> {
        @Nullable
        WatchedRange<M> get(byte[] key, int keyHash) {
            for (int slot = firstCandidate(keyHash); slot >= 0; slot = nextCandidate(slot, keyHash)) {
                WatchedRange<M> range = elementAt(slot);
                if (range != null && Arrays.equals(range.key(), key)) {
                    return range;
                }
            }
            return null;
        }

        @Override
        protected long hash(WatchedRange<M> range) {
            return range.keyHash;
        }
    }
}
