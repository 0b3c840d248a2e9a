/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import java.util.Arrays;

/**
 * Inserts into, splits and merges leaf pages. Requires the index's write lock. To avoid allocation, the results of the
 * last insert are left in fields.
 */
final class LeafEditor {

    static final int NO_PAGE = 0;

    /** A page that would have less free space after a rewrite is split instead, to avoid repeated rewrites. */
    private static final int MIN_SLACK_BYTES = 512;
    /** Free space that a merge must leave, to avoid an immediate split. */
    private static final int MERGE_SLACK_BYTES = 1024;

    private static final int INITIAL_KEYS = 256;

    private final LeafPages pages;
    /** Holds the old content of a page during a rewrite. It is in the lowest slab, and so need never move. */
    private final int scratch;

    private byte[][] keys = new byte[INITIAL_KEYS][];
    private int[] longKeys = new int[INITIAL_KEYS];
    private int count;

    /** Page and slot of the inserted key. */
    int page;

    int slot;

    /** The new right sibling, or {@link #NO_PAGE} if there was no split, and the lower bound of its keys. */
    int splitPage;

    byte[] separator = {};

    LeafEditor(LeafPages pages) {
        this.pages = pages;
        this.scratch = pages.allocate();
    }

    /**
     * Inserts a new key. The caller then sets its payload at {@link #page} and {@link #slot}.
     *
     * @param rightmost whether this is the last page; if so, ascending inserts leave full pages
     */
    void insert(int target, int position, byte[] key, boolean rightmost) {
        int longKey =
                key.length > LeafPages.MAX_INLINE_KEY_BYTES ? pages.longKeys().add(key) : -1;
        splitPage = NO_PAGE;
        page = target;
        slot = position;
        if (pages.sharesPrefix(target, key) && pages.fits(target, key)) {
            pages.insert(target, position, key, longKey);
            return;
        }
        count = 0;
        bufferKeys(target, 0, position);
        add(key, longKey);
        bufferKeys(target, position, pages.count(target));
        if (bytes(0, count) + MIN_SLACK_BYTES <= LeafPages.PAGE_BYTES) {
            rewrite(target, 0, count, position);
            return;
        }
        int split = splitPoint(position, rightmost);
        splitPage = pages.allocate();
        separator = separator(keys[split - 1], keys[split]);
        split(target, split, position);
        Arrays.fill(keys, 0, count, null);
    }

    /** Moves all slots of {@code right} into its left sibling and returns true, or returns false if they do not fit. */
    boolean merge(int left, int right) {
        if (pages.usedBytes(left) + pages.usedBytes(right) > LeafPages.PAGE_BYTES - MERGE_SLACK_BYTES) {
            return false;
        }
        count = 0;
        bufferKeys(left, 0, pages.count(left));
        int moved = count;
        bufferKeys(right, 0, pages.count(right));
        boolean fits = bytes(0, count) + MERGE_SLACK_BYTES <= LeafPages.PAGE_BYTES;
        if (fits) {
            copyToScratch(left);
            fill(left, 0, moved, prefixOf(0, count));
            for (int i = 0; i < moved; i++) {
                movePayload(scratch, i, left, i);
            }
            for (int i = moved; i < count; i++) {
                pages.insert(left, i, keys[i], longKeys[i]);
                movePayload(right, i - moved, left, i);
            }
        }
        Arrays.fill(keys, 0, count, null);
        return fits;
    }

    // ---- the key buffer

    private void bufferKeys(int source, int from, int to) {
        for (int i = from; i < to; i++) {
            add(pages.key(source, i), pages.longKey(source, i));
        }
    }

    private void add(byte[] key, int longKey) {
        if (count == keys.length) {
            keys = Arrays.copyOf(keys, 2 * count);
            longKeys = Arrays.copyOf(longKeys, 2 * count);
        }
        keys[count] = key;
        longKeys[count++] = longKey;
    }

    /**
     * Returns the prefix length that minimizes the size of the buffered keys, so that keys which fit a page before a
     * rewrite also fit after it. A prefix byte is stored once and saves one byte for each key whose suffix is longer
     * than the slot's head, so it pays off while there are at least two such keys. A single key gets no prefix, because
     * the next insert would probably invalidate it.
     */
    private int prefixOf(int from, int to) {
        if (to - from < 2) {
            return 0;
        }
        int longest = 0;
        int second = 0;
        for (int i = from; i < to; i++) {
            int length = longKeys[i] < 0 ? keys[i].length : 0;
            second = Math.max(second, Math.min(longest, length));
            longest = Math.max(longest, length);
        }
        int common = KeyBytes.commonPrefix(keys[from], keys[to - 1]);
        return Math.min(Math.min(common, LeafPages.MAX_INLINE_KEY_BYTES), Math.max(0, second - LeafPages.HEAD_BYTES));
    }

    private int bytes(int from, int to) {
        int prefix = prefixOf(from, to);
        int bytes = LeafPages.HEADER_BYTES + prefix;
        for (int i = from; i < to; i++) {
            bytes += LeafPages.SLOT_BYTES + LeafPages.heapBytes(keys[i], prefix);
        }
        return bytes;
    }

    private int splitPoint(int inserted, boolean rightmost) {
        if (rightmost && inserted == count - 1) {
            return inserted;
        }
        int prefix = prefixOf(0, count);
        int half = bytes(0, count) / 2;
        int bytes = LeafPages.HEADER_BYTES + prefix;
        int split = 0;
        while (bytes < half) {
            bytes += LeafPages.SLOT_BYTES + LeafPages.heapBytes(keys[split], prefix);
            split++;
        }
        split = Math.clamp(split, 1, count - 1);
        if (bytes(0, split) <= LeafPages.PAGE_BYTES && bytes(split, count) <= LeafPages.PAGE_BYTES) {
            return split;
        }
        // The new key lacks the common prefix, so it is the first or the last. Give it a page of its own.
        return inserted == 0 ? 1 : count - 1;
    }

    /** Returns the shortest key in (left, right]. */
    private static byte[] separator(byte[] left, byte[] right) {
        return Arrays.copyOf(right, KeyBytes.commonPrefix(left, right) + 1);
    }

    // ---- rewriting

    private void copyToScratch(int source) {
        pages.slab(scratch)
                .put(LeafPages.base(scratch), pages.slab(source), LeafPages.base(source), LeafPages.PAGE_BYTES);
    }

    /** Clears a page and fills it with the buffered keys in [from, to). The caller then moves the payloads. */
    private void fill(int target, int from, int to, int prefix) {
        pages.clear(target);
        pages.setPrefix(target, keys[from], prefix);
        for (int i = from; i < to; i++) {
            pages.insert(target, i - from, keys[i], longKeys[i]);
        }
    }

    private void rewrite(int target, int from, int to, int inserted) {
        copyToScratch(target);
        refill(target, from, to, inserted);
        Arrays.fill(keys, 0, count, null);
    }

    private void split(int target, int split, int inserted) {
        copyToScratch(target);
        refill(target, 0, split, inserted);
        refill(splitPage, split, count, inserted);
    }

    private void refill(int target, int from, int to, int inserted) {
        fill(target, from, to, prefixOf(from, to));
        for (int i = from; i < to; i++) {
            if (i == inserted) {
                page = target;
                slot = i - from;
            } else {
                movePayload(scratch, i < inserted ? i : i - 1, target, i - from);
            }
        }
    }

    private void movePayload(int fromPage, int fromSlot, int toPage, int toSlot) {
        pages.copyPayload(fromPage, fromSlot, toPage, toSlot);
        if (!ChangeWord.isTombstone(pages.word(toPage, toSlot))) {
            pages.addLive(toPage, 1);
        }
    }
}
