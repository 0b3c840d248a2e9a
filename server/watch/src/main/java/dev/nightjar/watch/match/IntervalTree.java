/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.match;

import dev.nightjar.mvcc.range.KeyRange;
import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * An interval tree for ranges that are neither single keys nor prefixes: a treap ordered by (key, end), in which each
 * node stores the largest end in its subtree.
 */
final class IntervalTree<M extends WatchedRange.Member<M>> {

    private @Nullable Node<M> root;
    private long randomState;

    /** @param seed for the node priorities */
    IntervalTree(long seed) {
        randomState = seed | 1;
    }

    private static final class Node<M extends WatchedRange.Member<M>> {
        final WatchedRange<M> range;
        final int priority;
        byte[] maxEnd;

        @Nullable
        Node<M> left;

        @Nullable
        Node<M> right;

        Node(WatchedRange<M> range, int priority) {
            this.range = range;
            this.priority = priority;
            maxEnd = range.intervalEnd();
        }

        Node<M> update() {
            maxEnd = range.intervalEnd();
            includeEndOf(left);
            includeEndOf(right);
            return this;
        }

        private void includeEndOf(@Nullable Node<M> child) {
            if (child != null && Arrays.compareUnsigned(child.maxEnd, maxEnd) > 0) {
                maxEnd = child.maxEnd;
            }
        }
    }

    /** Adds a range unless an equal one exists, and returns the one that is in the tree. */
    WatchedRange<M> insert(WatchedRange<M> range) {
        Node<M> node = root;
        while (node != null) {
            int order = KeyRange.compare(range, node.range);
            if (order == 0) {
                return node.range;
            }
            node = order < 0 ? node.left : node.right;
        }
        root = insert(root, new Node<>(range, nextPriority()));
        return range;
    }

    void remove(WatchedRange<M> range) {
        root = remove(root, range);
    }

    /** Visits the ranges that contain the key. */
    void match(byte[] key, Consumer<WatchedRange<M>> visitor) {
        if (root != null) {
            match(root, key, visitor);
        }
    }

    boolean isEmpty() {
        return root == null;
    }

    private static <M extends WatchedRange.Member<M>> Node<M> insert(@Nullable Node<M> node, Node<M> added) {
        if (node == null) {
            return added;
        }
        if (KeyRange.compare(added.range, node.range) < 0) {
            Node<M> left = insert(node.left, added);
            node.left = left;
            return left.priority > node.priority ? rotateRight(node, left) : node.update();
        }
        Node<M> right = insert(node.right, added);
        node.right = right;
        return right.priority > node.priority ? rotateLeft(node, right) : node.update();
    }

    private static <M extends WatchedRange.Member<M>> @Nullable Node<M> remove(
            @Nullable Node<M> node, WatchedRange<M> range) {
        if (node == null) {
            throw new IllegalStateException("range is not in the tree");
        }
        int order = KeyRange.compare(range, node.range);
        if (order == 0) {
            return merge(node.left, node.right);
        }
        if (order < 0) {
            node.left = remove(node.left, range);
        } else {
            node.right = remove(node.right, range);
        }
        return node.update();
    }

    private static <M extends WatchedRange.Member<M>> @Nullable Node<M> merge(
            @Nullable Node<M> left, @Nullable Node<M> right) {
        if (left == null) {
            return right;
        }
        if (right == null) {
            return left;
        }
        if (left.priority > right.priority) {
            left.right = merge(left.right, right);
            return left.update();
        }
        right.left = merge(left, right.left);
        return right.update();
    }

    private static <M extends WatchedRange.Member<M>> void match(
            Node<M> node, byte[] key, Consumer<WatchedRange<M>> visitor) {
        if (Arrays.compareUnsigned(node.maxEnd, key) <= 0) {
            return;
        }
        if (node.left != null) {
            match(node.left, key, visitor);
        }
        if (Arrays.compareUnsigned(node.range.key(), key) <= 0) {
            if (Arrays.compareUnsigned(key, node.range.intervalEnd()) < 0) {
                visitor.accept(node.range);
            }
            if (node.right != null) {
                match(node.right, key, visitor);
            }
        }
    }

    private static <M extends WatchedRange.Member<M>> Node<M> rotateRight(Node<M> node, Node<M> left) {
        node.left = left.right;
        node.update();
        left.right = node;
        return left.update();
    }

    private static <M extends WatchedRange.Member<M>> Node<M> rotateLeft(Node<M> node, Node<M> right) {
        node.right = right.left;
        node.update();
        right.left = node;
        return right.update();
    }

    /** An xorshift generator. */
    private int nextPriority() {
        randomState ^= randomState << 13;
        randomState ^= randomState >>> 7;
        randomState ^= randomState << 17;
        return (int) (randomState >>> 32);
    }
}
