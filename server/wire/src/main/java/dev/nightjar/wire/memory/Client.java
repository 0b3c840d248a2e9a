/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import java.net.InetSocketAddress;
import java.net.SocketAddress;

/**
 * Who holds a resource: a user on a host. All callers that have not authenticated are one client.
 *
 * @param host the IP address, or the name of a local socket
 * @param user empty if authentication is disabled
 */
public record Client(String host, String user) {
    public static final Client ANONYMOUS = new Client("", "");

    static Client of(SocketAddress address, String user) {
        return new Client(
                address instanceof InetSocketAddress inet ? inet.getAddress().getHostAddress() : "local", user);
    }

    boolean isAnonymous() {
        return host.isEmpty();
    }
}
