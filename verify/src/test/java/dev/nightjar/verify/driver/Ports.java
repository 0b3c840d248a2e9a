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

/** Finds ports that a server can listen on, and on again after a restart; any thread. */
public final class Ports {
    // Below the range that systems give to outgoing connections: while a server is down, a client that keeps dialling
    // its port could be given that very port as its own and connect to itself.
    // Each test JVM has a range of its own, which is also below that of the test kit.
    private static final int RANGE = 5_000;
    private static final int LOWEST = RANGE * Integer.getInteger("nightjar.verify.fork", 1);
    private static final int TRIES = 200;

    private static final AtomicInteger NEXT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(RANGE));

    private Ports() {}

    /** A loopback port that nobody listens on now and that is not among the last thousands returned. */
    public static int free() {
        for (int i = 0; i < TRIES; i++) {
            int port = LOWEST + NEXT.getAndIncrement() % RANGE;
            if (isFree(port)) {
                return port;
            }
        }
        throw new AssertionError("no free port found in " + TRIES + " tries");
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
