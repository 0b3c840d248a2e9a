/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

/**
 * What an open read keeps from being reclaimed.
 *
 * @param historyBytes about the size of the compacted history that stays in the store and its index; positive exactly
 *     if the read delays a compaction
 * @param deletedBytes the size of the deleted files that stay on disk
 * @param indexBytes the memory of an index that a snapshot has replaced
 */
public record Retention(long historyBytes, long deletedBytes, long indexBytes) {
    public static final Retention NONE = new Retention(0, 0);

    public Retention(long historyBytes, long deletedBytes) {
        this(historyBytes, deletedBytes, 0);
    }

    /** Combines two parts of one read, which mostly retain the same data. */
    public Retention max(Retention other) {
        return new Retention(
                Math.max(historyBytes, other.historyBytes),
                Math.max(deletedBytes, other.deletedBytes),
                Math.max(indexBytes, other.indexBytes));
    }
}
