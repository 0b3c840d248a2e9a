/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.subscribe;

import dev.nightjar.common.fs.ReadLimiter;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.function.Predicate;

/**
 * Limits the snapshot chunks that the subscriptions of one event loop read at a time. The others wait in FIFO order, so
 * that a burst of subscribers neither fills the reader threads' queue nor allocates a chunk each. A subscription has at
 * most one entry. Confined to the event loop.
 */
final class SnapshotQueue {
    /** One chunk is read while the previous one is sent. */
    private static final int MAX_READS = 2;

    private final Queue<Predicate<ReadLimiter.Permit>> waiting = new ArrayDeque<>();
    private final ReadLimiter reads;

    SnapshotQueue(Executor eventLoop) {
        reads = new ReadLimiter(MAX_READS, eventLoop, this::startReads);
    }

    /** Runs {@code start} now or later. If it returns true, it has started a read and must call {@link #release}. */
    void submit(Predicate<ReadLimiter.Permit> start) {
        waiting.add(start);
        startReads();
    }

    void release(ReadLimiter.Permit permit) {
        permit.release();
        startReads();
    }

    private void startReads() {
        while (reads.hasCapacity() && !waiting.isEmpty()) {
            ReadLimiter.Permit permit = reads.acquire();
            if (!waiting.remove().test(permit)) {
                permit.release();
            }
        }
    }
}
