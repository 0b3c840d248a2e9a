/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An inner node of the {@link KeyIndex}. Guarded by the index's lock.
 *
 * <pre>
 *   separators:         s0        s1        s2
 *   children:     c0    |    c1   |    c2   |    c3        child i holds keys k with s(i-1) <= k < s(i)
 *   counts:       n0         n1        n2        n3        live keys in the subtree of child i
 * </pre>
 * {@code heads} caches the eight bytes of each separator that follow the common prefix, and {@code tails} the next
 * eight. A search dereferences a separator only if both match. Heads alone often tie, because most nodes span the
 * boundary between two key prefixes.
 */
final class InnerNode {

    static final int MAX_CHILDREN = 128;
    /** Siblings that have at most this many children together are merged. */
    static final int MERGE_THRESHOLD = MAX_CHILDREN * 3 / 4;

    /** The common prefix may grow, so it is recomputed whenever the size reaches a multiple of this. */
    private static final int PREFIX_REFRESH_INTERVAL = 16;

    private static final byte[] NO_KEY = {};
    private static final int[] NO_PAGES = {};
    private static final InnerNode[] NO_NODES = {};

    /** Whether the children are leaf pages rather than nodes. */
    final boolean hasLeafChildren;

    final int[] pages;
    final InnerNode[] nodes;
    final int[] counts = new int[MAX_CHILDREN + 1];
    int size;

    private final byte[][] separators = new byte[MAX_CHILDREN][];
    private final long[] heads = new long[MAX_CHILDREN];
    private final long[] tails = new long[MAX_CHILDREN];
    private int prefix;

    /** Set by {@link #split}. */
    byte[] splitSeparator = NO_KEY;

    InnerNode(boolean hasLeafChildren) {
        this.hasLeafChildren = hasLeafChildren;
        this.pages = hasLeafChildren ? new int[MAX_CHILDREN + 1] : NO_PAGES;
        this.nodes = hasLeafChildren ? NO_NODES : new InnerNode[MAX_CHILDREN + 1];
    }

    /** Creates the parent of the given nodes. */
    static InnerNode parentOf(List<InnerNode> children, List<byte[]> separators) {
        InnerNode node = new InnerNode(false);
        for (int i = 0; i < children.size(); i++) {
            node.nodes[i] = children.get(i);
            node.counts[i] = children.get(i).total();
        }
        node.setSeparators(separators);
        return node;
    }

    /** Sets the separators and size of a new node whose children and counts have been filled in. */
    void setSeparators(List<byte[]> keys) {
        size = keys.size() + 1;
        for (int i = 0; i < keys.size(); i++) {
            separators[i] = keys.get(i);
        }
        refreshHeads();
    }

    /** Returns the index of the child whose key range contains the key. */
    int childOf(byte[] key) {
        int count = size - 1;
        if (count == 0) {
            return 0;
        }
        if (prefix > 0) {
            int mismatch = Arrays.mismatch(separators[0], 0, prefix, key, 0, Math.min(prefix, key.length));
            if (mismatch >= 0) {
                boolean below = mismatch == key.length || (key[mismatch] & 0xff) < (separators[0][mismatch] & 0xff);
                return below ? 0 : count;
            }
        }
        long head = KeyBytes.longHead(key, prefix);
        long tail = KeyBytes.longHead(key, prefix + Long.BYTES);
        int low = 0;
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            int order = Long.compareUnsigned(heads[middle], head);
            if (order == 0) {
                order = Long.compareUnsigned(tails[middle], tail);
            }
            if (order == 0) {
                order = Arrays.compareUnsigned(separators[middle], key);
            }
            if (order <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Returns the exclusive upper bound of a child's keys. */
    byte[] separatorAfter(int child) {
        return separators[child];
    }

    int total() {
        return sum(size);
    }

    /** Returns the number of live keys in the first {@code children} subtrees. */
    int sum(int children) {
        int sum = 0;
        for (int i = 0; i < children; i++) {
            sum += counts[i];
        }
        return sum;
    }

    boolean isOverfull() {
        return size > MAX_CHILDREN;
    }

    // ---- updates

    void insertPage(int index, byte[] separator, int page, int count) {
        insertSeparator(index, separator, count);
        System.arraycopy(pages, index, pages, index + 1, size - 1 - index);
        pages[index] = page;
    }

    void insertNode(int index, byte[] separator, InnerNode node, int count) {
        insertSeparator(index, separator, count);
        System.arraycopy(nodes, index, nodes, index + 1, size - 1 - index);
        nodes[index] = node;
    }

    private void insertSeparator(int index, byte[] separator, int count) {
        int separatorAt = index - 1;
        int separatorCount = size - 1;
        System.arraycopy(separators, separatorAt, separators, index, separatorCount - separatorAt);
        System.arraycopy(heads, separatorAt, heads, index, separatorCount - separatorAt);
        System.arraycopy(tails, separatorAt, tails, index, separatorCount - separatorAt);
        System.arraycopy(counts, index, counts, index + 1, size - index);
        separators[separatorAt] = separator;
        counts[index] = count;
        size++;
        boolean refresh = size % PREFIX_REFRESH_INTERVAL == 0 || size < PREFIX_REFRESH_INTERVAL;
        if (!refresh && sharesPrefix(separator, separators[separatorAt == 0 ? 1 : 0])) {
            setHead(separatorAt);
        } else {
            refreshHeads();
        }
    }

    private boolean sharesPrefix(byte[] separator, byte[] other) {
        return separator.length >= prefix && Arrays.equals(separator, 0, prefix, other, 0, prefix);
    }

    private void refreshHeads() {
        int count = size - 1;
        prefix = count < 2 ? 0 : KeyBytes.commonPrefix(separators[0], separators[count - 1]);
        for (int i = 0; i < count; i++) {
            setHead(i);
        }
    }

    private void setHead(int separator) {
        heads[separator] = KeyBytes.longHead(separators[separator], prefix);
        tails[separator] = KeyBytes.longHead(separators[separator], prefix + Long.BYTES);
    }

    /** Removes a child and an adjacent separator. */
    void remove(int child) {
        int separatorAt = Math.max(0, child - 1);
        int moved = size - 1 - child;
        if (size > 1) {
            System.arraycopy(separators, separatorAt + 1, separators, separatorAt, size - 2 - separatorAt);
            separators[size - 2] = NO_KEY;
        }
        System.arraycopy(counts, child + 1, counts, child, moved);
        if (hasLeafChildren) {
            System.arraycopy(pages, child + 1, pages, child, moved);
        } else {
            System.arraycopy(nodes, child + 1, nodes, child, moved);
        }
        size--;
        refreshHeads();
    }

    /** Moves the right half into a new node and leaves the key that separates the two in {@link #splitSeparator}. */
    InnerNode split() {
        int left = size / 2;
        InnerNode right = new InnerNode(hasLeafChildren);
        right.size = size - left;
        System.arraycopy(separators, left, right.separators, 0, right.size - 1);
        System.arraycopy(counts, left, right.counts, 0, right.size);
        if (hasLeafChildren) {
            System.arraycopy(pages, left, right.pages, 0, right.size);
        } else {
            System.arraycopy(nodes, left, right.nodes, 0, right.size);
            Arrays.fill(nodes, left, size, null);
        }
        splitSeparator = separators[left - 1];
        Arrays.fill(separators, left - 1, size - 1, NO_KEY);
        size = left;
        refreshHeads();
        right.refreshHeads();
        return right;
    }

    /** Appends all children of the right sibling. */
    void append(byte[] separator, InnerNode right) {
        separators[size - 1] = separator;
        System.arraycopy(right.separators, 0, separators, size, right.size - 1);
        System.arraycopy(right.counts, 0, counts, size, right.size);
        if (hasLeafChildren) {
            System.arraycopy(right.pages, 0, pages, size, right.size);
        } else {
            System.arraycopy(right.nodes, 0, nodes, size, right.size);
        }
        size += right.size;
        refreshHeads();
    }

    /** The path from the root to one leaf page. Valid only while the index's lock is held. */
    static final class TreePath {

        private static final int MAX_HEIGHT = 8;

        private final InnerNode[] nodes = new InnerNode[MAX_HEIGHT];
        private final int[] children = new int[MAX_HEIGHT];
        private int depth;

        /** Descends to the page whose key range contains the key and returns it. */
        int descend(InnerNode root, byte[] key) {
            depth = 0;
            InnerNode node = root;
            while (true) {
                nodes[depth] = node;
                children[depth] = node.childOf(key);
                if (node.hasLeafChildren) {
                    return page();
                }
                node = node.nodes[children[depth]];
                depth++;
            }
        }

        /** Moves to the next page; returns false if there is none. */
        boolean advance() {
            int level = depth;
            while (level >= 0 && children[level] == nodes[level].size - 1) {
                level--;
            }
            if (level < 0) {
                return false;
            }
            children[level]++;
            while (level < depth) {
                nodes[level + 1] = nodes[level].nodes[children[level]];
                children[level + 1] = 0;
                level++;
            }
            return true;
        }

        /** Returns the exclusive upper bound of the page's keys, or null for the last page. */
        byte @Nullable [] upperBound() {
            for (int level = depth; level >= 0; level--) {
                InnerNode node = nodes[level];
                int child = children[level];
                if (child < node.size - 1) {
                    return node.separatorAfter(child);
                }
            }
            return null;
        }

        int page() {
            return nodes[depth].pages[children[depth]];
        }

        /** Records that the page has moved. */
        void setPage(int page) {
            nodes[depth].pages[children[depth]] = page;
        }

        /** Returns the level of the page's parent; the root is level 0. */
        int depth() {
            return depth;
        }

        InnerNode node(int level) {
            return nodes[level];
        }

        /** Returns the index of the child that the path follows at a level. */
        int child(int level) {
            return children[level];
        }
    }
}
