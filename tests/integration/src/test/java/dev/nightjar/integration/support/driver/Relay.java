/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import dev.nightjar.integration.support.check.TrafficRecorder;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * A TCP proxy in front of one port, which injects network faults. All connections have the same faults, unless a
 * {@link Router} tells their senders apart, as that of {@link PeerLinks} does. Thread-safe.
 */
public final class Relay implements AutoCloseable {
    /** A throttled link queues what it can transmit in this time, like a router's buffer. */
    public static final Duration MAX_QUEUE_DELAY = Duration.ofMillis(100);

    static final int MAX_CHUNK_BYTES = 64 << 10;

    /** Small, so that the data of a throttled connection arrives evenly. */
    private static final int THROTTLED_READ_BYTES = 8 << 10;

    /** The links of a connection. The sender on a link sees backpressure beyond {@code maxChunksInFlight}. */
    record Links(SimulatedLink requests, SimulatedLink responses, int maxChunksInFlight) {}

    @FunctionalInterface
    interface Router {
        /** Chooses the links of a new connection. It may peek at the requests, but must not consume them. */
        Links route(Socket client, BufferedInputStream requests) throws IOException;
    }

    private final ServerSocket listener;
    private final int serverPort;
    private final Links direct = new Links(new SimulatedLink(), new SimulatedLink(), 1);

    /** Cut while the port is blocked. */
    private final SimulatedLink firewall = new SimulatedLink();

    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private final Set<Socket> silenced = ConcurrentHashMap.newKeySet();
    private volatile boolean rejecting;
    private volatile long nanosPerByte;

    public Relay(ServerUnderTest server) {
        this(server.endpoint());
    }

    /** @param target a {@code host:port} on the loopback interface */
    public Relay(String target) {
        listener = listen(0);
        serverPort = URI.create("//" + target).getPort();
        TrafficRecorder.addEndpoint(target, endpoint());
        Thread.ofVirtual().name("relay").start(() -> accept((_, _) -> direct));
    }

    Relay(ServerSocket listener, int serverPort, Router router) {
        this.listener = listener;
        this.serverPort = serverPort;
        Thread.ofVirtual().name("relay").start(() -> accept(router));
    }

    static ServerSocket listen(int port) {
        try {
            return new ServerSocket(port, 50, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the {@code host:port} that clients connect to. */
    public String endpoint() {
        return "127.0.0.1:" + listener.getLocalPort();
    }

    /** Silently drops all further traffic. To each side, the other appears to have lost power. */
    public void dropTraffic() {
        direct.requests.drop();
        direct.responses.drop();
    }

    /** Silently drops what the server sends. It still receives requests. */
    public void dropResponses() {
        direct.responses.drop();
    }

    /** Silently drops the further traffic of the existing connections. New ones work. */
    public void silenceConnections() {
        silenced.addAll(sockets);
    }

    /** Limits each direction of each connection. */
    public void throttle(long bytesPerSecond) {
        nanosPerByte = TimeUnit.SECONDS.toNanos(1) / bytesPerSecond;
    }

    /** Stalls new and existing connections, and loses no data. */
    void block() {
        firewall.cut();
    }

    /** Resets new connections, and existing ones when they carry data. */
    void reject() {
        rejecting = true;
    }

    /** Removes all faults. A connection that has lost data stays silent, as after a firewall has forgotten it. */
    public void heal() {
        rejecting = false;
        nanosPerByte = 0;
        direct.requests.heal();
        direct.responses.heal();
        firewall.heal();
    }

    /** Resets all connections on both sides. */
    public void resetConnections() {
        sockets.forEach(this::reset);
    }

    private void accept(Router router) {
        try {
            while (true) {
                Socket client = listener.accept();
                sockets.add(client);
                Thread.ofVirtual().start(() -> connect(client, router));
            }
        } catch (IOException e) {
            resetConnections(); // the relay is closed
        }
    }

    /** A TCP handshake needs both directions. If either is cut, the connection stalls and is reset after healing. */
    private void connect(Socket client, Router router) {
        try {
            BufferedInputStream requests = new BufferedInputStream(client.getInputStream());
            Links links = router.route(client, requests);
            if (isCut(links.requests) || isCut(links.responses) || rejecting) {
                awaitUncut(links.requests);
                awaitUncut(links.responses);
                reset(client);
                return;
            }
            parkUntil(System.nanoTime() + links.requests.delayNanos() + links.responses.delayNanos());
            Socket server = new Socket(InetAddress.getLoopbackAddress(), serverPort);
            sockets.add(server);
            try {
                exchange(client, requests, server, links);
            } catch (IOException e) {
                reset(server);
                throw e;
            }
        } catch (IOException e) {
            reset(client); // the sender has gone, or the server is down
        }
    }

    private void exchange(Socket client, InputStream requests, Socket server, Links links) throws IOException {
        client.setTcpNoDelay(true);
        server.setTcpNoDelay(true);
        InputStream responses = server.getInputStream();
        var responsesEnded = CompletableFuture.supplyAsync(
                () -> copy(responses, client, links.responses, links.maxChunksInFlight), Thread::startVirtualThread);
        if (copy(requests, server, links.requests, links.maxChunksInFlight) && responsesEnded.join()) {
            client.close();
            server.close();
            sockets.removeAll(Set.of(client, server));
        }
    }

    /** Copies one direction of a connection, including its end or its reset. Returns false if it falls silent instead. */
    private boolean copy(InputStream in, Socket to, SimulatedLink link, int maxChunksInFlight) {
        byte[] buffer = new byte[MAX_CHUNK_BYTES];
        Semaphore chunksInFlight = new Semaphore(maxChunksInFlight);
        try (ExecutorService writer =
                Executors.newSingleThreadExecutor(Thread.ofVirtual().factory())) {
            Write end = to::shutdownOutput;
            try {
                for (int count = read(in, buffer); count >= 0; count = read(in, buffer)) {
                    if (isDropping(link, to)) {
                        return false;
                    }
                    if (rejecting) {
                        throw new IOException("rejected by the firewall");
                    }
                    int offset = 0;
                    while (offset < count) {
                        byte[] chunk = Arrays.copyOfRange(buffer, offset, offset + link.chunkBytes(count - offset));
                        offset += chunk.length;
                        chunksInFlight.acquireUninterruptibly();
                        long sentNanos = link.enqueue(chunk.length);
                        writer.execute(delivery(
                                link, sentNanos, to, () -> to.getOutputStream().write(chunk)));
                        writer.execute(chunksInFlight::release);
                        parkUntil(sentNanos - MAX_QUEUE_DELAY.toNanos());
                    }
                    parkUntil(System.nanoTime() + count * nanosPerByte);
                }
            } catch (IOException e) {
                end = () -> reset(to);
            }
            if (isDropping(link, to)) {
                return false;
            }
            writer.execute(delivery(link, System.nanoTime(), to, end));
            return true;
        }
    }

    private int read(InputStream in, byte[] buffer) throws IOException {
        return in.read(buffer, 0, nanosPerByte == 0 ? buffer.length : THROTTLED_READ_BYTES);
    }

    @FunctionalInterface
    private interface Write {
        void run() throws IOException;
    }

    /** Returns a task that runs the write once the link's delay has elapsed and the link is not cut. */
    private Runnable delivery(SimulatedLink link, long sentNanos, Socket to, Write write) {
        long dueNanos = sentNanos + link.delayNanos();
        return () -> {
            parkUntil(dueNanos);
            awaitUncut(link);
            try {
                write.run();
            } catch (IOException e) {
                reset(to); // fails the read of the other direction, which resets the sender
            }
        };
    }

    private boolean isDropping(SimulatedLink link, Socket to) {
        return link.isDropping() || silenced.contains(to);
    }

    private boolean isCut(SimulatedLink link) {
        return link.isCut() || firewall.isCut();
    }

    private void awaitUncut(SimulatedLink link) {
        try {
            while (isCut(link)) {
                link.awaitUncut();
                firewall.awaitUncut();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("relay thread interrupted", e);
        }
    }

    private static void parkUntil(long dueNanos) {
        while (dueNanos - System.nanoTime() > 0) {
            LockSupport.parkNanos(dueNanos - System.nanoTime());
        }
    }

    private void reset(Socket socket) {
        sockets.remove(socket);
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
