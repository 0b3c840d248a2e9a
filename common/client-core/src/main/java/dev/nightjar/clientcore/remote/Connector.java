/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import dev.nightjar.base.Endpoint;
import java.net.InetAddress;

/** Creates the connections of a {@link FailoverRouter}. Thread-safe. */
interface Connector {
    /**
     * Prepares a connection, which the first call opens.
     *
     * @param onTrouble runs when the connection ends or a call finds the member unavailable; must not block
     */
    MemberConnection connect(Endpoint endpoint, InetAddress address, Runnable onTrouble);

    /** Releases what the connections share, once they are closed. */
    default void close() {}
}
