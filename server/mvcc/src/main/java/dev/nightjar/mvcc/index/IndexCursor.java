/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import dev.nightjar.mvcc.index.InnerNode.TreePath;

/**
 * A position among the index entries, including those of deleted keys. Unlike an {@link IndexScan}, it can skip ahead.
 * It is valid only for one acquisition of the index's lock. Not thread-safe.
 */
public final class IndexCursor {
    private final KeyIndex index;
    private final TreePath path = new TreePath();
    private int page;
    private int slot;

    /** Creates a cursor that has no position until {@link #seek}. */
    public IndexCursor(KeyIndex index) {
        this.index = index;
    }

    /** Moves to the first entry at or after a key, and returns false if there is none. */
    public boolean seek(byte[] key) {
        page = path.descend(index.root(), key);
        slot = index.pages().lowerBound(page, key);
        return skipFinishedPages();
    }

    /** Moves to the next entry, and returns false if there is none. */
    public boolean advance() {
        slot++;
        return skipFinishedPages();
    }

    /** Returns the entry's key, which must not be modified. */
    public byte[] key() {
        return index.pages().key(page, slot);
    }

    /** Returns whether the entry's key exists at a revision. */
    public boolean existsAt(long revision) {
        long word = index.wordAt(page, slot, revision);
        return word != 0 && !ChangeWord.isTombstone(word);
    }

    private boolean skipFinishedPages() {
        while (slot >= index.pages().count(page)) {
            if (!path.advance()) {
                return false;
            }
            page = path.page();
            slot = 0;
        }
        return true;
    }
}
