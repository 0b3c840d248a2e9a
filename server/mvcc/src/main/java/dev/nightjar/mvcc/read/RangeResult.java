/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import java.util.List;

/**
 * The result of a {@link RangeQuery}.
 *
 * @param revision the revision that was read
 * @param count number of keys in the range at that revision, before filters and limit
 * @param more whether the limit truncated the result
 * @param kvs the key-values in the requested order
 */
public record RangeResult(long revision, long count, boolean more, List<KvView> kvs) {
    /** Returns a copy that stays valid after the read has ended. */
    public RangeResult copyToHeap() {
        return new RangeResult(
                revision, count, more, kvs.stream().map(KvView::copyToHeap).toList());
    }
}
