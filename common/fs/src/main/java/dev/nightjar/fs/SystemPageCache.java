/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * The operating system's page cache, queried with {@code mincore}.
 *
 * <p>That system call costs several times as much as reading a record. It is therefore made for a block of 32 pages
 * first, and a positive result is reused until the end of the current epoch. A page that is evicted within the epoch
 * causes an ordinary page fault. Races lose only results, which are then queried again.
 */
final class SystemPageCache implements PageCache {
    private static final String OS = System.getProperty("os.name", "");

    /** An epoch lasts 2^28 ns, about a quarter of a second. */
    private static final int EPOCH_SHIFT = 28;

    private static final int PAGE_SHIFT = Integer.numberOfTrailingZeros(PAGE_BYTES);
    private static final int BLOCK_PAGES = Integer.SIZE;
    private static final long BLOCK_BYTES = (long) BLOCK_PAGES * PAGE_BYTES;
    private static final long ALL_PAGES = (1L << BLOCK_PAGES) - 1;

    private static final int MADV_WILLNEED = 3;
    private static final int MADV_POPULATE_READ = 22;

    /** Linux's default readahead. It silently truncates {@code MADV_WILLNEED} to that or the device's request size. */
    private static final int MAX_ADVICE_BYTES = 128 << 10;

    private static volatile int epoch;

    /** For each block, an epoch in the upper half, and a bit for each page found resident in it in the lower half. */
    private volatile AtomicLongArray blocks = new AtomicLongArray(0);

    private SystemPageCache() {}

    static PageCache create() {
        // On Windows, the JDK reports every page as absent.
        return RealFileSystem.WINDOWS ? RESIDENT : new SystemPageCache();
    }

    static void updateEpoch() {
        int now = (int) (System.nanoTime() >> EPOCH_SHIFT);
        if (epoch != now) {
            epoch = now;
        }
    }

    @Override
    public boolean contains(MemorySegment mapping, long from, long to) {
        long first = from >>> PAGE_SHIFT;
        long last = (to - 1) >>> PAGE_SHIFT;
        return (last - first <= 1 && isKnown(first) && (first == last || isKnown(last))) || query(mapping, first, last);
    }

    private boolean isKnown(long page) {
        AtomicLongArray known = blocks;
        int block = (int) (page / BLOCK_PAGES);
        long state = block < known.length() ? known.getPlain(block) : 0;
        return isCurrent(state) && (state & bit(page)) != 0;
    }

    private boolean query(MemorySegment mapping, long firstPage, long lastPage) {
        for (long page = firstPage; page <= lastPage; page++) {
            if (!isKnown(page) && !query(mapping, page)) {
                return false;
            }
        }
        return true;
    }

    private boolean query(MemorySegment mapping, long page) {
        int block = (int) (page / BLOCK_PAGES);
        AtomicLongArray known = blocks;
        if (block >= known.length()) {
            known = new AtomicLongArray((int) Math.ceilDiv(mapping.byteSize(), BLOCK_BYTES));
            blocks = known;
        }
        long state = known.getOpaque(block);
        if (!isCurrent(state)) {
            state = ((long) epoch << BLOCK_PAGES)
                    | (isLoaded(mapping, block * BLOCK_BYTES, BLOCK_BYTES) ? ALL_PAGES : 0);
        }
        boolean resident = (state & bit(page)) != 0 || isLoaded(mapping, page * PAGE_BYTES, PAGE_BYTES);
        known.setOpaque(block, resident ? state | bit(page) : state);
        return resident;
    }

    private static boolean isCurrent(long state) {
        return (int) (state >> BLOCK_PAGES) == epoch;
    }

    private static long bit(long page) {
        return 1L << (page % BLOCK_PAGES);
    }

    private static boolean isLoaded(MemorySegment mapping, long from, long bytes) {
        return mapping.asSlice(from, Math.min(bytes, mapping.byteSize() - from)).isLoaded();
    }

    @Override
    public void load(MemorySegment mapping, long from, long to) {
        // The first call requests exactly these pages, so the second waits for them without starting readahead.
        if (!advise(mapping, from, to, MADV_WILLNEED) || !advise(mapping, from, to, MADV_POPULATE_READ)) {
            mapping.asSlice(from, to - from).load();
        }
    }

    @Override
    public void prefetch(MemorySegment mapping, long from, long to) {
        for (long start = from - from % PAGE_BYTES; start < to; start += MAX_ADVICE_BYTES) {
            var _ = advise(mapping, start, Math.min(to, start + MAX_ADVICE_BYTES), MADV_WILLNEED);
        }
    }

    private boolean advise(MemorySegment mapping, long from, long to, int advice) {
        // Without native access, linking a function would print a warning.
        return OS.equals("Linux")
                && getClass().getModule().isNativeAccessEnabled()
                && Madvise.call(mapping, from, to, advice);
    }

    /**
     * Loads pages in native code. {@link MemorySegment#load} reads the same pages, but waits for them in Java code, where
     * it delays a safepoint, and with it all other threads. Linked by the first read from disk.
     */
    @SuppressWarnings("restricted")
    private static final class Madvise {
        private static final MethodHandle MADVISE =
                link("madvise", FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT));
        private static final MethodHandle GETPAGESIZE = link("getpagesize", FunctionDescriptor.of(JAVA_INT));

        private static MethodHandle link(String name, FunctionDescriptor signature) {
            Linker linker = Linker.nativeLinker();
            return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), signature);
        }

        /** Returns false after an I/O error, and for {@code MADV_POPULATE_READ} before Linux 5.14. */
        static boolean call(MemorySegment mapping, long from, long to, int advice) {
            try {
                long start = from - from % (int) GETPAGESIZE.invokeExact();
                MemorySegment pages = mapping.asSlice(start, to - start);
                return (int) MADVISE.invokeExact(pages, pages.byteSize(), advice) == 0;
            } catch (RuntimeException | Error e) {
                throw e;
            } catch (Throwable e) {
                throw new IllegalStateException("a native function threw a checked exception", e);
            }
        }
    }
}
