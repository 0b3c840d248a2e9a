/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/** Allocates ports that stay available across a server restart. Thread-safe. */
public final class Ports {
    // Stays below the ephemeral range: while a server is down, a reconnecting client could be assigned the server's
    // port and connect to itself. Each test JVM has its own range, which is also below that of the test kit.
    private static final int RANGE_SIZE = 5_000;
    private static final int MIN_PORT = RANGE_SIZE * Integer.getInteger("nightjar.verify.fork", 1);
    private static final int MAX_ATTEMPTS = 200;

    private static final AtomicInteger NEXT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(RANGE_SIZE));

    private Ports() {}

    /** Returns a loopback port that is currently free and was not returned recently. */
    public static int free() {
        for (int i = 0; i < MAX_ATTEMPTS; i++) {
            int port = MIN_PORT + NEXT.getAndIncrement() % RANGE_SIZE;
            if (isFree(port)) {
                return port;
            }
        }
        throw new AssertionError("no free port found in " + MAX_ATTEMPTS + " tries");
    }

    private static boolean isFree(int port) {
        try (ServerSocket socket = new ServerSocket()) {
            socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
