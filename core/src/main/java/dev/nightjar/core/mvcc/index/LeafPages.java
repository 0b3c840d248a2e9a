/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.index;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The leaves of the {@link KeyIndex}: 4 KiB pages, kept off-heap so that the GC does not trace millions of entries.
 * Guarded by the index's lock. Pages are accessed through {@code ByteBuffer} because {@code MemorySegment} is slow
 * before JIT compilation, which matters at startup.
 *
 * <pre>
 *   page   0  slot count (2)          2  prefix length (2)     4  prefix offset (2)
 *          6  heap start (2)          8  dead heap bytes (2)  10  live slots (2)       12  zero (4)
 *         16  slots in key order; free space; the heap, which grows towards the slots
 *   slot   0  suffix offset (2)       2  suffix length (2)     4  head: first 4 bytes of the suffix (4)
 *          8  history list (4)       12  version (4)          16  change word (8)
 *         24  create revision (8)    32  record address (8)
 * </pre>
 * The common prefix of a page's keys is stored once, and each slot holds the remaining suffix. The head decides most
 * comparisons; the rest of the suffix is in the page's heap. A key longer than {@link #MAX_INLINE_KEY_BYTES} is stored
 * in {@link LongKeys}, and its heap entry is its id there.
 */
final class LeafPages implements AutoCloseable {

    static final int PAGE_BYTES = 4096;
    static final int HEADER_BYTES = 16;
    static final int SLOT_BYTES = 40;
    /** Ensures that any three keys fit in a page, so that a split always succeeds. */
    static final int MAX_INLINE_KEY_BYTES = 1000;

    static final int HEAD_BYTES = 4;
    static final int LONG_KEY = 0xffff;

    /** Small, because even an empty index allocates one slab. */
    private static final int PAGES_PER_SLAB = 64;

    private final SlabAllocator allocator = new SlabAllocator((long) PAGES_PER_SLAB * PAGE_BYTES, PAGE_BYTES);
    private final LongKeys longKeys = new LongKeys();
    private ByteBuffer[] slabs = new ByteBuffer[0];
    private int[] free = new int[16];
    private int freeCount;
    private int allocated;

    // ---- pages

    /** Allocates an empty page. */
    int allocate() {
        int page;
        if (freeCount > 0) {
            page = free[--freeCount];
        } else {
            if (allocated == slabs.length * PAGES_PER_SLAB) {
                slabs = Arrays.copyOf(slabs, slabs.length + 1);
                slabs[slabs.length - 1] = allocator.next().asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
            }
            page = allocated++;
        }
        clear(page);
        return page;
    }

    void free(int page) {
        if (freeCount == free.length) {
            free = Arrays.copyOf(free, 2 * free.length);
        }
        free[freeCount++] = page;
    }

    /** Returns the off-heap bytes allocated. */
    long memoryBytes() {
        return (long) slabs.length * PAGES_PER_SLAB * PAGE_BYTES;
    }

    SlabAllocator allocator() {
        return allocator;
    }

    LongKeys longKeys() {
        return longKeys;
    }

    void clear(int page) {
        ByteBuffer slab = slab(page);
        int base = base(page);
        slab.putLong(base, 0);
        slab.putLong(base + 8, 0);
        slab.putShort(base + 6, (short) PAGE_BYTES);
    }

    ByteBuffer slab(int page) {
        return slabs[page / PAGES_PER_SLAB];
    }

    static int base(int page) {
        return page % PAGES_PER_SLAB * PAGE_BYTES;
    }

    @Override
    public void close() {
        allocator.close();
    }

    // ---- page header

    int count(int page) {
        return u16(page, 0);
    }

    int prefixLength(int page) {
        return u16(page, 2);
    }

    int live(int page) {
        return u16(page, 10);
    }

    void addLive(int page, int delta) {
        setU16(page, 10, live(page) + delta);
    }

    /** Returns the bytes used by the header, slots, suffixes and prefix. */
    int usedBytes(int page) {
        return PAGE_BYTES - u16(page, 6) - u16(page, 8) + HEADER_BYTES + count(page) * SLOT_BYTES;
    }

    private int u16(int page, int field) {
        return Short.toUnsignedInt(slab(page).getShort(base(page) + field));
    }

    private void setU16(int page, int field, int value) {
        slab(page).putShort(base(page) + field, (short) value);
    }

    // ---- slots

    private static int slot(int page, int slot) {
        return base(page) + HEADER_BYTES + slot * SLOT_BYTES;
    }

    int history(int page, int slot) {
        return slab(page).getInt(slot(page, slot) + 8);
    }

    void setHistory(int page, int slot, int history) {
        slab(page).putInt(slot(page, slot) + 8, history);
    }

    int version(int page, int slot) {
        return slab(page).getInt(slot(page, slot) + 12);
    }

    void setVersion(int page, int slot, int version) {
        slab(page).putInt(slot(page, slot) + 12, version);
    }

    long word(int page, int slot) {
        return slab(page).getLong(slot(page, slot) + 16);
    }

    void setWord(int page, int slot, long word) {
        slab(page).putLong(slot(page, slot) + 16, word);
    }

    long createRevision(int page, int slot) {
        return slab(page).getLong(slot(page, slot) + 24);
    }

    void setCreateRevision(int page, int slot, long revision) {
        slab(page).putLong(slot(page, slot) + 24, revision);
    }

    long address(int page, int slot) {
        return slab(page).getLong(slot(page, slot) + 32);
    }

    void setAddress(int page, int slot, long address) {
        slab(page).putLong(slot(page, slot) + 32, address);
    }

    /** Copies everything but the key from one slot to another. */
    void copyPayload(int fromPage, int fromSlot, int toPage, int toSlot) {
        slab(toPage).put(slot(toPage, toSlot) + 8, slab(fromPage), slot(fromPage, fromSlot) + 8, SLOT_BYTES - 8);
    }

    // ---- index snapshots

    /** Writes a page, omitting its free space. */
    void copyTo(int page, ByteBuffer target) {
        ByteBuffer slab = slab(page);
        int slotsEnd = HEADER_BYTES + count(page) * SLOT_BYTES;
        int heap = u16(page, 6);
        int at = target.position();
        target.put(at, slab, base(page), slotsEnd);
        target.put(at + slotsEnd, slab, base(page) + heap, PAGE_BYTES - heap);
        target.position(at + slotsEnd + PAGE_BYTES - heap);
    }

    /** Returns whether a page written by {@link #copyTo} has no slots. */
    static boolean isEmptyCopy(ByteBuffer copies, int position) {
        return copies.getShort(position) == 0;
    }

    /**
     * Loads a page written by {@link #copyTo}. The caller must replace its stale history and long key ids.
     *
     * @throws IllegalStateException if the page is malformed
     */
    int copyFrom(ByteBuffer source) {
        int slotsEnd = HEADER_BYTES + Short.toUnsignedInt(source.getShort(source.position())) * SLOT_BYTES;
        int heap = Short.toUnsignedInt(source.getShort(source.position() + 6));
        if (slotsEnd > heap || heap > PAGE_BYTES) {
            throw new IllegalStateException("not the copy of a page");
        }
        int page = allocate();
        ByteBuffer slab = slab(page);
        int base = base(page);
        int from = source.position();
        slab.put(base, source, from, slotsEnd);
        slab.put(base + heap, source, from + slotsEnd, PAGE_BYTES - heap);
        source.position(from + slotsEnd + PAGE_BYTES - heap);
        return page;
    }

    /** Replaces a slot's id in {@link LongKeys}. */
    void setLongKey(int page, int slot, int longKey) {
        ByteBuffer slab = slab(page);
        int offset = Short.toUnsignedInt(slab.getShort(slot(page, slot)));
        slab.putInt(base(page) + offset, longKey);
    }

    // ---- keys

    /** Returns the key of a slot. */
    byte[] key(int page, int slot) {
        ByteBuffer slab = slab(page);
        int base = base(page);
        int at = slot(page, slot);
        int length = Short.toUnsignedInt(slab.getShort(at + 2));
        int offset = Short.toUnsignedInt(slab.getShort(at));
        if (length == LONG_KEY) {
            return longKeys.get(slab.getInt(base + offset));
        }
        int prefix = Short.toUnsignedInt(slab.getShort(base + 2));
        byte[] key = new byte[prefix + length];
        int prefixAt = base + Short.toUnsignedInt(slab.getShort(base + 4));
        slab.get(prefixAt, key, 0, prefix);
        int head = slab.getInt(at + 4);
        for (int i = 0; i < Math.min(HEAD_BYTES, length); i++) {
            key[prefix + i] = (byte) (head >>> (24 - 8 * i));
        }
        if (length > HEAD_BYTES) {
            slab.get(base + offset, key, prefix + HEAD_BYTES, length - HEAD_BYTES);
        }
        return key;
    }

    /** Returns the slot of a key, or {@code -1 - insertionPoint} if it is absent. */
    int find(int page, byte[] key) {
        ByteBuffer slab = slab(page);
        int base = base(page);
        int count = Short.toUnsignedInt(slab.getShort(base));
        int prefix = Short.toUnsignedInt(slab.getShort(base + 2));
        if (prefix > 0) {
            int side = KeyBytes.comparePrefix(slab, base + Short.toUnsignedInt(slab.getShort(base + 4)), prefix, key);
            if (side != 0) {
                return side < 0 ? -1 - count : -1;
            }
        }
        int head = KeyBytes.head(key, prefix);
        int low = 0;
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            int at = base + HEADER_BYTES + middle * SLOT_BYTES;
            int order = Integer.compareUnsigned(slab.getInt(at + 4), head);
            if (order == 0) {
                order = compareSuffix(slab, base, at, key, prefix);
            }
            if (order == 0) {
                return middle;
            }
            if (order < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return -1 - low;
    }

    /** Returns the first slot whose key is not less than the given one. */
    int lowerBound(int page, byte[] key) {
        int slot = find(page, key);
        return slot < 0 ? -1 - slot : slot;
    }

    private int compareSuffix(ByteBuffer slab, int base, int slotAt, byte[] key, int prefix) {
        int length = Short.toUnsignedInt(slab.getShort(slotAt + 2));
        int offset = Short.toUnsignedInt(slab.getShort(slotAt));
        if (length == LONG_KEY) {
            return Arrays.compareUnsigned(longKeys.get(slab.getInt(base + offset)), key);
        }
        int keyLength = key.length - prefix;
        if (length > HEAD_BYTES && keyLength > HEAD_BYTES) {
            return KeyBytes.compare(slab, base + offset, length - HEAD_BYTES, key, prefix + HEAD_BYTES);
        }
        // The heads are equal, so the shorter key is a prefix of the longer one.
        return Integer.compare(length, keyLength);
    }

    // ---- page updates

    /** Sets the prefix of an empty page. */
    void setPrefix(int page, byte[] key, int length) {
        setU16(page, 2, length);
        setU16(page, 4, length == 0 ? 0 : store(page, key, 0, length));
    }

    /** Returns whether a key starts with the page's prefix. */
    boolean sharesPrefix(int page, byte[] key) {
        int prefix = prefixLength(page);
        return prefix == 0 || KeyBytes.comparePrefix(slab(page), base(page) + u16(page, 4), prefix, key) == 0;
    }

    /** Returns the heap bytes that a key needs in a page with the given prefix length. */
    static int heapBytes(byte[] key, int prefix) {
        return key.length > MAX_INLINE_KEY_BYTES ? Integer.BYTES : Math.max(0, key.length - prefix - HEAD_BYTES);
    }

    /** Returns whether a key that shares the prefix fits without rewriting the page. */
    boolean fits(int page, byte[] key) {
        int freeBytes = u16(page, 6) - HEADER_BYTES - count(page) * SLOT_BYTES;
        return freeBytes >= SLOT_BYTES + heapBytes(key, prefixLength(page));
    }

    /** Inserts a slot for a key that fits. The caller then sets its payload. */
    void insert(int page, int slot, byte[] key, int longKey) {
        ByteBuffer slab = slab(page);
        int count = count(page);
        if (u16(page, 6) < HEADER_BYTES + (count + 1) * SLOT_BYTES) {
            throw new IllegalStateException("index page overflow");
        }
        int at = slot(page, slot);
        slab.put(at + SLOT_BYTES, slab, at, (count - slot) * SLOT_BYTES);
        setU16(page, 0, count + 1);
        int prefix = prefixLength(page);
        int length = key.length - prefix;
        int offset = 0;
        if (longKey >= 0) {
            length = LONG_KEY;
            offset = reserve(page, Integer.BYTES);
            slab.putInt(base(page) + offset, longKey);
        } else if (length > HEAD_BYTES) {
            offset = store(page, key, prefix + HEAD_BYTES, length - HEAD_BYTES);
        }
        slab.putShort(at, (short) offset);
        slab.putShort(at + 2, (short) length);
        slab.putInt(at + 4, KeyBytes.head(key, prefix));
    }

    /** Returns the id of a slot's key in {@link LongKeys}, or -1 if the key is inline. */
    int longKey(int page, int slot) {
        int at = slot(page, slot);
        ByteBuffer slab = slab(page);
        return Short.toUnsignedInt(slab.getShort(at + 2)) == LONG_KEY
                ? slab.getInt(base(page) + Short.toUnsignedInt(slab.getShort(at)))
                : -1;
    }

    /** Removes a slot whose history list and long key have already been released. */
    void remove(int page, int slot) {
        ByteBuffer slab = slab(page);
        int count = count(page);
        int at = slot(page, slot);
        int length = Short.toUnsignedInt(slab.getShort(at + 2));
        int heap = length == LONG_KEY ? Integer.BYTES : Math.max(0, length - HEAD_BYTES);
        setU16(page, 8, u16(page, 8) + heap);
        slab.put(at, slab, at + SLOT_BYTES, (count - slot - 1) * SLOT_BYTES);
        setU16(page, 0, count - 1);
    }

    private int store(int page, byte[] bytes, int from, int length) {
        int offset = reserve(page, length);
        slab(page).put(base(page) + offset, bytes, from, length);
        return offset;
    }

    private int reserve(int page, int bytes) {
        int offset = u16(page, 6) - bytes;
        if (offset < HEADER_BYTES + count(page) * SLOT_BYTES) {
            throw new IllegalStateException("index page overflow");
        }
        setU16(page, 6, offset);
        return offset;
    }

    /** On-heap storage, by id, for keys that are too long for a page. */
    static final class LongKeys {

        private static final byte[] NONE = {};

        private final List<byte[]> keys = new ArrayList<>();
        private final List<Integer> free = new ArrayList<>();

        /** Readable without the index's lock. */
        private final AtomicLong bytes = new AtomicLong();

        long bytes() {
            return bytes.get();
        }

        int add(byte[] key) {
            bytes.addAndGet(key.length);
            if (free.isEmpty()) {
                keys.add(key);
                return keys.size() - 1;
            }
            int id = free.removeLast();
            keys.set(id, key);
            return id;
        }

        byte[] get(int id) {
            return keys.get(id);
        }

        void remove(int id) {
            bytes.addAndGet(-keys.set(id, NONE).length);
            free.add(id);
        }

        int count() {
            return keys.size() - free.size();
        }
    }
}
