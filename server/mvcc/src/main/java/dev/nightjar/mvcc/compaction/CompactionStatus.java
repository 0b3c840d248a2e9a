/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.compaction;

import dev.nightjar.mvcc.hash.KvHash;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The progress and the results of a {@link Compaction}. Thread-safe. */
public interface CompactionStatus {
    /** Returns the revision up to which the index has been compacted. */
    long indexCompactedRevision();

    /** Returns the number of changes dropped since startup. */
    long droppedRecords();

    /** Returns the size of the changes dropped since startup. */
    long droppedBytes();

    /** Returns the heap that a running compaction holds. */
    long heapBytes();

    /** Returns the hash of a recent compaction, or null if there is none. */
    @Nullable
    KvHash hash(long revision);

    /** Returns the hashes of recent compactions, newest first. */
    List<KvHash> hashes();
}
