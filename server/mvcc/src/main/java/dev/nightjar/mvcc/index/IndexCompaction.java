/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import dev.nightjar.mvcc.index.InnerNode.TreePath;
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
 * <p>A key's changes are dropped oldest first, so the index is consistent after each step. The last steps defragment it;
 * the caller then {@linkplain KeyIndex#freeMemory frees the memory}.
 */
public final class IndexCompaction {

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
    private final IndexDefragmenter defragmenter;
    private boolean done;

    public IndexCompaction(KeyIndex index, long revision) {
        this.index = index;
        this.pages = index.pages();
        this.history = index.history();
        this.revision = revision;
        this.defragmenter = index.newDefragmenter();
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
        index.freeMemory(Integer.MAX_VALUE);
    }

    public long revision() {
        return revision;
    }

    public boolean isDone() {
        return done;
    }

    /** Returns the addresses of the records that the last step dropped. */
    public long[] dropped() {
        return Arrays.copyOf(dropped, droppedCount);
    }

    public void step() {
        droppedCount = 0;
        if (next != null) {
            compactPage(next);
        }
        if (next == null && !done) {
            done = !defragmenter.step(index.root(), MAX_DROPPED_PER_STEP);
        }
    }

    /** Compacts one page. If the step's limit is reached first, a later step continues at the unfinished key. */
    private void compactPage(byte[] from) {
        int page = path.descend(index.root(), from);
        for (int slot = pages.lowerBound(page, from); slot < pages.count(page); ) {
            if (!trimHistory(page, slot)) {
                next = pages.key(page, slot);
                return;
            }
            if (isObsoleteTombstone(pages.word(page, slot))) {
                drop(pages.address(page, slot));
                int longKey = pages.longKey(page, slot);
                if (longKey >= 0) {
                    pages.longKeys().remove(longKey);
                }
                pages.remove(page, slot);
            } else {
                slot++;
            }
        }
        next = path.upperBound();
        shrink(page);
    }

    /** Drops the superseded changes of one key. Returns false if the step's limit is reached first. */
    private boolean trimHistory(int page, int slot) {
        long visible = index.wordAt(page, slot, revision);
        long firstKept = ChangeWord.revision(visible) + (isObsoleteTombstone(visible) ? 1 : 0);
        while (droppedCount + KeyHistory.MAX_CHUNK_CHANGES <= MAX_DROPPED_PER_STEP) {
            int list = pages.history(page, slot);
            if (history.floor(list, firstKept - 1) == null) {
                return true;
            }
            pages.setHistory(page, slot, history.dropOldest(list, firstKept, this::drop));
        }
        return false;
    }

    /** Returns whether a key's newest change at or below the revision is a tombstone that no watch can request. */
    private boolean isObsoleteTombstone(long word) {
        return ChangeWord.isTombstone(word) && ChangeWord.revision(word) < revision;
    }

    private void drop(long address) {
        dropped[droppedCount++] = address;
    }

    // ---- rebalancing

    /** Removes the page if it is empty or merges it into its left sibling, which is already compacted; likewise its ancestors. */
    private void shrink(int page) {
        int depth = path.depth();
        InnerNode node = path.node(depth);
        int child = path.child(depth);
        if (pages.count(page) == 0) {
            if (node.size > 1 || depth > 0) {
                node.remove(child);
                pages.free(page);
            }
        } else if (child > 0 && index.editor().merge(node.pages[child - 1], page)) {
            node.counts[child - 1] += node.counts[child];
            node.remove(child);
            pages.free(page);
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
        } else if (child > 0 && parent.nodes[child - 1].size + node.size <= InnerNode.MERGE_THRESHOLD) {
            parent.nodes[child - 1].append(parent.separatorAfter(child - 1), node);
            parent.counts[child - 1] += parent.counts[child];
            parent.remove(child);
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
