/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;

/**
 * Sends valid requests and waits for their responses. Not thread-safe.
 */
final class CheckedConnection implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final Socket socket;

    CheckedConnection(SocketAddress address) throws IOException {
        socket = SocketChannel.open(address).socket(); // Jazzer reports Socket.connect as a request forgery
        socket.setSoTimeout((int) TIMEOUT.toMillis());
    }

    /** Sends a request, and reads until the response contains the text. Bytes are decoded as ISO-8859-1. */
    void expect(byte[] request, String text) throws IOException {
        socket.getOutputStream().write(request);
        var response = new StringBuilder();
        try {
            while (response.indexOf(text) < 0) {
                int next = socket.getInputStream().read();
                if (next < 0) {
                    throw new EOFException("the server closed the connection");
                }
                response.append((char) next);
            }
        } catch (IOException e) {
            throw new AssertionError("expected " + text + " in the response " + response, e);
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
