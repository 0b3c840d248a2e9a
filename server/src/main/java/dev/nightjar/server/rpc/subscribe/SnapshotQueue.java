/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.subscribe;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.BooleanSupplier;

/**
 * Limits the snapshot chunks that the subscriptions of one event loop read at a time. The others wait in FIFO order, so
 * that a burst of subscribers neither fills the reader threads' queue nor allocates a chunk each. A subscription has at
 * most one entry. Confined to the event loop.
 */
final class SnapshotQueue {
    /** One chunk is read while the previous one is sent. */
    private static final int MAX_READS = 2;

    private final Queue<BooleanSupplier> waiting = new ArrayDeque<>();
    private int reads;

    /** Runs {@code start} now or later. If it returns true, it has started a read and must call {@link #release}. */
    void submit(BooleanSupplier start) {
        waiting.add(start);
        startReads();
    }

    void release() {
        reads--;
        startReads();
    }

    private void startReads() {
        while (reads < MAX_READS && !waiting.isEmpty()) {
            if (waiting.remove().getAsBoolean()) {
                reads++;
            }
        }
    }
}
