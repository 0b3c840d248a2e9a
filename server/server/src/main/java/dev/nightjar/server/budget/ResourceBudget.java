/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.budget;

import com.sun.management.UnixOperatingSystemMXBean;
import dev.nightjar.wire.RequestBudget;
import dev.nightjar.wire.ResponsePool;
import dev.nightjar.wire.server.ConnectionLimit;
import io.netty.util.internal.PlatformDependent;
import java.lang.management.ManagementFactory;

/**
 * Divides the memory and the file descriptors of a server among their uses. No other class asks the JVM for its limits.
 * The sizes affect what a member admits and caches, but never the result of a committed command.
 *
 * @param heapBytes the total of all {@linkplain Share shares}
 * @param maxDirectBytes lowers the direct memory that the JVM allows
 * @param indexBytes the off-heap memory for the key index
 */
public record ResourceBudget(long heapBytes, long maxDirectBytes, long indexBytes) {
    /** Leaves about 10 MiB to divide after the fixed parts of the shares. */
    static final long MIN_HEAP_BYTES = 40L << 20;

    /** Limits the key index, in bytes. The start script derives it from the memory limit. */
    private static final String MAX_INDEX_BYTES_PROPERTY = "nightjar.maxIndexBytes";

    private static final long MIN_RESPONSE_POOL_BYTES = 4 << 20;

    private static final int UNCAPPED = Integer.MAX_VALUE;

    /** A JSON request can be twice the size of its message, and is then converted into that message. */
    private static final int REQUEST_COPIES = 3;

    /** The HTTP endpoints of the peer port have small requests and responses. */
    private static final int PEER_HTTP_BYTES = 256 << 10;

    /** A use of the heap. It gets a fixed part and a percentage of what all fixed parts leave, up to a useful size. */
    public enum Share {
        /** The objects of an idle server, and transient ones. */
        BASE(12, 1, UNCAPPED),
        /** Authenticated connections and their open calls. */
        CALLS(0, 20, UNCAPPED),
        UNAUTHENTICATED_CALLS(1, 4, 512),
        /** Requests until they are processed, including pending writes. The fixed part fits the default maximum. */
        REQUESTS(6, 10, 768),
        UNAUTHENTICATED_REQUESTS(6, 2, 192),
        /** Reads that wait for a quorum, whose calls may have been cancelled. */
        WAITING_READS(0, 1, UNCAPPED),
        /** The same for logins and calls that are not authorized yet. The cap also bounds their retries. */
        WAITING_LOGINS(0, 2, 64),
        /** Responses that are being built. A gRPC message is smaller than 2 GiB. */
        RESPONSES(0, 10, 2047),
        WATCHERS(0, 20, UNCAPPED),
        /** Recent changes, and those of the batch that is being applied. */
        WATCH_HISTORY(0, 4, 64),
        /** Leases, leased keys and long keys. */
        STATE(0, 15, UNCAPPED),
        /** Log entries that are in flight or not applied yet. */
        REPLICATION(0, 6, 512),
        PEER_CALLS(3, 2, 128),
        PEER_REQUESTS(2, 3, 256);

        private final long fixedBytes;
        private final int percent;
        private final long maxBytes;

        Share(long fixedMib, int percent, long maxMib) {
            this.fixedBytes = fixedMib << 20;
            this.percent = percent;
            this.maxBytes = maxMib << 20;
        }
    }

    /**
     * Returns the budget of a server in this JVM.
     *
     * @param requestedBytes the heap that it may use, which also limits direct memory and the index to half as much
     *     each; 0 for all that the JVM has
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
        long offHeapBytes = requestedBytes == 0 ? Long.MAX_VALUE : requestedBytes / 2;
        return new ResourceBudget(
                heapBytes,
                offHeapBytes,
                Math.min(offHeapBytes, Long.getLong(MAX_INDEX_BYTES_PROPERTY, Long.MAX_VALUE)));
    }

    /** The limits on inbound connections: for the client, HTTP and metrics ports together, and for the peer port. */
    public record Connections(int clients, int peers) {
        /** For files that are opened later, also by the JVM. */
        private static final int MIN_FILES = 64;

        /** A peer needs six connections in each direction. The range covers 6 to 170 peers. */
        private static final int MIN_PEERS = 40;

        private static final int MAX_PEERS = 1024;

        /** Keeps a server reachable whose limit is too low for all of the above. */
        private static final int MIN_CLIENTS = 16;

        /** Divides the descriptors that are free now: an eighth each for files, inbound and outbound peer traffic. */
        public static Connections ofFreeDescriptors() {
            int free = descriptorLimit();
            if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean os) {
                free -= Math.toIntExact(os.getOpenFileDescriptorCount());
            }
            int peers = Math.clamp(free / 8, MIN_PEERS, MAX_PEERS);
            int clients = free - Math.max(MIN_FILES, free / 8) - 2 * peers - 2 * ConnectionLimit.OVERDRAFT;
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

    /** Returns the direct memory for network buffers. Initializes Netty, so logging must be set up first. */
    private long directBytes() {
        return Math.min(maxDirectBytes, PlatformDependent.maxDirectMemory());
    }

    public long bytes(Share share) {
        long remainingBytes = heapBytes;
        for (Share other : Share.values()) {
            remainingBytes -= other.fixedBytes;
        }
        return Math.min(share.maxBytes, share.fixedBytes + remainingBytes / 100 * share.percent);
    }

    /** Returns a new budget for the client, HTTP and metrics ports together. */
    public RequestBudget newClientRequestBudget(int maxMessageBytes) {
        long oneRequestBytes = (long) REQUEST_COPIES * maxMessageBytes;
        return new RequestBudget(
                new RequestBudget.Limits(bytes(Share.CALLS), bytes(Share.REQUESTS), oneRequestBytes),
                new RequestBudget.Limits(
                        bytes(Share.UNAUTHENTICATED_CALLS), bytes(Share.UNAUTHENTICATED_REQUESTS), oneRequestBytes),
                System::nanoTime);
    }

    /**
     * Returns a new budget for the peer port. A member must take the entries that a larger one has admitted, so their
     * messages may exceed the share, up to the size whose copies would fill the heap.
     */
    public RequestBudget newPeerRequestBudget(int maxMessageBytes) {
        long callBytes = bytes(Share.PEER_CALLS);
        long requestBytes = bytes(Share.PEER_REQUESTS);
        return new RequestBudget(
                new RequestBudget.Limits(
                        callBytes / 3 * 2, requestBytes / 4, Math.min(2L * maxMessageBytes, heapBytes / 4)),
                new RequestBudget.Limits(callBytes / 3, requestBytes / 4, PEER_HTTP_BYTES),
                System::nanoTime);
    }

    /**
     * Returns a new pool for the responses to clients. The rest of the direct memory is for requests, peers and the
     * allocator's fragmentation.
     *
     * @param maxBytes caps its size, or 0
     */
    public ResponsePool newResponsePool(long maxBytes) {
        long bytes = directBytes() / 8 * 3;
        return new ResponsePool(maxBytes == 0 ? bytes : Math.min(bytes, Math.max(maxBytes, MIN_RESPONSE_POOL_BYTES)));
    }

    /** Returns the limit on the unread bytes of one connection; a little more than its client gets for transfers. */
    public long connectionQueueBytes() {
        return directBytes() / 32 * 9;
    }

    /** Returns the size of the requests in progress at which a peer stream stops reading. */
    public long peerStreamBytes() {
        return bytes(Share.PEER_REQUESTS) / 2;
    }

    /** Returns the limit on pending writes, which stay charged to {@link Share#REQUESTS}. */
    public long pendingWriteBytes() {
        return bytes(Share.REQUESTS) / 4 * 3;
    }

    /** Returns the limit on recent changes, and separately on those of one batch. */
    public long historyBytes() {
        return bytes(Share.WATCH_HISTORY) / 2;
    }

    /** Returns the largest in-process response. Its caller holds it three times: serialized, parsed and converted. */
    public long inProcessResponseBytes() {
        return heapBytes / 6;
    }

    /** Returns the size above which a store frame is backed by a file instead of native memory. */
    public long nativeFrameBytes() {
        return heapBytes / 8;
    }
}
