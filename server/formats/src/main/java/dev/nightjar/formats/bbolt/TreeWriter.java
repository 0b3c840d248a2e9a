/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import dev.nightjar.formats.bbolt.Bucket.Pair;
import java.util.ArrayList;
import java.util.List;

/**
 * Builds the B+ tree of one bucket bottom-up from sorted pairs, buffering two pages per level. Not thread-safe.
 *
 * <p>bbolt panics when it deletes from a branch with a single child. A full page is therefore held back until its
 * successor is known to have enough elements; otherwise the two are joined. Pages of all levels are interleaved in the
 * file:
 *
 * <pre>
 *   leaf leaf leaf … branch leaf leaf … branch … root
 * </pre>
 */
final class TreeWriter {

    private static final int MIN_BRANCH_CHILDREN = 2;

    /** A page counts as full only if at most this fraction (1/n) of it is unused. */
    private static final int EMPTY_DIVISOR = 8;

    private final PageWriter pages;
    private final List<Level> levels = new ArrayList<>();

    TreeWriter(PageWriter pages) {
        this.pages = pages;
    }

    /** The buffered pages at one height; leaves are at 0. */
    private static final class Level {
        private final int flags;
        private final int minElements;

        /** Elements of the full page that is held back, if any. */
        private List<Pair> full = new ArrayList<>();

        private long fullBytes;
        private List<Pair> open = new ArrayList<>();
        private long openBytes;

        Level(int height) {
            flags = height == 0 ? BboltPage.LEAF : BboltPage.BRANCH;
            minElements = height == 0 ? 1 : MIN_BRANCH_CHILDREN;
        }

        /** Large elements extend a page with overflow pages until little of it is unused. */
        private boolean fits(long bytes) {
            long used = BboltPage.HEADER_BYTES + openBytes;
            long allocated = Math.ceilDiv(used, PageWriter.PAGE_BYTES) * PageWriter.PAGE_BYTES;
            return open.size() < minElements
                    || used + bytes <= allocated
                    || (allocated - used) * EMPTY_DIVISOR > allocated;
        }
    }

    void add(Pair pair) {
        add(0, pair);
    }

    private void add(int height, Pair element) {
        if (height == levels.size()) {
            levels.add(new Level(height));
        }
        Level level = levels.get(height);
        long bytes = PageWriter.bytes(element);
        if (!level.fits(bytes)) {
            writeFull(height, level);
            List<Pair> free = level.full;
            level.full = level.open;
            level.fullBytes = level.openBytes;
            level.open = free;
            level.openBytes = 0;
        }
        level.open.add(element);
        level.openBytes += bytes;
    }

    /** Writes the page that is held back, if any, and adds it to its parent. */
    private void writeFull(int height, Level level) {
        if (!level.full.isEmpty()) {
            long id = pages.writePage(level.flags, level.full, level.fullBytes);
            byte[] firstKey = level.full.getFirst().key();
            level.full.clear();
            add(height + 1, new PageWriter.Child(firstKey, id));
        }
    }

    /** Flushes all levels and returns the root page, or 0 if the tree is empty. */
    long finish() {
        for (int height = 0; height < levels.size(); height++) {
            Level level = levels.get(height);
            if (!level.full.isEmpty() && level.open.size() < level.minElements) {
                level.full.addAll(level.open);
                level.open = level.full;
                level.openBytes += level.fullBytes;
                level.full = new ArrayList<>();
            }
            writeFull(height, level);
            long id = pages.writePage(level.flags, level.open, level.openBytes);
            if (height == levels.size() - 1) {
                return id;
            }
            add(height + 1, new PageWriter.Child(level.open.getFirst().key(), id));
        }
        return 0;
    }
}
