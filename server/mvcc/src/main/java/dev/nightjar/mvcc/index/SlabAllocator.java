/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.BitSet;
import java.util.concurrent.locks.Lock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The off-heap memory of an index. Guarded by the index's lock, unless a method states otherwise.
 *
 * <p>Memory comes in slabs. Each is divided into blocks of one size class, and can serve another class once it is empty.
 * A block's id encodes its slab and offset, and is never 0. New blocks go to the lowest slab that has space, so {@linkplain
 * #defragment moving} each block once leaves at most one partly used slab in each class.
 */
@SuppressWarnings("MustBeClosedChecker") // each arena is closed with its slab
final class SlabAllocator implements AutoCloseable {
    static final int SLAB_BYTES = 128 << 10;

    private static final int[] BLOCK_SIZES = {
        24, 32, 48, 64, 96, 128, 160, 192, 256, 320, 384, 448, 512, 576, 640, 768, 1024, 2048, 4096, 8192
    };

    /** Ids encode offsets in this unit. */
    private static final int UNIT_BYTES = 8;

    private static final int OFFSET_BITS = Integer.numberOfTrailingZeros(SLAB_BYTES / UNIT_BYTES);
    private static final int MAX_SLABS = 1 << (Integer.SIZE - OFFSET_BITS);
    private static final int CACHE_LINE_BYTES = 64;

    /** Defragmenting is worthwhile if it empties more than this fraction (1/n) of the slabs. */
    private static final int FRAGMENTATION_DIVISOR = 32;

    private static final ByteBuffer NO_MEMORY = ByteBuffer.allocate(0);

    private static final class SizeClass {
        final int blockBytes;
        final int blocksPerSlab;
        final BitSet slabsWithSpace = new BitSet();
        long freeBlocks;

        SizeClass(int blockBytes) {
            this.blockBytes = blockBytes;
            this.blocksPerSlab = SLAB_BYTES / blockBytes;
        }
    }

    private static final class Slab {
        ByteBuffer buffer = NO_MEMORY;

        /** Null if the slab has no memory of its own. */
        @Nullable
        Arena arena;

        int sizeClass;
        int usedBlocks;

        /** The head of the free list, or 0 if the blocks in use have no gaps. A free block holds the id of the next. */
        int freeBlock;

        /** Returns the previous arena. */
        @Nullable
        Arena setMemory(ByteBuffer newBuffer, @Nullable Arena newArena) {
            Arena previous = arena;
            buffer = newBuffer;
            arena = newArena;
            return previous;
        }
    }

    private final Lock writeLock;
    private final SizeClass[] sizeClasses = new SizeClass[BLOCK_SIZES.length];
    private final BitSet allocatedSlabs = new BitSet();
    private final BitSet emptySlabs = new BitSet();
    private Slab[] slabs = new Slab[0];
    private volatile int slabCount;

    /** Owns the file that the slabs have been spilled to, if any. */
    private volatile @Nullable Arena fileArena;

    SlabAllocator(Lock writeLock) {
        this.writeLock = writeLock;
        for (int i = 0; i < sizeClasses.length; i++) {
            sizeClasses[i] = new SizeClass(BLOCK_SIZES[i]);
        }
    }

    /** Returns the size of all slabs. Needs no lock. */
    long memoryBytes() {
        return (long) slabCount * SLAB_BYTES;
    }

    // ---- blocks

    /** Returns the little-endian buffer that holds a block. */
    ByteBuffer buffer(int block) {
        return slabs[block >>> OFFSET_BITS].buffer;
    }

    /** Returns where a block starts in its buffer. */
    static int offset(int block) {
        return (block & ((1 << OFFSET_BITS) - 1)) * UNIT_BYTES;
    }

    /** Returns a block of at least the given size, which is at most 8 KiB. Its content is undefined. */
    int allocate(int bytes) {
        int classNumber = classOf(bytes);
        SizeClass sizeClass = sizeClasses[classNumber];
        int number = sizeClass.slabsWithSpace.nextSetBit(0);
        if (number < 0) {
            number = takeEmptySlab();
            slabs[number].sizeClass = classNumber;
            sizeClass.slabsWithSpace.set(number);
            sizeClass.freeBlocks += sizeClass.blocksPerSlab;
        }
        Slab slab = slabs[number];
        int block = slab.freeBlock;
        if (block == 0) {
            block = (number << OFFSET_BITS) | (slab.usedBlocks * sizeClass.blockBytes / UNIT_BYTES);
        } else {
            slab.freeBlock = slab.buffer.getInt(offset(block));
        }
        sizeClass.freeBlocks--;
        if (++slab.usedBlocks == sizeClass.blocksPerSlab) {
            sizeClass.slabsWithSpace.clear(number);
        }
        return block;
    }

    void free(int block) {
        int number = block >>> OFFSET_BITS;
        Slab slab = slabs[number];
        SizeClass sizeClass = sizeClasses[slab.sizeClass];
        sizeClass.freeBlocks++;
        if (--slab.usedBlocks == 0) {
            slab.freeBlock = 0;
            sizeClass.freeBlocks -= sizeClass.blocksPerSlab;
            sizeClass.slabsWithSpace.clear(number);
            emptySlabs.set(number);
        } else {
            slab.buffer.putInt(offset(block), slab.freeBlock);
            slab.freeBlock = block;
            sizeClass.slabsWithSpace.set(number);
        }
    }

    /** Like C's {@code realloc}: moves a block if the new size belongs to another class, and returns its id. */
    int resize(int block, int bytes) {
        return classOf(bytes) == slabs[block >>> OFFSET_BITS].sizeClass ? block : move(block, bytes);
    }

    /** Moves a block to a lower slab if that helps to empty one, and returns its id. */
    int defragment(int block) {
        int number = block >>> OFFSET_BITS;
        SizeClass sizeClass = sizeClasses[slabs[number].sizeClass];
        return sizeClass.freeBlocks >= sizeClass.blocksPerSlab && sizeClass.slabsWithSpace.nextSetBit(0) < number
                ? move(block, sizeClass.blockBytes)
                : block;
    }

    boolean isFragmented() {
        long spareSlabs = 0;
        for (SizeClass sizeClass : sizeClasses) {
            spareSlabs += sizeClass.freeBlocks / sizeClass.blocksPerSlab;
        }
        return spareSlabs > 0 && spareSlabs * FRAGMENTATION_DIVISOR > slabCount - emptySlabs.cardinality();
    }

    private int move(int block, int bytes) {
        int target = allocate(bytes);
        int length = Math.min(bytes, BLOCK_SIZES[slabs[block >>> OFFSET_BITS].sizeClass]);
        buffer(target).put(offset(target), buffer(block), offset(block), length);
        free(block);
        return target;
    }

    private static int classOf(int bytes) {
        int found = Arrays.binarySearch(BLOCK_SIZES, bytes);
        return found < 0 ? -1 - found : found;
    }

    // ---- slabs

    private int takeEmptySlab() {
        int number = emptySlabs.nextSetBit(0);
        if (number >= 0) {
            emptySlabs.clear(number);
            return number;
        }
        number = allocatedSlabs.nextClearBit(1);
        if (number == MAX_SLABS) {
            throw new OutOfMemoryError("more than " + MAX_SLABS + " slabs of " + SLAB_BYTES + " bytes");
        }
        if (number >= slabs.length) {
            slabs = Arrays.copyOf(slabs, 2 * number);
        }
        Arena arena = Arena.ofShared();
        slabs[number] = new Slab();
        slabs[number].setMemory(bufferOf(arena.allocate(SLAB_BYTES, CACHE_LINE_BYTES)), arena);
        allocatedSlabs.set(number);
        slabCount = allocatedSlabs.cardinality();
        return number;
    }

    /**
     * Frees an empty slab, or returns false if there is none. Acquires the write lock itself. The lock is released
     * before the slab's arena is closed, because closing waits for all threads of the JVM.
     */
    boolean freeEmptySlab() {
        Arena arena;
        writeLock.lock();
        try {
            int number = emptySlabs.length() - 1;
            if (number < 0) {
                return false;
            }
            emptySlabs.clear(number);
            allocatedSlabs.clear(number);
            slabCount = allocatedSlabs.cardinality();
            arena = slabs[number].setMemory(NO_MEMORY, null);
        } finally {
            writeLock.unlock();
        }
        closeArena(arena);
        return true;
    }

    /** See {@link KeyIndex#spill}. */
    void spill(Function<Arena, @Nullable MemorySegment> mapper) {
        if (isSpilled()) {
            return;
        }
        Arena arena = Arena.ofShared();
        MemorySegment file = mapper.apply(arena);
        if (file == null) {
            arena.close();
        } else {
            fileArena = arena;
            moveTo(file);
        }
    }

    void unspill() {
        if (isSpilled()) {
            moveTo(null);
            closeFile();
        }
    }

    /** Needs no lock. */
    boolean isSpilled() {
        return fileArena != null;
    }

    private void closeFile() {
        closeArena(fileArena);
        fileArena = null;
    }

    /** Moves the slabs one by one to the target, or to memory of their own if it is null. */
    private void moveTo(@Nullable MemorySegment target) {
        long offset = 0;
        for (int number : allocatedSlabs.stream().toArray()) {
            Arena arena = null;
            MemorySegment memory;
            if (target == null) {
                arena = Arena.ofShared();
                memory = arena.allocate(SLAB_BYTES, CACHE_LINE_BYTES);
            } else {
                memory = target.asSlice(offset, SLAB_BYTES);
                offset += SLAB_BYTES;
            }
            ByteBuffer copy = bufferOf(memory).put(0, slabs[number].buffer, 0, SLAB_BYTES);
            Arena previous;
            writeLock.lock();
            try {
                previous = slabs[number].setMemory(copy, arena);
            } finally {
                writeLock.unlock();
            }
            closeArena(previous);
        }
    }

    private static ByteBuffer bufferOf(MemorySegment memory) {
        return memory.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    }

    private static void closeArena(@Nullable Arena arena) {
        if (arena != null) {
            arena.close();
        }
    }

    /** Frees all slabs. Using a block then throws an {@link IllegalStateException}. */
    @Override
    public void close() {
        allocatedSlabs.stream().forEach(number -> closeArena(slabs[number].arena));
        allocatedSlabs.clear();
        emptySlabs.clear();
        slabCount = 0;
        closeFile();
    }
}
