/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

/**
 * Decides how much of a resource a client may take. Nothing is set aside for one {@link Use}. The result depends on
 * what is free, on what the client holds and on the {@link Priority}, and some uses also have a cap. Each rule is a
 * pure function, whose result is negative if more is held than the rule allows. Immutable.
 */
final class AdmissionPolicy {
    /** Long-lived uses stop this far below the limit, which leaves memory for the calls of connected clients. */
    private static final int HEADROOM_UNITS = 6;

    /** More from one client only lengthens the queue for the log, in which the writes of others wait too. */
    private static final long MAX_LARGE_REQUEST_BYTES = 256L << 20;

    /**
     * A snapshot of one resource.
     *
     * @param used the sum of all uses, of which {@code longLived} and {@code responses} are parts
     * @param newSockets the number of connections that are accepted but not admitted
     */
    record Usage(Resource resource, long limit, long used, long longLived, long responses, long newSockets) {
        long unit() {
            return resource.unit(limit);
        }
    }

    private final long maxResponseBytes;

    AdmissionPolicy(long maxResponseBytes) {
        this.maxResponseBytes = maxResponseBytes;
    }

    /** Returns how much a client may add to the amount {@code held} that counts against its share of a use. */
    long available(Usage usage, Client client, Use use, Priority priority, long held) {
        long free = free(usage, priority);
        return switch (use) {
            case CONNECTIONS, STREAMS, STATE -> Math.min(free, longLivedLimit(usage) - usage.longLived);
            case NEW_CONNECTIONS -> newConnectionShare(usage, priority, held);
            case RESPONSES -> fairShare(responseLimit(usage) - usage.responses, held, priority.freePerHeldByte);
            case REQUESTS -> fairShare(capLargeRequests(free, priority, held), held, freePerHeldByte(client, priority));
            case CALLS, BUFFERS, CURSORS, CACHES -> fairShare(free, held, freePerHeldByte(client, priority));
        };
    }

    /** Returns what is neither used nor reserved for higher priorities, such as a login or a health check. */
    static long free(Usage usage, Priority priority) {
        return usage.limit - priority.reservedUnits * usage.unit() - usage.used;
    }

    static long longLivedLimit(Usage usage) {
        return usage.limit - HEADROOM_UNITS * usage.unit();
    }

    /**
     * Returns the limit of the replicated state. It leaves a sixteenth of the long-lived limit to clients, regardless
     * of how much they hold now.
     */
    static long stateLimit(Usage usage) {
        long limit = longLivedLimit(usage);
        return limit - limit / 16;
    }

    /**
     * Returns how much clients must release to make space for the replicated state. Long-lived uses may exceed their
     * limit by one unit, so that the clients of a full server can create leases without being evicted. Beyond that, at
     * least half a unit is freed at a time.
     */
    static long neededByState(Usage usage) {
        long excess = usage.longLived - longLivedLimit(usage);
        return excess > usage.unit() ? excess - usage.unit() / 2 : 0;
    }

    /** Responses may take half of what the other uses leave, because the allocator rounds and fragments them. */
    long responseLimit(Usage usage) {
        long leftBytes = usage.limit - usage.used + usage.responses;
        return Math.min(maxResponseBytes, Math.max(leftBytes / 2, usage.unit()));
    }

    /**
     * A client must leave free a multiple of what it holds. The result is the largest x for which {@code free - x >=
     * freePerHeldByte * (held + x)}. As a client's usage grows, its optional allocations are refused first, and its
     * small messages last.
     */
    private static long fairShare(long free, long held, double freePerHeldByte) {
        return (long) ((free - freePerHeldByte * held) / (1 + freePerHeldByte));
    }

    /** Callers without credentials get at most half, except at the priorities that have no fair share. */
    private static double freePerHeldByte(Client client, Priority priority) {
        double factor = priority.freePerHeldByte;
        return factor > 0 && client.isAnonymous() ? Math.max(1, factor) : factor;
    }

    /**
     * Caps the free amount from which the fair share of large requests is computed. The share is half of that amount,
     * hence the factor of two.
     */
    private static long capLargeRequests(long free, Priority priority, long held) {
        return priority == Priority.LARGE ? Math.min(free, 2 * MAX_LARGE_REQUEST_BYTES - held) : free;
    }

    /** All new connections together get one fair share of memory. They may take all free descriptors. */
    private static long newConnectionShare(Usage usage, Priority priority, long held) {
        long free = free(usage, priority);
        long share = usage.resource == Resource.DESCRIPTORS ? free : fairShare(free, held, priority.freePerHeldByte);
        if (usage.resource == Resource.HEAP && priority == Priority.HANDSHAKE) {
            share = Math.max(share, handshakeFloor(usage, held));
        }
        return Math.max(share, newConnectionFloor(usage, held));
    }

    /** New connections always get one unit, so that an operator can reach a full server. */
    private static long newConnectionFloor(Usage usage, long held) {
        return usage.unit() - held;
    }

    /**
     * Protocol handlers get half a unit, because the sockets that wait for them cannot be evicted and may fill the whole
     * share. The last unit stays reserved for authenticated clients.
     */
    private static long handshakeFloor(Usage usage, long held) {
        long handlers = held - ConnectionAccount.CHANNEL_BYTES * usage.newSockets;
        return Math.min(usage.unit() / 2 - handlers, free(usage, Priority.ADMISSION));
    }
}
