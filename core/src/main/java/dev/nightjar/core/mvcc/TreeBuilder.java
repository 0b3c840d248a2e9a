/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Bulk-loads the inner nodes of an empty index from pages supplied in key order. */
final class TreeBuilder {

    /** Leaves free space in each node so that the first inserts do not split all of them. */
    private static final int CHILDREN_PER_NODE = InnerNode.MAX_CHILDREN * 3 / 4;

    private final KeyIndex index;
    private final List<Integer> pages = new ArrayList<>();

    /** Live keys per page. */
    private int[] counts = new int[CHILDREN_PER_NODE];

    /** The separator between each page and the next. */
    private final List<byte[]> separators = new ArrayList<>();

    TreeBuilder(KeyIndex index) {
        this.index = index;
    }

    /**
     * Appends a non-empty page. Its key count is read now, while the page is in the CPU cache.
     *
     * @param from a lower bound of the page's keys that is above all keys of earlier pages
     */
    void add(byte[] from, int page) {
        int at = pages.size();
        if (at > 0) {
            separators.add(from);
        }
        if (at == counts.length) {
            counts = Arrays.copyOf(counts, 2 * at);
        }
        counts[at] = index.pages().live(page);
        pages.add(page);
    }

    /** Returns the page that contains a key, or -1. */
    int pageOf(byte[] key) {
        LeafPages leaves = index.pages();
        int low = 0;
        int high = pages.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            int slot = leaves.find(pages.get(middle), key);
            if (slot >= 0) {
                return pages.get(middle);
            }
            if (slot == -1) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return -1;
    }

    /** Builds the inner nodes. */
    void finish() {
        if (pages.isEmpty()) {
            return;
        }
        index.pages().free(index.root().pages[0]);
        List<InnerNode> nodes = new ArrayList<>();
        List<byte[]> levelSeparators = new ArrayList<>();
        for (int from = 0; from < pages.size(); from += CHILDREN_PER_NODE) {
            if (from > 0) {
                levelSeparators.add(separators.get(from - 1));
            }
            nodes.add(leafParent(from, Math.min(pages.size(), from + CHILDREN_PER_NODE)));
        }
        while (nodes.size() > 1) {
            List<InnerNode> parents = new ArrayList<>();
            List<byte[]> parentSeparators = new ArrayList<>();
            for (int from = 0; from < nodes.size(); from += CHILDREN_PER_NODE) {
                if (from > 0) {
                    parentSeparators.add(levelSeparators.get(from - 1));
                }
                int to = Math.min(nodes.size(), from + CHILDREN_PER_NODE);
                parents.add(InnerNode.parentOf(nodes.subList(from, to), levelSeparators.subList(from, to - 1)));
            }
            nodes = parents;
            levelSeparators = parentSeparators;
        }
        index.setRoot(nodes.getFirst());
    }

    private InnerNode leafParent(int from, int to) {
        InnerNode node = new InnerNode(true);
        for (int i = from; i < to; i++) {
            node.pages[i - from] = pages.get(i);
            node.counts[i - from] = counts[i];
        }
        node.setSeparators(separators.subList(from, to - 1));
        return node;
    }
}
