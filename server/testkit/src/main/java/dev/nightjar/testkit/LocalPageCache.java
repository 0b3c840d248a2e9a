/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.fs.PageCache;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.BitSet;
import java.util.concurrent.TimeUnit;

/**
 * The simulated page cache of a {@link LocalDisk}, and the reads that miss it. Everything is cached until the first
 * {@link #evict}. Thread-safe.
 */
public final class LocalPageCache {
    /** Whether any page can be absent. */
    private volatile boolean evicted;

    @GuardedBy("this")
    private int evictions;

    @GuardedBy("this")
    private long readDelayNanos;

    @GuardedBy("this")
    private boolean frozen;

    @GuardedBy("this")
    private int waitingReads;

    @GuardedBy("this")
    private long reads;

    @GuardedBy("this")
    private long readBytes;

    LocalPageCache() {}

    /** Drops all pages of the log and the store. A page is cached again, per open file, once it is read or written. */
    public synchronized void evict() {
        evicted = true;
        evictions++;
    }

    /** Adds latency to every read of evicted pages, until {@link LocalDisk#repair}. */
    public synchronized void slowDownReads(Duration read) {
        readDelayNanos = read.toNanos();
    }

    /** Blocks every read of evicted pages until {@link #thawReads} or {@link LocalDisk#repair}. */
    public synchronized void freezeReads() {
        frozen = true;
    }

    /** Lets reads continue. Evicted pages stay evicted. */
    public synchronized void thawReads() {
        frozen = false;
        notifyAll();
    }

    /** Returns the number of threads that are waiting for a read. */
    public synchronized int waitingReads() {
        return waitingReads;
    }

    /** Returns the number of completed reads from disk. */
    public synchronized long reads() {
        return reads;
    }

    /** Returns the size of the pages that have been read from disk. */
    public synchronized long readBytes() {
        return readBytes;
    }

    synchronized void repair() {
        evicted = false;
        readDelayNanos = 0;
        thawReads();
    }

    FilePages newFile(PageCache real) {
        return new FilePages(real);
    }

    private synchronized void awaitRead() {
        long start = System.nanoTime();
        waitingReads++;
        try {
            while (frozen || System.nanoTime() - start < readDelayNanos) {
                TimeUnit.NANOSECONDS.timedWait(
                        this, frozen ? Long.MAX_VALUE : readDelayNanos - (System.nanoTime() - start));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // a page fault cannot fail, so the read completes early
        } finally {
            waitingReads--;
        }
        reads++;
    }

    /** The pages of one open file. */
    final class FilePages implements PageCache {
        private final PageCache real;
        private final BitSet cached = new BitSet();
        private int seenEvictions;

        private FilePages(PageCache real) {
            this.real = real;
        }

        @Override
        public boolean contains(MemorySegment mapping, long from, long to) {
            return isCached(from, to) && real.contains(mapping, from, to);
        }

        @Override
        public void load(MemorySegment mapping, long from, long to) {
            read(from, to);
            real.load(mapping, from, to);
        }

        /** Waits for the disk unless the range is cached. */
        void read(long from, long to) {
            if (from < to && !isCached(from, to)) {
                synchronized (LocalPageCache.this) {
                    awaitRead();
                    int before = current().cardinality();
                    add(from, to);
                    readBytes += (long) (cached.cardinality() - before) * PAGE_BYTES;
                }
            }
        }

        void add(long from, long to) {
            synchronized (LocalPageCache.this) {
                current().set((int) (from / PAGE_BYTES), (int) Math.ceilDiv(to, PAGE_BYTES));
            }
        }

        private boolean isCached(long from, long to) {
            if (!evicted) {
                return true;
            }
            synchronized (LocalPageCache.this) {
                return (long) current().nextClearBit((int) (from / PAGE_BYTES)) * PAGE_BYTES >= to;
            }
        }

        @GuardedBy("LocalPageCache.this")
        private BitSet current() {
            if (seenEvictions != evictions) {
                seenEvictions = evictions;
                cached.clear();
            }
            return cached;
        }
    }
}
