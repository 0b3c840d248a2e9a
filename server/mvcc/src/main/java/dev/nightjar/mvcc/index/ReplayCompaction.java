/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.index;

import java.util.function.LongConsumer;

/**
 * Compacts an index while it is built from a history, so that compacted changes do not fill the memory. The index grows
 * at most an eighth beyond the size that it had on the server. Not thread-safe.
 */
public final class ReplayCompaction {

    private static final long MIN_LIMIT_BYTES = 1 << 20;

    private final KeyIndex index;
    private final LongConsumer onDropped;

    /** The size of the index at which it is compacted next. */
    private long limitBytes = MIN_LIMIT_BYTES;

    /** @param onDropped receives the address of each dropped change */
    public ReplayCompaction(KeyIndex index, LongConsumer onDropped) {
        this.index = index;
        this.onDropped = onDropped;
    }

    /** Must be called before each change is added. */
    public void beforeChange(long revision, long compactedRevision) {
        if (index.offHeapBytes() > limitBytes && compactedRevision > 0) {
            IndexCompaction.compactAll(index, Math.min(revision - 1, compactedRevision), onDropped);
            limitBytes = MIN_LIMIT_BYTES + index.offHeapBytes() / 8 * 9;
        }
    }
}
