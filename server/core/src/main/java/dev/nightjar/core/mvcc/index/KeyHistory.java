/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.index;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Off-heap storage for the older changes of keys. Each key with more than one change has a list of (change word,
 * address) pairs in revision order; the newest change is in the index entry instead. Guarded by the index's lock.
 *
 * <pre>
 *   block        0  count (4)    4  capacity, a power of two (4)
 *                8  word 0, address 0, word 1, address 1, … (16 per pair)
 *   free block   0  id of the next free block of this capacity, or 0 (4)
 * </pre>
 * A list occupies one block, and its id encodes the block's slab and offset, so the id changes when the list moves. A
 * full list moves to a block of twice the capacity, and a compacted list to a smaller one. Vacated blocks go on a free
 * list per capacity.
 */
final class KeyHistory implements AutoCloseable {

    static final int HEADER_BYTES = 8;
    static final int PAIR_BYTES = 16;

    static final int SLAB_BYTES = 256 << 10;
    /** A list with a larger capacity gets a dedicated slab, which is freed when the list moves. */
    static final int MAX_SHARED_CAPACITY = 4096;

    /** The number of slabs that a list id can address: 32 GiB in all. */
    private static final int MAX_SLABS = 1 << 17;

    /** List ids encode offsets in units of eight bytes. */
    private static final int UNIT_BITS = 3;

    private static final int SLAB_BITS = 15;
    private static final ValueLayout.OfInt I32 = ValueLayout.JAVA_INT.withOrder(ByteOrder.LITTLE_ENDIAN);
    private static final ValueLayout.OfLong I64 = ValueLayout.JAVA_LONG.withOrder(ByteOrder.LITTLE_ENDIAN);

    /** Owns the shared slabs, which live until the history is closed. */
    private final SlabAllocator allocator = new SlabAllocator(SLAB_BYTES, Long.BYTES);

    /** Owners of the dedicated slabs, by slab number. */
    private final Map<Integer, SlabAllocator> dedicatedAllocators = new HashMap<>();

    private final List<MemorySegment> slabs = new ArrayList<>();
    private final List<Integer> freeSlabNumbers = new ArrayList<>();
    /** Heads of the free lists, indexed by log2 of the capacity. */
    private final int[] freeLists = new int[Integer.numberOfTrailingZeros(MAX_SHARED_CAPACITY) + 1];

    /** The slab that new blocks are carved from, and the offset of its unused part. */
    private int currentSlab = -1;

    private int currentOffset = SLAB_BYTES;
    private int lists;

    private volatile long usedBytes;

    /** Cached buffer view of the slab being loaded; creating one per page would cost more than the copy. */
    private ByteBuffer loadBuffer = ByteBuffer.allocate(0);

    private int loadSlab = -1;

    @Override
    public void close() {
        dedicatedAllocators.values().forEach(SlabAllocator::close);
        allocator.close();
    }

    /** Returns the off-heap bytes allocated. */
    long memoryBytes() {
        return slabs.stream().mapToLong(MemorySegment::byteSize).sum();
    }

    /** Returns the size of the blocks in use. Needs no lock. */
    long usedBytes() {
        return usedBytes;
    }

    private void addUsedBytes(long bytes) {
        long used = usedBytes; // not atomic; the index's write lock is held
        usedBytes = used + bytes;
    }

    /** Returns the number of lists in use. */
    int size() {
        return lists;
    }

    /** Appends a change to a list, or to a new list if {@code id} is 0, and returns the list's new id. */
    int append(int id, long word, long address) {
        int target = id == 0 ? allocate(1) : id;
        int count = count(target);
        if (count == capacity(target)) {
            target = move(target, 0, Math.multiplyExact(2, count));
        }
        MemorySegment slab = slab(target);
        long offset = pair(target, count);
        slab.set(I64, offset, word);
        slab.set(I64, offset + 8, address);
        setCount(target, count + 1);
        return target;
    }

    int count(int id) {
        return slab(id).get(I32, base(id));
    }

    long word(int id, int index) {
        return slab(id).get(I64, pair(id, index));
    }

    long address(int id, int index) {
        return slab(id).get(I64, pair(id, index) + 8);
    }

    void setAddress(int id, int index, long address) {
        slab(id).set(I64, pair(id, index) + 8, address);
    }

    /** Returns the index of the newest change at or below a revision, or -1 if there is none or {@code id} is 0. */
    int floor(int id, long revision) {
        if (id == 0) {
            return -1;
        }
        MemorySegment slab = slab(id);
        int low = 0;
        int high = count(id);
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (ChangeWord.revision(slab.get(I64, pair(id, middle))) <= revision) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low - 1;
    }

    /** Removes the oldest {@code dropped} changes and returns the list's new id, or 0 if it became empty. */
    int dropFirst(int id, int dropped) {
        if (dropped == 0) {
            return id;
        }
        int remaining = count(id) - dropped;
        if (remaining == 0) {
            release(id);
            return 0;
        }
        int capacity = capacityFor(remaining);
        if (capacity < capacity(id)) {
            return move(id, dropped, capacity);
        }
        MemorySegment slab = slab(id);
        MemorySegment.copy(slab, pair(id, dropped), slab, pair(id, 0), (long) remaining * PAIR_BYTES);
        setCount(id, remaining);
        return id;
    }

    /** Copies a list without its oldest changes and returns the copy's id, or 0 if it would be empty. */
    int copyWithoutFirst(int id, int dropped) {
        int remaining = count(id) - dropped;
        return remaining == 0 ? 0 : copy(id, dropped, capacityFor(remaining));
    }

    private int move(int id, int dropped, int capacity) {
        int target = copy(id, dropped, capacity);
        release(id);
        return target;
    }

    private int copy(int id, int dropped, int capacity) {
        int target = allocate(capacity);
        int remaining = count(id) - dropped;
        MemorySegment.copy(slab(id), pair(id, dropped), slab(target), pair(target, 0), (long) remaining * PAIR_BYTES);
        setCount(target, remaining);
        return target;
    }

    // ---- index snapshots

    /** Writes the oldest changes of a list as a block of the smallest sufficient capacity. */
    void copyTo(int id, int changes, ByteBuffer target) {
        int capacity = capacityFor(changes);
        target.putInt(changes).putInt(capacity);
        for (int i = 0; i < changes; i++) {
            target.putLong(word(id, i)).putLong(address(id, i));
        }
        for (int i = changes; i < capacity; i++) {
            target.putLong(0).putLong(0);
        }
    }

    /**
     * Loads consecutive blocks written by {@link #copyTo} in a single copy, since startup may load hundreds of
     * thousands of lists.
     *
     * @param blocks the bytes from position to limit; must fit in a slab
     * @return the id of the first list; see {@link #nextLoadedId} for the others
     */
    int copyFrom(ByteBuffer blocks, int count) {
        int id = carve(blocks.remaining());
        if (id >>> SLAB_BITS != loadSlab) {
            loadSlab = id >>> SLAB_BITS;
            loadBuffer = slab(id).asByteBuffer();
        }
        loadBuffer.put((int) base(id), blocks, blocks.position(), blocks.remaining());
        lists += count;
        addUsedBytes(blocks.remaining());
        return id;
    }

    /** Returns the size of the block that {@link #copyTo} writes for a number of changes. */
    static int copyBytes(int changes) {
        return HEADER_BYTES + capacityFor(changes) * PAIR_BYTES;
    }

    /** Returns the id of the list that was loaded directly after the given one. */
    static int nextLoadedId(int id, int changes) {
        return id + (copyBytes(changes) >>> UNIT_BITS);
    }

    // ---- blocks

    private int allocate(int capacity) {
        int id;
        if (capacity > MAX_SHARED_CAPACITY) {
            SlabAllocator owner = new SlabAllocator(HEADER_BYTES + (long) capacity * PAIR_BYTES, Long.BYTES);
            int slab = addSlab(owner);
            dedicatedAllocators.put(slab, owner);
            id = slab << SLAB_BITS;
        } else {
            int order = Integer.numberOfTrailingZeros(capacity);
            id = freeLists[order];
            if (id == 0) {
                id = carve(HEADER_BYTES + capacity * PAIR_BYTES);
            } else {
                freeLists[order] = count(id);
            }
        }
        setCount(id, 0);
        slab(id).set(I32, base(id) + 4, capacity);
        lists++;
        addUsedBytes(HEADER_BYTES + (long) capacity * PAIR_BYTES);
        return id;
    }

    private int carve(int bytes) {
        if (currentOffset + bytes > SLAB_BYTES) {
            currentSlab = addSlab(allocator);
            // Skip offset 0, because id 0 means "no list".
            currentOffset = HEADER_BYTES;
        }
        int id = currentSlab << SLAB_BITS | currentOffset >>> UNIT_BITS;
        currentOffset += bytes;
        return id;
    }

    /** Allocates a slab and returns its number. */
    private int addSlab(SlabAllocator owner) {
        if (freeSlabNumbers.isEmpty() && slabs.size() == MAX_SLABS) {
            throw new OutOfMemoryError("more than " + MAX_SLABS + " slabs of " + SLAB_BYTES + " bytes");
        }
        MemorySegment slab = owner.next();
        if (freeSlabNumbers.isEmpty()) {
            slabs.add(slab);
            return slabs.size() - 1;
        }
        int number = freeSlabNumbers.removeLast();
        slabs.set(number, slab);
        return number;
    }

    /** Frees a list. */
    void release(int id) {
        lists--;
        int capacity = capacity(id);
        addUsedBytes(-(HEADER_BYTES + (long) capacity * PAIR_BYTES));
        if (capacity > MAX_SHARED_CAPACITY) {
            int slab = id >>> SLAB_BITS;
            slabs.set(slab, MemorySegment.NULL);
            freeSlabNumbers.add(slab);
            Objects.requireNonNull(dedicatedAllocators.remove(slab)).close();
            return;
        }
        int order = Integer.numberOfTrailingZeros(capacity);
        setCount(id, freeLists[order]);
        freeLists[order] = id;
    }

    private static int capacityFor(int count) {
        return count == 1 ? 1 : Integer.highestOneBit(count - 1) << 1;
    }

    private int capacity(int id) {
        return slab(id).get(I32, base(id) + 4);
    }

    private void setCount(int id, int count) {
        slab(id).set(I32, base(id), count);
    }

    private MemorySegment slab(int id) {
        return slabs.get(id >>> SLAB_BITS);
    }

    private static long base(int id) {
        return (long) (id & (1 << SLAB_BITS) - 1) << UNIT_BITS;
    }

    private static long pair(int id, int index) {
        return base(id) + HEADER_BYTES + (long) index * PAIR_BYTES;
    }
}
