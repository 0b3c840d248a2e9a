/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import java.util.concurrent.Executor;

/**
 * Limits the reads that an event loop has in progress on reader threads. A read that has needed the disk no longer
 * counts, so that reads of cached data can overtake it. Confined to the event loop, except for {@link Permit#run}.
 */
public final class ReadLimiter {
    /** The most reads that are exempt from the limit. Each holds the memory for its result, typically up to 1 MiB. */
    static final int MAX_COLD_READS = 8;

    private final int maxReads;
    private final Executor eventLoop;
    private final Runnable onCapacity;
    private int reads;
    private int coldReads;

    /** @param onCapacity runs on the event loop when a read starts to wait for the disk */
    public ReadLimiter(int maxReads, Executor eventLoop, Runnable onCapacity) {
        this.maxReads = maxReads;
        this.eventLoop = eventLoop;
        this.onCapacity = onCapacity;
    }

    public boolean hasCapacity() {
        return reads - Math.min(coldReads, MAX_COLD_READS) < maxReads;
    }

    /** Counts a new read. The caller has checked {@link #hasCapacity}. */
    public Permit acquire() {
        reads++;
        return new Permit();
    }

    /** The permission for one read. */
    public final class Permit {
        private boolean cold;

        private Permit() {}

        /** Runs the read on the current thread, which afterwards queues {@link #release} on the event loop. */
        public void run(Runnable read) {
            DiskReads.observe(read, () -> {
                if (!cold) {
                    cold = true;
                    eventLoop.execute(() -> {
                        coldReads++;
                        onCapacity.run();
                    });
                }
            });
        }

        public void release() {
            reads--;
            coldReads -= cold ? 1 : 0;
        }
    }
}
