/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import java.lang.foreign.MemorySegment;

/**
 * The part of one mapped file that is in memory. Readers consult it before they touch the mapping, because a page fault
 * blocks without warning and reads a whole readahead window. Thread-safe.
 */
public interface PageCache {
    /** The unit in which residency is tracked. The system's pages may be larger. */
    int PAGE_BYTES = 4096;

    /** For a file that is held in memory, or whose residency cannot be determined. */
    PageCache RESIDENT = new PageCache() {
        @Override
        public boolean contains(MemorySegment mapping, long from, long to) {
            return true;
        }

        @Override
        public void load(MemorySegment mapping, long from, long to) {}
    };

    /** Returns whether the non-empty range {@code [from, to)} of a mapping of the file can be read without the disk. */
    boolean contains(MemorySegment mapping, long from, long to);

    /** Reads the pages of {@code [from, to)} from disk without readahead, and waits for them. */
    void load(MemorySegment mapping, long from, long to);

    /** Starts to read the pages of {@code [from, to)} without waiting for them, where the system allows that. */
    default void prefetch(MemorySegment mapping, long from, long to) {}

    /** Expires old results of {@link #contains}. Call before each group of reads, so that they need not read the clock. */
    static void refresh() {
        SystemPageCache.updateEpoch();
    }
}
