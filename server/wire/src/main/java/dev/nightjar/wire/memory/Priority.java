/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import java.util.concurrent.TimeUnit;

/** Why a resource is asked for, which decides how much of it must stay free. */
enum Priority {
    /** A call of an authenticated connection that has few. */
    ESSENTIAL(0, 0, 0),
    /**
     * What a client needs to be admitted: calls like those of {@link #ESSENTIAL} but before authentication (logins,
     * health checks and metrics), and its connection, streams and watchers. Connections, streams and watchers have a
     * further limit, see {@link AdmissionPolicy#longLivedLimit}.
     */
    ADMISSION(1, 0, 0),
    /** Memory that is in use already, so that the alternative is an error. */
    UNRESERVED(2, 0.125, 1000),
    /** The socket of a new connection. */
    ACCEPT(2, 0.25, 100),
    /** A small request, watch events, or the start of a response. */
    SMALL(2, 0.25, 1000),
    /** The next chunk of a long transfer. A slow reader opens its window in large steps, with seconds in between. */
    CHUNK(2, 0.5, 10_000),
    /** A large message that cannot be divided. */
    LARGE(2, 1, 10_000),
    /** Large chunks and long queues, which only add throughput and are never waited for. */
    OPTIONAL(2, 3, 0),
    /** The protocol handlers of a new connection. */
    HANDSHAKE(3, 0.25, 1000);

    /** The {@linkplain Resource#unit units} that are left for higher priorities. */
    final int reservedUnits;

    /** A client's fair share: it must leave this much free for each byte that it holds for the same use. */
    final double freePerHeldByte;

    /** How long a holder must have stalled before it is evicted for a waiter of this priority. */
    final long stallNanos;

    Priority(int reservedUnits, double freePerHeldByte, long stallMillis) {
        this.reservedUnits = reservedUnits;
        this.freePerHeldByte = freePerHeldByte;
        this.stallNanos = TimeUnit.MILLISECONDS.toNanos(stallMillis);
    }

    /** Returns whether eviction is deferred as long as at least one waiter is served each second. */
    boolean isPatient() {
        return this == CHUNK || this == LARGE || this == HANDSHAKE;
    }
}
