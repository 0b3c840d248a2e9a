/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Pieces of memory outside the heap, by number: slabs of one size that last until this is closed, and larger ones that
 * may go before. Guarded by the index's lock.
 */
final class SlabSet implements AutoCloseable {

    private static final int ALIGNMENT = 8;

    private final int slabBytes;
    private final int mostSlabs;
    private final SlabAllocator maker;
    private MemorySegment[] slabs = new MemorySegment[8];
    /** Where a piece that may go before comes from; null for the others. */
    private @Nullable SlabAllocator[] owners = new SlabAllocator[8];

    private int count;
    /** Numbers of pieces that have gone. */
    private final List<Integer> vacant = new ArrayList<>();

    private long memoryBytes;

    SlabSet(int slabBytes, int mostSlabs) {
        this.slabBytes = slabBytes;
        this.mostSlabs = mostSlabs;
        this.maker = new SlabAllocator(slabBytes, ALIGNMENT);
    }

    MemorySegment get(int number) {
        return slabs[number];
    }

    long memoryBytes() {
        return memoryBytes;
    }

    /** A slab; returns its number. */
    int add() {
        return enter(maker.next(), null);
    }

    /** A piece of any size, which lasts until {@link #removeOwn}; returns its number. */
    int addOwn(long bytes) {
        SlabAllocator owner = new SlabAllocator(bytes, ALIGNMENT);
        return enter(owner.next(), owner);
    }

    void removeOwn(int number) {
        SlabAllocator owner = owners[number];
        if (owner == null) {
            throw new IllegalStateException("slab " + number + " is not one that goes");
        }
        memoryBytes -= slabs[number].byteSize();
        owners[number] = null;
        slabs[number] = MemorySegment.NULL;
        vacant.add(number);
        owner.close();
    }

    private int enter(MemorySegment memory, @Nullable SlabAllocator owner) {
        int number = vacant.isEmpty() ? next() : vacant.removeLast();
        slabs[number] = memory;
        owners[number] = owner;
        memoryBytes += memory.byteSize();
        return number;
    }

    private int next() {
        if (count == mostSlabs) {
            throw new OutOfMemoryError("more than " + mostSlabs + " slabs of " + slabBytes + " bytes");
        }
        if (count == slabs.length) {
            slabs = Arrays.copyOf(slabs, 2 * count);
            owners = Arrays.copyOf(owners, 2 * count);
        }
        return count++;
    }

    @Override
    public void close() {
        for (SlabAllocator owner : owners) {
            if (owner != null) {
                owner.close();
            }
        }
        maker.close();
    }
}
