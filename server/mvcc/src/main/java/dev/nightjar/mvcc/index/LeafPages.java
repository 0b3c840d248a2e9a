/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import java.nio.ByteBuffer;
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
final class LeafPages {

    static final int PAGE_BYTES = 4096;
    static final int HEADER_BYTES = 16;
    static final int SLOT_BYTES = 40;
    /** Ensures that any three keys fit in a page, so that a split always succeeds. */
    static final int MAX_INLINE_KEY_BYTES = 1000;

    static final int HEAD_BYTES = 4;
    static final int LONG_KEY = 0xffff;

    // Offsets of the header fields.
    private static final int SLOT_COUNT = 0;
    private static final int PREFIX_LENGTH = 2;
    private static final int PREFIX_OFFSET = 4;
    private static final int HEAP_START = 6;
    private static final int DEAD_BYTES = 8;
    private static final int LIVE_SLOTS = 10;

    // Offsets of the slot fields; the suffix offset is at 0. The payload starts at HISTORY.
    private static final int SUFFIX_LENGTH = 2;
    private static final int HEAD = 4;
    private static final int HISTORY = 8;
    private static final int VERSION = 12;
    private static final int WORD = 16;
    private static final int CREATE_REVISION = 24;
    private static final int ADDRESS = 32;

    private final SlabAllocator allocator;
    private final LongKeys longKeys = new LongKeys();

    LeafPages(SlabAllocator allocator) {
        this.allocator = allocator;
    }

    // ---- pages

    /** Allocates an empty page. */
    int allocate() {
        int page = allocator.allocate(PAGE_BYTES);
        clear(page);
        return page;
    }

    void free(int page) {
        allocator.free(page);
    }

    LongKeys longKeys() {
        return longKeys;
    }

    void clear(int page) {
        ByteBuffer slab = slab(page);
        int base = base(page);
        slab.putLong(base, 0);
        slab.putLong(base + 8, 0);
        slab.putShort(base + HEAP_START, (short) PAGE_BYTES);
    }

    ByteBuffer slab(int page) {
        return allocator.buffer(page);
    }

    static int base(int page) {
        return SlabAllocator.offset(page);
    }

    // ---- page header

    int count(int page) {
        return u16(page, SLOT_COUNT);
    }

    int prefixLength(int page) {
        return u16(page, PREFIX_LENGTH);
    }

    int live(int page) {
        return u16(page, LIVE_SLOTS);
    }

    void addLive(int page, int delta) {
        setU16(page, LIVE_SLOTS, live(page) + delta);
    }

    /** Returns the bytes used by the header, slots, suffixes and prefix. */
    int usedBytes(int page) {
        return PAGE_BYTES - u16(page, HEAP_START) - u16(page, DEAD_BYTES) + HEADER_BYTES + count(page) * SLOT_BYTES;
    }

    private int u16(int page, int field) {
        return u16(slab(page), base(page) + field);
    }

    private static int u16(ByteBuffer buffer, int position) {
        return Short.toUnsignedInt(buffer.getShort(position));
    }

    private void setU16(int page, int field, int value) {
        slab(page).putShort(base(page) + field, (short) value);
    }

    // ---- slots

    private static int slot(int page, int slot) {
        return base(page) + HEADER_BYTES + slot * SLOT_BYTES;
    }

    int history(int page, int slot) {
        return slab(page).getInt(slot(page, slot) + HISTORY);
    }

    void setHistory(int page, int slot, int history) {
        slab(page).putInt(slot(page, slot) + HISTORY, history);
    }

    int version(int page, int slot) {
        return slab(page).getInt(slot(page, slot) + VERSION);
    }

    void setVersion(int page, int slot, int version) {
        slab(page).putInt(slot(page, slot) + VERSION, version);
    }

    long word(int page, int slot) {
        return slab(page).getLong(slot(page, slot) + WORD);
    }

    void setWord(int page, int slot, long word) {
        slab(page).putLong(slot(page, slot) + WORD, word);
    }

    long createRevision(int page, int slot) {
        return slab(page).getLong(slot(page, slot) + CREATE_REVISION);
    }

    void setCreateRevision(int page, int slot, long revision) {
        slab(page).putLong(slot(page, slot) + CREATE_REVISION, revision);
    }

    long address(int page, int slot) {
        return slab(page).getLong(slot(page, slot) + ADDRESS);
    }

    void setAddress(int page, int slot, long address) {
        slab(page).putLong(slot(page, slot) + ADDRESS, address);
    }

    /** Copies everything but the key from one slot to another. */
    void copyPayload(int fromPage, int fromSlot, int toPage, int toSlot) {
        slab(toPage)
                .put(
                        slot(toPage, toSlot) + HISTORY,
                        slab(fromPage),
                        slot(fromPage, fromSlot) + HISTORY,
                        SLOT_BYTES - HISTORY);
    }

    // ---- index snapshots

    /** Writes a page, omitting its free space. */
    void copyTo(int page, ByteBuffer target) {
        ByteBuffer slab = slab(page);
        int slotsEnd = HEADER_BYTES + count(page) * SLOT_BYTES;
        int heap = u16(page, HEAP_START);
        int position = target.position();
        target.put(position, slab, base(page), slotsEnd);
        target.put(position + slotsEnd, slab, base(page) + heap, PAGE_BYTES - heap);
        target.position(position + slotsEnd + PAGE_BYTES - heap);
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
        int slotsEnd = HEADER_BYTES + u16(source, source.position()) * SLOT_BYTES;
        int heap = u16(source, source.position() + HEAP_START);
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
        int offset = u16(slab, slot(page, slot));
        slab.putInt(base(page) + offset, longKey);
    }

    // ---- keys

    /** Returns the key of a slot. */
    byte[] key(int page, int slot) {
        ByteBuffer slab = slab(page);
        int base = base(page);
        int position = slot(page, slot);
        int length = u16(slab, position + SUFFIX_LENGTH);
        int offset = u16(slab, position);
        if (length == LONG_KEY) {
            return longKeys.get(slab.getInt(base + offset));
        }
        int prefix = u16(slab, base + PREFIX_LENGTH);
        byte[] key = new byte[prefix + length];
        int prefixPosition = base + u16(slab, base + PREFIX_OFFSET);
        slab.get(prefixPosition, key, 0, prefix);
        int head = slab.getInt(position + HEAD);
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
        int count = u16(slab, base + SLOT_COUNT);
        int prefix = u16(slab, base + PREFIX_LENGTH);
        if (prefix > 0) {
            int side = KeyBytes.comparePrefix(slab, base + u16(slab, base + PREFIX_OFFSET), prefix, key);
            if (side != 0) {
                return side < 0 ? -1 - count : -1;
            }
        }
        int head = KeyBytes.head(key, prefix);
        int low = 0;
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            int position = base + HEADER_BYTES + middle * SLOT_BYTES;
            int order = Integer.compareUnsigned(slab.getInt(position + HEAD), head);
            if (order == 0) {
                order = compareSuffix(slab, base, position, key, prefix);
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

    private int compareSuffix(ByteBuffer slab, int base, int slotPosition, byte[] key, int prefix) {
        int length = u16(slab, slotPosition + SUFFIX_LENGTH);
        int offset = u16(slab, slotPosition);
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
        setU16(page, PREFIX_LENGTH, length);
        setU16(page, PREFIX_OFFSET, length == 0 ? 0 : store(page, key, 0, length));
    }

    /** Returns whether a key starts with the page's prefix. */
    boolean sharesPrefix(int page, byte[] key) {
        int prefix = prefixLength(page);
        return prefix == 0
                || KeyBytes.comparePrefix(slab(page), base(page) + u16(page, PREFIX_OFFSET), prefix, key) == 0;
    }

    /** Returns the heap bytes that a key needs in a page with the given prefix length. */
    static int heapBytes(byte[] key, int prefix) {
        return key.length > MAX_INLINE_KEY_BYTES ? Integer.BYTES : Math.max(0, key.length - prefix - HEAD_BYTES);
    }

    /** Returns whether a key that shares the prefix fits without rewriting the page. */
    boolean fits(int page, byte[] key) {
        int freeBytes = u16(page, HEAP_START) - HEADER_BYTES - count(page) * SLOT_BYTES;
        return freeBytes >= SLOT_BYTES + heapBytes(key, prefixLength(page));
    }

    /** Inserts a slot for a key that fits. The caller then sets its payload. */
    void insert(int page, int slot, byte[] key, int longKey) {
        ByteBuffer slab = slab(page);
        int count = count(page);
        if (u16(page, HEAP_START) < HEADER_BYTES + (count + 1) * SLOT_BYTES) {
            throw new IllegalStateException("index page overflow");
        }
        int position = slot(page, slot);
        slab.put(position + SLOT_BYTES, slab, position, (count - slot) * SLOT_BYTES);
        setU16(page, SLOT_COUNT, count + 1);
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
        slab.putShort(position, (short) offset);
        slab.putShort(position + SUFFIX_LENGTH, (short) length);
        slab.putInt(position + HEAD, KeyBytes.head(key, prefix));
    }

    /** Returns the id of a slot's key in {@link LongKeys}, or -1 if the key is inline. */
    int longKey(int page, int slot) {
        int position = slot(page, slot);
        ByteBuffer slab = slab(page);
        return u16(slab, position + SUFFIX_LENGTH) == LONG_KEY ? slab.getInt(base(page) + u16(slab, position)) : -1;
    }

    /** Removes a slot whose history list and long key have already been released. */
    void remove(int page, int slot) {
        ByteBuffer slab = slab(page);
        int count = count(page);
        int position = slot(page, slot);
        int length = u16(slab, position + SUFFIX_LENGTH);
        int heap = length == LONG_KEY ? Integer.BYTES : Math.max(0, length - HEAD_BYTES);
        setU16(page, DEAD_BYTES, u16(page, DEAD_BYTES) + heap);
        slab.put(position, slab, position + SLOT_BYTES, (count - slot - 1) * SLOT_BYTES);
        setU16(page, SLOT_COUNT, count - 1);
    }

    private int store(int page, byte[] bytes, int from, int length) {
        int offset = reserve(page, length);
        slab(page).put(base(page) + offset, bytes, from, length);
        return offset;
    }

    private int reserve(int page, int bytes) {
        int offset = u16(page, HEAP_START) - bytes;
        if (offset < HEADER_BYTES + count(page) * SLOT_BYTES) {
            throw new IllegalStateException("index page overflow");
        }
        setU16(page, HEAP_START, offset);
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

        void clear() {
            keys.clear();
            free.clear();
            bytes.set(0);
        }
    }
}
