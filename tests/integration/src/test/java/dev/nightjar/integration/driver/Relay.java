/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.driver;

import dev.nightjar.integration.check.TrafficRecorder;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** A TCP relay between clients and a server that can drop or throttle traffic and reset connections. Thread-safe. */
public final class Relay implements AutoCloseable {
    private final ServerSocket listener;
    private final int serverPort;
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private final Set<Socket> silenced = ConcurrentHashMap.newKeySet();
    private volatile boolean droppingRequests;
    private volatile boolean droppingResponses;
    private volatile long nanosPerByte;

    public Relay(ServerUnderTest server) {
        this(server.endpoint());
    }

    /** @param target a {@code host:port} on the loopback interface */
    public Relay(String target) {
        serverPort = URI.create("//" + target).getPort();
        try {
            listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        TrafficRecorder.addEndpoint(target, endpoint());
        Thread.ofVirtual().name("relay").start(this::accept);
    }

    /** Returns the {@code host:port} that clients connect to. */
    public String endpoint() {
        return "127.0.0.1:" + listener.getLocalPort();
    }

    /** Silently drops all further traffic. To each side, the other appears to have lost power. */
    public void dropTraffic() {
        droppingRequests = true;
        droppingResponses = true;
    }

    /** Silently drops what the server sends. It still receives requests. */
    public void dropResponses() {
        droppingResponses = true;
    }

    /** Silently drops the further traffic of the existing connections. New ones work. */
    public void silenceConnections() {
        silenced.addAll(sockets);
    }

    /** Limits each direction of each connection. */
    public void throttle(long bytesPerSecond) {
        nanosPerByte = TimeUnit.SECONDS.toNanos(1) / bytesPerSecond;
    }

    /** Removes all faults. A connection that has lost data stays silent, as after a firewall has forgotten it. */
    public void heal() {
        droppingRequests = false;
        droppingResponses = false;
        nanosPerByte = 0;
    }

    /** Resets all connections on both sides. */
    public void resetConnections() {
        sockets.forEach(Relay::reset);
    }

    private void accept() {
        try {
            while (true) {
                connect(listener.accept());
            }
        } catch (IOException e) {
            resetConnections(); // the relay is closed
        }
    }

    private void connect(Socket client) {
        try {
            Socket server = new Socket(InetAddress.getLoopbackAddress(), serverPort);
            for (Socket socket : List.of(client, server)) {
                sockets.add(socket);
                socket.setTcpNoDelay(true);
            }
            Thread.ofVirtual().start(() -> copy(client, server, () -> droppingRequests || silenced.contains(client)));
            Thread.ofVirtual().start(() -> copy(server, client, () -> droppingResponses || silenced.contains(server)));
        } catch (IOException e) {
            reset(client); // the server is down
        }
    }

    /** Copies one direction of a connection. When it ends, resets the other side unless traffic is being dropped. */
    private void copy(Socket from, Socket to, BooleanSupplier dropping) {
        byte[] bytes = new byte[8 << 10];
        try {
            InputStream in = from.getInputStream();
            for (int count = in.read(bytes); count >= 0 && !dropping.getAsBoolean(); count = in.read(bytes)) {
                to.getOutputStream().write(bytes, 0, count);
                LockSupport.parkNanos(count * nanosPerByte);
            }
        } catch (IOException e) {
            // One side has closed; the other is reset below.
        }
        if (!dropping.getAsBoolean()) {
            reset(to);
        }
    }

    private static void reset(Socket socket) {
        try {
            socket.setSoLinger(true, 0);
            socket.close();
        } catch (IOException e) {
            // Already closed.
        }
    }

    @Override
    public void close() {
        try {
            listener.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        resetConnections();
    }
}
