/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/** Allocates loopback ports that stay available while a member restarts. Thread-safe. */
public final class Ports {
    // Below the ephemeral range, from which an outgoing connection could take the port of a killed member, and above
    // the range of the test kit, whose tests can run at the same time as those of this module.
    private static final int MIN_PORT = 32_000;
    private static final int RANGE_SIZE = 768;

    private static final AtomicInteger NEXT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(RANGE_SIZE));

    private Ports() {}

    public static int free() throws IOException {
        for (int attempt = 1; ; attempt++) {
            int port = MIN_PORT + NEXT.getAndIncrement() % RANGE_SIZE;
            try (var _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
                return port;
            } catch (BindException e) {
                if (attempt == RANGE_SIZE) {
                    throw e;
                }
            }
        }
    }
}
