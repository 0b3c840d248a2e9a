/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.cluster;

import dev.nightjar.verify.driver.Ports;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.locks.LockSupport;

/** A TCP relay on loopback that delays both directions. A connection ends when either side closes it. */
public final class DelayingRelay implements AutoCloseable {
    private static final int CHUNK_BYTES = 256 << 10;

    private final ServerSocket listener;
    private final int serverPort;
    private final long delayNanos;
    private final long bytesPerSecond;

    /** An empty chunk marks the end of the stream. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Chunk(byte[] bytes, long dueNanos) {}

    /** @param bytesPerSecond the bandwidth of each connection and direction */
    public DelayingRelay(int serverPort, Duration oneWay, long bytesPerSecond) {
        this.serverPort = serverPort;
        this.delayNanos = oneWay.toNanos();
        this.bytesPerSecond = bytesPerSecond;
        try {
            listener = new ServerSocket(Ports.free(), 50, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Thread.ofPlatform().daemon().start(this::accept);
    }

    public int port() {
        return listener.getLocalPort();
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                connect(listener.accept());
            } catch (IOException e) {
                // The relay is closed, or the server is not listening; the client sees its connection closed.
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
        BlockingQueue<Chunk> chunks = new ArrayBlockingQueue<>(4096);
        Thread.ofPlatform().daemon().start(() -> read(from, chunks));
        Thread.ofPlatform().daemon().start(() -> write(chunks, to));
    }

    private void read(Socket from, BlockingQueue<Chunk> chunks) {
        byte[] buffer = new byte[CHUNK_BYTES];
        long linkFreeNanos = System.nanoTime();
        try {
            int count;
            do {
                count = readOrEnd(from, buffer);
                linkFreeNanos = Math.max(linkFreeNanos, System.nanoTime()) + count * 1_000_000_000L / bytesPerSecond;
                chunks.put(new Chunk(Arrays.copyOf(buffer, count), linkFreeNanos + delayNanos));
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
            for (Chunk chunk = chunks.take(); chunk.bytes.length > 0; chunk = chunks.take()) {
                while (chunk.dueNanos - System.nanoTime() > 0) {
                    LockSupport.parkNanos(chunk.dueNanos - System.nanoTime());
                }
                to.getOutputStream().write(chunk.bytes);
            }
        } catch (IOException e) {
            // The receiver is gone; the other direction closes the sender's socket.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        try {
            listener.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
