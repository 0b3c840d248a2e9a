/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A path-compressed radix tree of prefixes. One descent along a key visits every prefix of it.
 *
 * <p>A prefix is also an interval, but most watched ranges are prefixes, and an interval tree takes 6 to 20 times as
 * long to match a key against them.
 *
 * <p>A child is either an inner node or, to save a node, the entry itself. An inner node stands for the first
 * {@code depth} bytes of its {@code path}. It holds the entry with exactly that prefix, if any, and its children
 * ordered by their next byte:
 *
 * <pre>
 *   watched: "pods/a", "pods/b", "pods/", "nodes/x"
 *
 *   (root) ── n ── "nodes/x"
 *      └───── p ── (node "pods/" with its entry) ── a ── "pods/a"
 *                               └────────────────── b ── "pods/b"
 * </pre>
 *
 * <p>Every node except the root holds at least two items, counting its entry and its children.
 */
final class PrefixTree<E extends PrefixTree.Entry> {
    /** What the tree holds. */
    interface Entry {
        /** Returns the prefix, which may be empty. */
        byte[] key();
    }

    private static final int MAX_EXCESS_BYTES = 64;

    private final Node<E> root = new Node<>(new byte[0], 0);

    /** Adds an entry unless an equal one exists, and returns the one that is in the tree. */
    E insert(E entry) {
        Node<E> node = root;
        while (entry.key().length > node.depth) {
            int index = node.find(entry.key()[node.depth]);
            if (index < 0) {
                node.insertChild(index, entry.key()[node.depth], entry);
                return entry;
            }
            Object child = node.child(index);
            byte[] path = pathOf(child);
            int depth = depthOf(child);
            int commonLength = commonLength(entry.key(), path, node.depth, Math.min(depth, entry.key().length));
            if (commonLength == depth && child instanceof Node<?>) {
                node = asNode(child);
                continue;
            }
            if (commonLength == depth && commonLength == entry.key().length) {
                return asEntry(child);
            }
            Node<E> split = new Node<>(pathFor(path, commonLength), commonLength);
            split.attach(child, path, depth);
            node.replaceChild(index, split);
            split.attach(entry, entry.key(), entry.key().length);
            return entry;
        }
        if (node.entry == null) {
            node.entry = entry;
        }
        return node.entry;
    }

    /** Visits the entries that the key has at an offset, shortest first. */
    void match(byte[] key, int offset, Consumer<E> visitor) {
        Node<E> node = root;
        while (true) {
            if (node.entry != null) {
                visitor.accept(node.entry);
            }
            int from = offset + node.depth;
            int index = from < key.length ? node.find(key[from]) : -1;
            if (index < 0) {
                return;
            }
            Object child = node.child(index);
            int depth = depthOf(child);
            if (offset + depth > key.length
                    || !Arrays.equals(key, from, offset + depth, pathOf(child), node.depth, depth)) {
                return;
            }
            if (!(child instanceof Node<?>)) {
                visitor.accept(asEntry(child));
                return;
            }
            node = asNode(child);
        }
    }

    @SuppressWarnings("ReferenceEquality")
    void remove(E entry) {
        Node<E> parent = root;
        Node<E> node = root;
        while (entry.key().length > node.depth) {
            int index = node.find(entry.key()[node.depth]);
            if (index < 0) {
                throw new IllegalStateException("entry is not in the tree");
            }
            Object child = node.child(index);
            if (child == entry) {
                node.removeChild(index);
                collapse(parent, node);
                return;
            }
            if (!(child instanceof Node<?>)) {
                throw new IllegalStateException("entry is not in the tree");
            }
            parent = node;
            node = asNode(child);
        }
        if (node.entry != entry) {
            throw new IllegalStateException("entry is not in the tree");
        }
        node.entry = null;
        collapse(parent, node);
    }

    boolean isEmpty() {
        return root.childCount() == 0 && root.entry == null;
    }

    /** Replaces a node that has only one item left by that item. */
    private void collapse(Node<E> parent, Node<E> node) {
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
        return child instanceof Node<?> node ? node.path : ((Entry) child).key();
    }

    private static int depthOf(Object child) {
        return child instanceof Node<?> node ? node.depth : ((Entry) child).key().length;
    }

    @SuppressWarnings("unchecked")
    private Node<E> asNode(Object child) {
        return (Node<E>) child;
    }

    @SuppressWarnings("unchecked")
    private E asEntry(Object child) {
        return (E) child;
    }

    /** Returns the number of inner nodes. Visible for testing. */
    int nodeCount() {
        return root.countNodes();
    }

    /** An inner node. Its arrays have no spare capacity, because there are many nodes and few updates. */
    private static final class Node<E extends Entry> {

        private static final byte[] NO_LABELS = {};
        private static final Object[] NO_CHILDREN = {};

        /** Usually the key array of an entry below this node; only the first {@link #depth} bytes are significant. */
        final byte[] path;

        final int depth;

        /** The entry whose prefix is exactly this node's path. */
        @Nullable
        E entry;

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

        /** Adds a node or entry as a child, or as this node's own entry if the depths are equal. */
        @SuppressWarnings("unchecked")
        void attach(Object child, byte[] childPath, int childDepth) {
            if (childDepth > depth) {
                byte label = childPath[depth];
                insertChild(find(label), label, child);
            } else {
                entry = (E) child;
            }
        }

        /** Returns the node's only item, or null if it has several. */
        @Nullable
        Object onlyItem() {
            if (entry != null) {
                return children.length == 0 ? entry : null;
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
