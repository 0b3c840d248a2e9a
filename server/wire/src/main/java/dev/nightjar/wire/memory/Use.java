/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import java.util.Locale;

/** What a part of a {@link Resource} is used for. */
public enum Use {
    /** Connections that have not made a valid call yet, or were refused. */
    NEW_CONNECTIONS(false),
    CONNECTIONS(true),
    /** Calls that last until their client ends them, with their watchers. */
    STREAMS(true),
    /** Leases, leased keys and long keys on the heap; the key index off the heap. */
    STATE(true),
    /** Other calls, and input that arrived before memory was reserved for it. */
    CALLS(false),
    /** The network buffers of connections. */
    BUFFERS(false),
    /** Requests from when the server accepts their size until they are processed. */
    REQUESTS(false),
    /** The addresses that a read has buffered or sorted. */
    CURSORS(false),
    RESPONSES(false),
    /**
     * Memory that is released in a shortage: recent changes, the send queues of watch streams, and replaced indexes.
     */
    CACHES(false);

    /** Whether waiting does not free it. */
    final boolean longLived;

    Use(boolean longLived) {
        this.longLived = longLived;
    }

    /** Returns the name in metrics and logs. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
