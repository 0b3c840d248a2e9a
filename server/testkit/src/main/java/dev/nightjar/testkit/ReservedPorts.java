/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Reserves free TCP ports against all other instances, in any process, even while the ports are not bound. A
 * reservation is a UDP socket on the same port number, so it is released when its process exits. Thread-safe.
 */
public final class ReservedPorts implements AutoCloseable {
    // Below the ephemeral range: a client that keeps dialing a stopped member could otherwise connect to itself.
    private static final int MIN_PORT = 15_000;
    private static final int MAX_PORT = 32_000;
    private static final int MAX_ATTEMPTS = 200;

    private final List<DatagramSocket> reservations = new ArrayList<>();

    /**
     * Reserves a port until {@link #close}.
     *
     * @throws IllegalStateException if none is free
     */
    public synchronized int next() {
        InetAddress loopback = InetAddress.ofLiteral("127.0.0.1");
        IOException last = null;
        for (int i = 0; i < MAX_ATTEMPTS; i++) {
            int port = ThreadLocalRandom.current().nextInt(MIN_PORT, MAX_PORT);
            DatagramSocket reservation = null;
            try {
                reservation = new DatagramSocket(port, loopback);
                new ServerSocket(port, 1, loopback).close();
                reservations.add(reservation);
                return port;
            } catch (IOException e) {
                last = e;
                if (reservation != null) {
                    reservation.close();
                }
            }
        }
        throw new IllegalStateException("no free port found in " + MAX_ATTEMPTS + " attempts", last);
    }

    @Override
    public synchronized void close() {
        reservations.forEach(DatagramSocket::close);
        reservations.clear();
    }
}
