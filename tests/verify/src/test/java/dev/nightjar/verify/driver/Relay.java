/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import dev.nightjar.verify.check.TrafficRecorder;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** A TCP relay between clients and a server that can drop all traffic or reset all connections. Thread-safe. */
public final class Relay implements AutoCloseable {
    private final ServerSocket listener;
    private final int serverPort;
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private volatile boolean dropping;

    public Relay(ServerUnderTest server) {
        serverPort = server.clientPort();
        try {
            listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        TrafficRecorder.addEndpoint(server.endpoint(), endpoint());
        Thread.ofVirtual().name("relay").start(this::accept);
    }

    /** Returns the {@code host:port} that clients connect to. */
    public String endpoint() {
        return "127.0.0.1:" + listener.getLocalPort();
    }

    /** Silently drops all further traffic. To each side, the other appears to have lost power. */
    public void dropTraffic() {
        dropping = true;
    }

    /** Resets all connections on both sides. */
    public void resetConnections() {
        sockets.forEach(Relay::reset);
    }

    private void accept() {
        try {
            while (true) {
                Socket client = listener.accept();
                Socket server = new Socket(InetAddress.getLoopbackAddress(), serverPort);
                sockets.add(client);
                sockets.add(server);
                Thread.ofVirtual().start(() -> copy(client, server));
                Thread.ofVirtual().start(() -> copy(server, client));
            }
        } catch (IOException e) {
            resetConnections(); // the relay is closed or the server is down
        }
    }

    /** Copies one direction of a connection. When it ends, resets the other side unless traffic is being dropped. */
    private void copy(Socket from, Socket to) {
        byte[] bytes = new byte[64 << 10];
        try {
            InputStream in = from.getInputStream();
            for (int count = in.read(bytes); count >= 0 && !dropping; count = in.read(bytes)) {
                to.getOutputStream().write(bytes, 0, count);
            }
        } catch (IOException e) {
            // One side has closed; the other is reset below.
        }
        if (!dropping) {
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
