/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.bbolt;

import dev.nightjar.core.bbolt.Bucket.Pair;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes the tree of one bucket, whose pairs come in order, in memory for two pages of each level. One thread.
 *
 * <p>A page is written when the next one of its level is certain to be good: a branch with a single page below it would
 * stop bbolt when keys are deleted. The page above is told of it then; so pages of all levels come as they are full:
 *
 * <pre>
 *   leaf leaf leaf … branch leaf leaf … branch … branch above those
 * </pre>
 */
final class TreeWriter {

    private static final int LEAST_BELOW_BRANCH = 2;

    /** One part in so many of a page that is full may be empty. */
    private static final int EMPTY_DIVISOR = 8;

    private final PageWriter pages;
    private final List<Level> levels = new ArrayList<>();

    TreeWriter(PageWriter pages) {
        this.pages = pages;
    }

    /** Pages of one height, 0 for leaves. */
    private static final class Level {
        private final int flags;
        private final int least;

        /** Elements of the last page that is full, which waits; empty if none does. */
        private List<Pair> full = new ArrayList<>();

        private long fullBytes;
        private List<Pair> open = new ArrayList<>();
        private long openBytes;

        Level(int height) {
            flags = height == 0 ? Page.LEAF : Page.BRANCH;
            least = height == 0 ? 1 : LEAST_BELOW_BRANCH;
        }

        /** With large elements a page is as long as several, so that little of it stays empty. */
        private boolean hasRoomFor(long bytes) {
            long used = Page.HEAD_BYTES + openBytes;
            long whole = Math.ceilDiv(used, PageWriter.PAGE_BYTES) * PageWriter.PAGE_BYTES;
            return open.size() < least || used + bytes <= whole || (whole - used) * EMPTY_DIVISOR > whole;
        }
    }

    /** Adds the pair that comes next. */
    void add(Pair pair) {
        add(0, pair);
    }

    private void add(int height, Pair element) {
        if (height == levels.size()) {
            levels.add(new Level(height));
        }
        Level level = levels.get(height);
        long bytes = PageWriter.bytes(element);
        if (!level.hasRoomFor(bytes)) {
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

    /** Writes the page that waits, if there is one. */
    private void writeFull(int height, Level level) {
        if (!level.full.isEmpty()) {
            long id = pages.page(level.flags, level.full, level.fullBytes);
            byte[] firstKey = level.full.getFirst().key();
            level.full.clear();
            add(height + 1, new PageWriter.Child(firstKey, id));
        }
    }

    /** Writes what is left; returns the page at which the tree begins, 0 if it is empty. */
    long finish() {
        for (int height = 0; height < levels.size(); height++) {
            Level level = levels.get(height);
            if (!level.full.isEmpty() && level.open.size() < level.least) {
                level.full.addAll(level.open);
                level.open = level.full;
                level.openBytes += level.fullBytes;
                level.full = new ArrayList<>();
            }
            writeFull(height, level);
            long id = pages.page(level.flags, level.open, level.openBytes);
            if (height == levels.size() - 1) {
                return id;
            }
            add(height + 1, new PageWriter.Child(level.open.getFirst().key(), id));
        }
        return 0;
    }
}
