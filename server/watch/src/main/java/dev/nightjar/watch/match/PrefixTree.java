/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A path-compressed radix tree of watched prefixes. One descent along a key visits every prefix of it.
 *
 * <p>A prefix is also an interval, but most watched ranges are prefixes, and an interval tree takes 6 to 20 times as
 * long to match a key against them.
 *
 * <p>A child is either an inner node or, to save a node, the range itself. An inner node stands for the first
 * {@code depth} bytes of its {@code path}. It holds the range with exactly that prefix, if any, and its children
 * ordered by their next byte:
 *
 * <pre>
 *   watched: "pods/a", "pods/b", "pods/", "nodes/x"
 *
 *   (root) ── n ── "nodes/x"
 *      └───── p ── (node "pods/" with its range) ── a ── "pods/a"
 *                               └────────────────── b ── "pods/b"
 * </pre>
 *
 * <p>Every node except the root holds at least two items, counting its range and its children.
 */
final class PrefixTree<M extends WatchedRange.Member<M>> {
    private static final int MAX_EXCESS_BYTES = 64;

    private final Node<M> root = new Node<>(new byte[0], 0);

    /** Adds a range unless an equal one exists, and returns the one that is in the tree. */
    WatchedRange<M> insert(WatchedRange<M> range) {
        Node<M> node = root;
        while (range.key().length > node.depth) {
            int index = node.find(range.key()[node.depth]);
            if (index < 0) {
                node.insertChild(index, range.key()[node.depth], range);
                return range;
            }
            Object child = node.child(index);
            byte[] path = pathOf(child);
            int depth = depthOf(child);
            int commonLength = commonLength(range.key(), path, node.depth, Math.min(depth, range.key().length));
            if (commonLength == depth && child instanceof Node<?>) {
                node = asNode(child);
                continue;
            }
            if (commonLength == depth && commonLength == range.key().length) {
                return asRange(child);
            }
            Node<M> split = new Node<>(pathFor(path, commonLength), commonLength);
            split.attach(child, path, depth);
            node.replaceChild(index, split);
            split.attach(range, range.key(), range.key().length);
            return range;
        }
        if (node.range == null) {
            node.range = range;
        }
        return node.range;
    }

    /** Visits the ranges that contain the key. */
    void match(byte[] key, Consumer<WatchedRange<M>> visitor) {
        Node<M> node = root;
        while (key.length > node.depth) {
            int index = node.find(key[node.depth]);
            if (index < 0) {
                return;
            }
            Object child = node.child(index);
            if (child instanceof WatchedRange<?>) {
                WatchedRange<M> range = asRange(child);
                if (range.contains(key)) {
                    visitor.accept(range);
                }
                return;
            }
            Node<M> next = asNode(child);
            if (key.length < next.depth
                    || !Arrays.equals(key, node.depth, next.depth, next.path, node.depth, next.depth)) {
                return;
            }
            if (next.range != null) {
                visitor.accept(next.range);
            }
            node = next;
        }
    }

    void remove(WatchedRange<M> range) {
        Node<M> parent = root;
        Node<M> node = root;
        while (range.key().length > node.depth) {
            int index = node.find(range.key()[node.depth]);
            if (index < 0) {
                throw new IllegalStateException("range is not in the tree");
            }
            Object child = node.child(index);
            if (child == range) {
                node.removeChild(index);
                collapse(parent, node);
                return;
            }
            if (!(child instanceof Node<?>)) {
                throw new IllegalStateException("range is not in the tree");
            }
            parent = node;
            node = asNode(child);
        }
        if (node.range != range) {
            throw new IllegalStateException("range is not in the tree");
        }
        node.range = null;
        collapse(parent, node);
    }

    boolean isEmpty() {
        return root.childCount() == 0;
    }

    /** Replaces a node that has only one item left by that item. */
    private void collapse(Node<M> parent, Node<M> node) {
        if (node == root) {
            return;
        }
        Object last = node.onlyItem();
        if (last != null) {
            parent.replaceChild(parent.find(node.path[parent.depth]), last);
        }
    }

    private static int commonLength(byte[] a, byte[] b, int from, int to) {
        int mismatch = Arrays.mismatch(a, from, to, b, from, to);
        return mismatch < 0 ? to : from + mismatch;
    }

    /**
     * Returns the array for a node's path: shared with the key, unless that could retain much of a long key after its
     * removal.
     */
    private static byte[] pathFor(byte[] path, int depth) {
        return path.length > 2 * depth + MAX_EXCESS_BYTES ? Arrays.copyOf(path, depth) : path;
    }

    private static byte[] pathOf(Object child) {
        return child instanceof Node<?> node ? node.path : ((WatchedRange<?>) child).key();
    }

    private static int depthOf(Object child) {
        return child instanceof Node<?> node ? node.depth : ((WatchedRange<?>) child).key().length;
    }

    @SuppressWarnings("unchecked")
    private Node<M> asNode(Object child) {
        return (Node<M>) child;
    }

    @SuppressWarnings("unchecked")
    private WatchedRange<M> asRange(Object child) {
        return (WatchedRange<M>) child;
    }

    /** Returns the number of inner nodes. Visible for testing. */
    int nodeCount() {
        return root.countNodes();
    }

    /** An inner node. Its arrays have no spare capacity, because there are many nodes and few updates. */
    private static final class Node<M extends WatchedRange.Member<M>> {

        private static final byte[] NO_LABELS = {};
        private static final Object[] NO_CHILDREN = {};

        /** Usually the key array of a range below this node; only the first {@link #depth} bytes are significant. */
        final byte[] path;

        final int depth;

        /** The range whose prefix is exactly this node's path. */
        @Nullable
        WatchedRange<M> range;

        private byte[] labels = NO_LABELS;
        private Object[] children = NO_CHILDREN;

        Node(byte[] path, int depth) {
            this.path = path;
            this.depth = depth;
        }

        /** Returns the index of the child with this next byte, or {@code -insertionPoint - 1}. */
        int find(byte label) {
            return Arrays.binarySearch(labels, label);
        }

        Object child(int index) {
            return children[index];
        }

        int childCount() {
            return children.length;
        }

        void insertChild(int searchResult, byte label, Object child) {
            int at = -searchResult - 1;
            byte[] newLabels = new byte[labels.length + 1];
            Object[] newChildren = new Object[children.length + 1];
            System.arraycopy(labels, 0, newLabels, 0, at);
            System.arraycopy(children, 0, newChildren, 0, at);
            newLabels[at] = label;
            newChildren[at] = child;
            System.arraycopy(labels, at, newLabels, at + 1, labels.length - at);
            System.arraycopy(children, at, newChildren, at + 1, children.length - at);
            labels = newLabels;
            children = newChildren;
        }

        void replaceChild(int index, Object child) {
            children[index] = child;
        }

        void removeChild(int index) {
            byte[] newLabels = Arrays.copyOf(labels, labels.length - 1);
            Object[] newChildren = Arrays.copyOf(children, children.length - 1);
            System.arraycopy(labels, index + 1, newLabels, index, newLabels.length - index);
            System.arraycopy(children, index + 1, newChildren, index, newChildren.length - index);
            labels = newLabels;
            children = newChildren;
        }

        /** Adds a node or range as a child, or as this node's own range if the depths are equal. */
        @SuppressWarnings("unchecked")
        void attach(Object child, byte[] childPath, int childDepth) {
            if (childDepth > depth) {
                byte label = childPath[depth];
                insertChild(find(label), label, child);
            } else {
                range = (WatchedRange<M>) child;
            }
        }

        /** Returns the node's only item, or null if it has several. */
        @Nullable
        Object onlyItem() {
            if (range != null) {
                return children.length == 0 ? range : null;
            }
            return children.length == 1 ? children[0] : null;
        }

        int countNodes() {
            int count = 1;
            for (Object child : children) {
                if (child instanceof Node<?> node) {
                    count += node.countNodes();
                }
            }
            return count;
        }
    }
}
