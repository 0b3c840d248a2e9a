/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.topology;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Delays;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;

/**
 * A TCP proxy on loopback that sends both directions over a {@link Link}. A connection ends when either
 * side closes it. Thread-safe.
 */
final class DelayProxy implements AutoCloseable {
    private static final int CHUNK_BYTES = 256 << 10;
    private static final int MAX_QUEUED_CHUNKS = 1024;

    private final ServerSocket listener;
    private final int serverPort;
    private final Link link;

    /** An empty chunk marks the end of the stream. */
    private record Chunk(ByteString bytes, long dueNanos) {}

    DelayProxy(int serverPort, Duration oneWay) {
        this(serverPort, new Link(oneWay));
    }

    DelayProxy(int serverPort, Link link) {
        this.serverPort = serverPort;
        this.link = link;
        try {
            listener = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        start(this::accept);
    }

    int port() {
        return listener.getLocalPort();
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                connect(listener.accept());
            } catch (IOException e) {
                // The proxy is closed, or the server is not listening yet; the client sees its connection closed.
            }
        }
    }

    private void connect(Socket client) throws IOException {
        try {
            Socket server = new Socket(InetAddress.getLoopbackAddress(), serverPort);
            relay(client, server);
            relay(server, client);
        } catch (IOException e) {
            client.close();
            throw e;
        }
    }

    private void relay(Socket from, Socket to) throws IOException {
        to.setTcpNoDelay(true);
        BlockingQueue<Chunk> chunks = new ArrayBlockingQueue<>(MAX_QUEUED_CHUNKS);
        Thread reader = start(() -> read(from, chunks));
        start(() -> {
            write(chunks, to);
            reader.interrupt(); // it may be waiting for space in the queue
        });
    }

    private void read(Socket from, BlockingQueue<Chunk> chunks) {
        byte[] buffer = new byte[CHUNK_BYTES];
        try {
            int count;
            do {
                count = readOrEnd(from, buffer);
                int offset = 0;
                do {
                    int bytes = Math.min(count - offset, link.maxChunkBytes());
                    chunks.put(new Chunk(ByteString.copyFrom(buffer, offset, bytes), link.send(bytes)));
                    offset += bytes;
                } while (offset < count);
            } while (count > 0);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static int readOrEnd(Socket from, byte[] buffer) {
        try {
            return Math.max(0, from.getInputStream().read(buffer));
        } catch (IOException e) {
            return 0; // a reset is relayed as a close
        }
    }

    private static void write(BlockingQueue<Chunk> chunks, Socket to) {
        try (to) {
            for (Chunk chunk = chunks.take(); !chunk.bytes().isEmpty(); chunk = chunks.take()) {
                Delays.waitUntil(chunk.dueNanos());
                chunk.bytes().writeTo(to.getOutputStream());
            }
        } catch (IOException e) {
            // The receiver is gone; the other direction closes the sender's socket.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static Thread start(Runnable task) {
        return Thread.ofPlatform().name("bench-proxy").daemon().start(task);
    }

    /** Stops accepting connections. */
    @Override
    public void close() throws IOException {
        listener.close();
    }
}
