/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import dev.nightjar.mvcc.index.InnerNode.TreePath;
import org.jspecify.annotations.Nullable;

/**
 * Empties sparse slabs by moving pages and history. A block can be moved only through the node or entry that points to
 * it, so a pass walks the whole index. Each step requires the index's write lock, and the index may change between
 * steps.
 */
final class IndexDefragmenter {
    private static final byte[] FIRST_KEY = {};

    private final SlabAllocator allocator;
    private final LeafPages pages;
    private final KeyHistory history;
    private final TreePath path = new TreePath();

    /** Where the pass continues; null between passes. */
    private byte @Nullable [] nextKey;

    private long nextRevision;

    IndexDefragmenter(SlabAllocator allocator, LeafPages pages, KeyHistory history) {
        this.allocator = allocator;
        this.pages = pages;
        this.history = history;
    }

    /**
     * Advances the current pass by about {@code maxVisits} keys and chunks, or starts a pass if the memory is
     * fragmented. Returns whether the pass is unfinished.
     */
    boolean step(InnerNode root, int maxVisits) {
        if (nextKey == null && allocator.isFragmented()) {
            nextKey = FIRST_KEY;
        }
        int visits = 0;
        while (nextKey != null && visits < maxVisits) {
            visits += visitPage(root, nextKey, maxVisits - visits);
        }
        return nextKey != null;
    }

    private int visitPage(InnerNode root, byte[] from, int maxVisits) {
        int page = allocator.defragment(path.descend(root, from));
        path.setPage(page);
        int visits = 0;
        for (int slot = pages.lowerBound(page, from); slot < pages.count(page); visits++) {
            if (visits == maxVisits) {
                nextKey = pages.key(page, slot);
                return visits;
            }
            int list = pages.history(page, slot);
            if (list != 0) {
                list = history.defragment(list, nextRevision);
                pages.setHistory(page, slot, list);
                nextRevision = history.newestRevision(history.chunkFor(list, nextRevision)) + 1;
            }
            if (list == 0 || nextRevision > history.newestRevision(list)) {
                slot++;
                nextRevision = 0;
            }
        }
        nextKey = path.upperBound();
        nextRevision = 0;
        return visits;
    }
}
