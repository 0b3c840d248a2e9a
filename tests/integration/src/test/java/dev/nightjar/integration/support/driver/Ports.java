/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.SocketException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/** Allocates ports that stay available across a server restart. Thread-safe. */
public final class Ports {
    // Stays below the ephemeral range: while a server is down, a reconnecting client could be assigned the server's
    // port and connect to itself. Each test JVM has its own range, which is also below that of the test kit.
    // Browsers refuse to connect to some ports, but to none between these two.
    private static final int MIN_PORT = 7_000;
    private static final int MAX_PORT = 10_000;
    private static final int RANGE_SIZE = 600;
    private static final int MAX_ATTEMPTS = 200;

    /** A UDP socket on the first port of this JVM's range, which keeps other JVMs out of it until this one exits. */
    private static final DatagramSocket RANGE_LOCK = lockRange();

    private static final AtomicInteger NEXT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(RANGE_SIZE));

    private Ports() {}

    /** Returns a loopback port that is currently free and was not returned recently. */
    public static int free() {
        for (int i = 0; i < MAX_ATTEMPTS; i++) {
            int port = RANGE_LOCK.getLocalPort() + NEXT.getAndIncrement() % RANGE_SIZE;
            if (isFree(port)) {
                return port;
            }
        }
        throw new AssertionError("no free port found in " + MAX_ATTEMPTS + " tries");
    }

    private static DatagramSocket lockRange() {
        SocketException failure = null;
        for (int first = MIN_PORT; first < MAX_PORT; first += RANGE_SIZE) {
            try {
                return new DatagramSocket(first, InetAddress.getLoopbackAddress());
            } catch (SocketException e) {
                failure = e;
            }
        }
        throw new AssertionError("all port ranges are in use by other test JVMs", failure);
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
