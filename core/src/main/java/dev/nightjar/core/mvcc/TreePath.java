/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import org.jspecify.annotations.Nullable;

/** The path from the root to one leaf page. Valid only while the index's lock is held. */
final class TreePath {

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
