/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import com.sun.management.UnixOperatingSystemMXBean;
import java.lang.management.ManagementFactory;

/**
 * The memory and the file descriptors of a server. It sets aside what the cluster needs to stay alive; clients and the
 * replicated state share the rest in one pool. The sizes affect
 * what a member admits and caches, but never the result of a committed command.
 *
 * @param offHeapBytes the limit on network buffers, native TLS and the key index together; {@link Long#MAX_VALUE} if only
 *     the JVM's limit on direct memory applies
 */
public record ResourceBudget(long heapBytes, long offHeapBytes) {
    /** Leaves about 15 MiB for clients. */
    static final long MIN_HEAP_BYTES = 40L << 20;

    /** Sets {@link #offHeapBytes}. The start script derives it from the memory limit. */
    private static final String OFF_HEAP_PROPERTY = "nightjar.maxOffHeapBytes";

    /** Any budget allows this many event loops. */
    private static final int BASE_EVENT_LOOPS = 8;

    /** Each event loop keeps buffers of its own, which a container with many processors and little memory cannot afford. */
    private static final long HEAP_BYTES_PER_EVENT_LOOP = 64 << 20;

    /**
     * Returns the budget of a server in this JVM.
     *
     * @param requestedBytes the heap that it may use, and as much again off the heap; 0 for all that the JVM has
     * @throws IllegalArgumentException if that is too little, or more than the JVM has
     */
    public static ResourceBudget of(long requestedBytes) {
        long jvmBytes = maxHeapBytes();
        long heapBytes = requestedBytes == 0 ? jvmBytes : requestedBytes;
        if (jvmBytes < MIN_HEAP_BYTES) {
            throw new IllegalArgumentException("the maximum heap size is " + jvmBytes
                    + " bytes, and the server needs at least " + MIN_HEAP_BYTES + "; raise -Xmx");
        }
        if (heapBytes < MIN_HEAP_BYTES || heapBytes > jvmBytes) {
            throw new IllegalArgumentException("--memory-budget-bytes must be from " + MIN_HEAP_BYTES
                    + " to the maximum heap size of " + jvmBytes + " (set to " + requestedBytes + ")");
        }
        long offHeapBytes = requestedBytes == 0 ? Long.MAX_VALUE : requestedBytes;
        return new ResourceBudget(heapBytes, Math.min(offHeapBytes, Long.getLong(OFF_HEAP_PROPERTY, Long.MAX_VALUE)));
    }

    /** The limits on inbound connections: for the client, HTTP and metrics ports together, and for the peer port. */
    public record Connections(int clients, int peers) {
        /** For files that are opened later, also by the JVM. */
        private static final int MIN_FILES = 64;

        private static final int MAX_FILES = 512;

        /** A peer needs six connections in each direction. The range covers 6 to 62 peers, of which 50 may be replicas. */
        private static final int MIN_PEERS = 40;

        private static final int MAX_PEERS = 400;

        /** Keeps a server reachable whose limit is too low for all of the above. */
        private static final int MIN_CLIENTS = 16;

        /** Divides the descriptors that are free now. Some are kept for files, and for peer traffic in both directions. */
        public static Connections ofFreeDescriptors() {
            int free = descriptorLimit();
            if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean os) {
                free -= Math.toIntExact(os.getOpenFileDescriptorCount());
            }
            return of(free);
        }

        /** Divides a given number of free descriptors. */
        public static Connections of(int free) {
            int peers = Math.clamp(free / 32, MIN_PEERS, MAX_PEERS);
            int clients = free - Math.clamp(free / 8, MIN_FILES, MAX_FILES) - 2 * peers;
            return new Connections(Math.max(MIN_CLIENTS, clients), peers);
        }
    }

    /** Returns the maximum heap size of the JVM. */
    public static long maxHeapBytes() {
        return Runtime.getRuntime().maxMemory();
    }

    /** Returns the file descriptor limit of the process, or the common default of 1024 if it is unknown. */
    public static int descriptorLimit() {
        return ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean os
                ? Math.clamp(os.getMaxFileDescriptorCount(), 1, Integer.MAX_VALUE)
                : 1024;
    }

    /** Returns whether the key index counts against the off-heap memory; otherwise it has no limit. */
    public boolean limitsIndex() {
        return offHeapBytes != Long.MAX_VALUE;
    }

    /** Returns the limit on the log entries that are in flight, and separately on those that are not applied yet. */
    public long backlogBytes() {
        return Math.min(heapBytes / 40, 256 << 20);
    }

    /** Returns the size of the requests in progress at which a peer stream stops reading. */
    public long peerStreamBytes() {
        return Math.min((1 << 20) + heapBytes / 80, 128 << 20);
    }

    /** Returns the limit on the incomplete messages of peers. A member must take what a larger one has admitted. */
    public long peerMessageBytes() {
        return heapBytes / 4;
    }

    /** Returns the limit on recent changes, and separately on those of one batch. */
    public long historyBytes() {
        return Math.min(heapBytes / 50, 32 << 20);
    }

    /** Returns the default number of client event loops. Half of the processors are left to replication, reads and GC. */
    int eventLoops(int processors) {
        int affordable =
                Math.clamp(heapBytes / HEAP_BYTES_PER_EVENT_LOOP, BASE_EVENT_LOOPS, ServerConfig.MAX_EVENT_LOOPS);
        return Math.clamp(processors / 2, 1, affordable);
    }

    /** Returns the size of the parts in which a backup is uploaded. */
    public int backupPartBytes() {
        return (int) Math.min(heapBytes / 128, 8 << 20);
    }

    /** Returns the largest in-process response. Its caller holds it three times: serialized, parsed and converted. */
    public long inProcessResponseBytes() {
        return heapBytes / 6;
    }

    /** Returns the size above which a store frame is backed by a file instead of native memory. */
    public long nativeFrameBytes() {
        return Math.min(heapBytes, offHeapBytes) / 8;
    }
}
