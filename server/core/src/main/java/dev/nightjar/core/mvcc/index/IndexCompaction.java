/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.index;

import dev.nightjar.core.mvcc.index.InnerNode.TreePath;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Removes superseded changes from the index, one page or {@link #MAX_DROPPED_PER_STEP} changes per step. Not
 * thread-safe; each step requires the index's write lock.
 *
 * <p>Each key keeps its newest change at or below the compaction revision, unless that is a tombstone below the
 * revision, and all later changes.
 *
 * <p>A key can have millions of changes. A long history list is therefore detached from its key in one step, and the
 * addresses of its dropped changes are reported in the following steps.
 */
public final class IndexCompaction {

    /** A page that uses fewer bytes is merged with its right sibling if both fit in one page. */
    private static final int MERGE_THRESHOLD_BYTES = LeafPages.PAGE_BYTES / 3;

    /** Bounds the time that one step holds the write lock to some tens of microseconds. */
    public static final int MAX_DROPPED_PER_STEP = 1024;

    private static final byte[] FIRST_KEY = {};

    private final KeyIndex index;
    private final LeafPages pages;
    private final KeyHistory history;
    private final long revision;
    private final TreePath path = new TreePath();
    private final long[] dropped = new long[MAX_DROPPED_PER_STEP];
    private int droppedCount;
    private byte @Nullable [] next = FIRST_KEY;

    /** The detached history list (0 if none), how many of its changes are to be dropped, and how many have been. */
    private int detached;

    private int detachedCount;
    private int detachedDropped;

    public IndexCompaction(KeyIndex index, long revision) {
        this.index = index;
        this.pages = index.pages();
        this.history = index.history();
        this.revision = revision;
    }

    /** Compacts an index that no other thread uses, passing the address of each dropped record to {@code onDropped}. */
    public static void compactAll(KeyIndex index, long revision, LongConsumer onDropped) {
        IndexCompaction compaction = new IndexCompaction(index, revision);
        while (!compaction.isDone()) {
            compaction.step();
            for (long address : compaction.dropped()) {
                onDropped.accept(address);
            }
        }
    }

    public long revision() {
        return revision;
    }

    public boolean isDone() {
        return next == null && !hasDetachedList();
    }

    /** Returns whether changes have been removed from the index whose addresses have not been reported yet. */
    public boolean hasDetachedList() {
        return detached != 0;
    }

    /** Returns the addresses of the records that the last step dropped. */
    public long[] dropped() {
        long[] addresses = Arrays.copyOf(dropped, droppedCount);
        Arrays.sort(addresses); // the caller reads the records, and readahead works only forwards
        return addresses;
    }

    public void step() {
        droppedCount = 0;
        if (hasDetachedList()) {
            dropDetached();
        } else if (next != null) {
            compactPage(next);
        }
    }

    /** Compacts one page. If the step's limit is reached first, a later step revisits the page. */
    private void compactPage(byte[] from) {
        int page = path.descend(index.root(), from);
        for (int slot = pages.count(page) - 1; slot >= 0; slot--) {
            if (hasDetachedList() || droppedCount == MAX_DROPPED_PER_STEP) {
                return;
            }
            if (trim(page, slot)) {
                int longKey = pages.longKey(page, slot);
                if (longKey >= 0) {
                    pages.longKeys().remove(longKey);
                }
                pages.remove(page, slot);
            }
        }
        next = path.upperBound();
        shrink(page);
    }

    /** Drops the superseded changes of one key and returns whether its entry is to be removed. */
    private boolean trim(int page, int slot) {
        long word = pages.word(page, slot);
        int list = pages.history(page, slot);
        if (ChangeWord.revision(word) <= revision) {
            if (list != 0) {
                dropFirst(page, slot, history.count(list));
            }
            if (isObsoleteTombstone(word)) {
                drop(pages.address(page, slot));
                return true;
            }
        } else if (list != 0) {
            int newest = history.floor(list, revision);
            if (newest >= 0) {
                dropFirst(page, slot, isObsoleteTombstone(history.word(list, newest)) ? newest + 1 : newest);
            }
        }
        return false;
    }

    /** Returns whether a key's newest change at or below the revision is a tombstone that no watch can request. */
    private boolean isObsoleteTombstone(long word) {
        return ChangeWord.isTombstone(word) && ChangeWord.revision(word) < revision;
    }

    private void dropFirst(int page, int slot, int count) {
        if (count == 0) {
            return;
        }
        int list = pages.history(page, slot);
        if (droppedCount + count < MAX_DROPPED_PER_STEP) { // leave one element for a tombstone
            for (int i = 0; i < count; i++) {
                drop(history.address(list, i));
            }
            pages.setHistory(page, slot, history.dropFirst(list, count));
        } else {
            pages.setHistory(page, slot, history.copyWithoutFirst(list, count));
            detached = list;
            detachedCount = count;
            detachedDropped = 0;
        }
    }

    private void dropDetached() {
        int end = Math.min(detachedCount, detachedDropped + MAX_DROPPED_PER_STEP);
        while (detachedDropped < end) {
            drop(history.address(detached, detachedDropped++));
        }
        if (end == detachedCount) {
            history.release(detached);
            detached = 0;
        }
    }

    private void drop(long address) {
        dropped[droppedCount++] = address;
    }

    // ---- rebalancing

    /** Removes the page if it is empty or merges it if it is small, then does the same for its ancestors. */
    private void shrink(int page) {
        int depth = path.depth();
        InnerNode node = path.node(depth);
        int child = path.child(depth);
        if (pages.count(page) == 0) {
            if (node.size > 1 || depth > 0) {
                node.remove(child);
                pages.free(page);
            }
        } else if (pages.usedBytes(page) < MERGE_THRESHOLD_BYTES && child < node.size - 1) {
            int right = node.pages[child + 1];
            if (index.editor().merge(page, right)) {
                node.counts[child] += node.counts[child + 1];
                node.remove(child + 1);
                pages.free(right);
            }
        }
        for (int level = depth - 1; level >= 0; level--) {
            shrinkChild(path.node(level), path.child(level));
        }
        collapseRoot();
    }

    private static void shrinkChild(InnerNode parent, int child) {
        InnerNode node = parent.nodes[child];
        if (node.size == 0) {
            parent.remove(child);
        } else if (node.size < InnerNode.MERGE_THRESHOLD && child < parent.size - 1) {
            InnerNode right = parent.nodes[child + 1];
            if (node.size + right.size <= InnerNode.MAX_CHILDREN - InnerNode.MERGE_THRESHOLD) {
                node.append(parent.separatorAfter(child), right);
                parent.counts[child] += parent.counts[child + 1];
                parent.remove(child + 1);
            }
        }
    }

    private void collapseRoot() {
        InnerNode root = index.root();
        while (!root.hasLeafChildren && root.size == 1) {
            root = root.nodes[0];
        }
        if (root.size == 0) {
            root = new InnerNode(true);
            root.pages[0] = pages.allocate();
            root.size = 1;
        }
        index.setRoot(root);
    }
}
