/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.driver;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * TCP proxies between cluster members that can cut, delay or throttle each direction separately. Data sent over a cut
 * link is buffered and delivered after healing, as TCP retransmission would do. Thread-safe.
 *
 * <pre>
 * m0 --> proxy for m2 --> m2       All peers reach m2 through one port. The sender is identified by the process
 * m1 --> proxy for m2 --> m2       that owns the client socket or, within one JVM, by its request headers.
 * </pre>
 */
public final class PeerLinks implements AutoCloseable {
    /** The sender of an HTTP request from a member in this JVM, which does not identify itself. */
    public static final int UNKNOWN_SENDER = -1;

    /** A throttled link queues what it can transmit in this time, like a router's buffer. */
    public static final Duration MAX_QUEUE_DELAY = Duration.ofMillis(100);

    private static final int MAX_CHUNK_BYTES = 64 << 10;

    private static final Pattern SENDER_HEADER =
            Pattern.compile("nightjar-peer-urls: http://127\\.0\\.0\\.1:(\\d+)\\D");

    /** Beyond this the sender sees backpressure. */
    private static final int MAX_CHUNKS_IN_FLIGHT = 256;

    private final List<ServerSocket> listeners = new ArrayList<>();
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();

    private final Map<Integer, Integer> membersByProxyPort = new ConcurrentHashMap<>();

    /** Empty if the members run in this JVM. */
    private final List<ServerUnderTest> members = new CopyOnWriteArrayList<>();

    /**
     * Copy-on-write. Replaced under this object's monitor, on which senders over a cut link wait; read without locking.
     */
    private volatile Set<Direction> cut = Set.of();

    private final Map<Direction, Duration> delays = new ConcurrentHashMap<>();

    /** The members whose peer port is blocked. Cleared under this object's monitor. */
    private final Set<Integer> blockedPorts = ConcurrentHashMap.newKeySet();

    /** The members whose peer port resets every connection that carries data. */
    private final Set<Integer> resettingPorts = ConcurrentHashMap.newKeySet();

    private final Map<Direction, Bottleneck> bottlenecks = new ConcurrentHashMap<>();

    private record Direction(int from, int to) {}

    /** One direction of a connection to the peer port of {@code acceptor}. */
    private record Flow(Direction direction, int acceptor) {}

    /** A FIFO queue that drains at a fixed rate. */
    private static final class Bottleneck {
        private static final int PACKET_BYTES = 1500;

        private final long bytesPerSecond;
        private long emptyAtNanos = System.nanoTime();

        Bottleneck(long bitsPerSecond) {
            bytesPerSecond = bitsPerSecond / Byte.SIZE;
        }

        /** Connections take turns in chunks of 10 ms. */
        int chunkBytes() {
            return Math.clamp(bytesPerSecond / 100, PACKET_BYTES, MAX_CHUNK_BYTES);
        }

        /** Queues a chunk and returns the time at which it has been transmitted. */
        synchronized long enqueue(int bytes) {
            long now = System.nanoTime();
            emptyAtNanos = now + Math.max(0, emptyAtNanos - now) + TimeUnit.SECONDS.toNanos(bytes) / bytesPerSecond;
            return emptyAtNanos;
        }
    }

    /** Returns whether connections can be attributed to processes on this machine. */
    static boolean isSupported() {
        return ProcessSockets.isAvailable();
    }

    /** Opens a proxy to a member that listens on {@code peerPort} and returns the proxy's port. */
    public synchronized int openProxy(int member, int peerPort) {
        try {
            ServerSocket listener = new ServerSocket(Ports.free(), 50, InetAddress.getLoopbackAddress());
            listener.setReceiveBufferSize(2 * MAX_CHUNK_BYTES); // autotuning would hide megabytes from the sender
            listeners.add(listener);
            membersByProxyPort.put(listener.getLocalPort(), member);
            Thread.ofVirtual().name("peer-link-" + member).start(() -> accept(listener, member, peerPort));
            return listener.getLocalPort();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Registers a member's process. Must be called in index order. */
    void add(ServerUnderTest member) {
        members.add(member);
    }

    /** Blocks all traffic from one member to another until {@link #heal}. */
    public synchronized void cut(int from, int to) {
        Set<Direction> updated = new HashSet<>(cut);
        updated.add(new Direction(from, to));
        cut = updated;
    }

    /** Delays what one member sends to another, without limiting the bandwidth. */
    public void delay(int from, int to, Duration delay) {
        delays.put(new Direction(from, to), delay);
    }

    /** Limits the bandwidth from one member to another. All their connections share it. */
    public void throttle(int from, int to, long bitsPerSecond) {
        bottlenecks.put(new Direction(from, to), new Bottleneck(bitsPerSecond));
    }

    /** Stalls new and existing connections to a member's peer port. Those that the member opens still work. */
    public void blockPeerPort(int member) {
        blockedPorts.add(member);
    }

    /** Like {@link #blockPeerPort}, for a firewall that rejects packets with a TCP reset instead of dropping them. */
    public void resetPeerPort(int member) {
        resettingPorts.add(member);
    }

    /** Removes all faults. */
    public synchronized void heal() {
        delays.clear();
        bottlenecks.clear();
        blockedPorts.clear();
        resettingPorts.clear();
        cut = Set.of();
        notifyAll();
    }

    private boolean isCut(Flow flow) {
        return cut.contains(flow.direction) || blockedPorts.contains(flow.acceptor);
    }

    private void awaitUncut(Flow flow) {
        if (isCut(flow)) {
            awaitHealing(flow);
        }
    }

    private synchronized void awaitHealing(Flow flow) {
        try {
            while (isCut(flow)) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("peer link thread interrupted", e);
        }
    }

    private void accept(ServerSocket listener, int to, int peerPort) {
        try {
            while (true) {
                Socket client = listener.accept();
                sockets.add(client);
                Thread.ofVirtual().start(() -> connect(client, to, peerPort));
            }
        } catch (IOException e) {
            // The listener was closed with the cluster.
        }
    }

    /** A TCP handshake needs both directions. If either is cut, the connection stalls and is reset after healing. */
    private void connect(Socket client, int to, int peerPort) {
        try {
            InputStream requests = new BufferedInputStream(client.getInputStream());
            int from = members.isEmpty() ? peekSender(requests) : senderOf(client);
            Flow forward = new Flow(new Direction(from, to), to);
            Flow backward = new Flow(new Direction(to, from), to);
            if (isCut(forward) || isCut(backward) || resettingPorts.contains(to)) {
                awaitUncut(forward);
                awaitUncut(backward);
                reset(client);
                return;
            }
            parkUntil(System.nanoTime() + delayNanos(forward) + delayNanos(backward));
            try (client;
                    Socket server = new Socket(InetAddress.getLoopbackAddress(), peerPort)) {
                sockets.add(server);
                client.setTcpNoDelay(true);
                server.setTcpNoDelay(true);
                InputStream responses = server.getInputStream();
                Thread backwardCopier = Thread.ofVirtual().start(() -> copy(responses, client, backward));
                copy(requests, server, forward);
                backwardCopier.join();
                sockets.remove(server);
            }
        } catch (IOException e) {
            reset(client); // the sender has gone, or the member is not listening
        } catch (InterruptedException e) {
            throw new IllegalStateException("peer link thread interrupted", e);
        } finally {
            sockets.remove(client);
        }
    }

    /** Returns the member that a plaintext connection names as its sender, without consuming any input. */
    private int peekSender(InputStream in) throws IOException {
        byte[] start = new byte[4096];
        in.mark(start.length);
        int length = 0;
        while (true) {
            int count = in.read(start, length, start.length - length);
            if (count <= 0) {
                throw new IOException("the connection names no sender");
            }
            length += count;
            String text = new String(start, 0, length, StandardCharsets.ISO_8859_1);
            Matcher header = SENDER_HEADER.matcher(text);
            if (header.find()) {
                in.reset();
                return membersByProxyPort.getOrDefault(Integer.parseInt(header.group(1)), UNKNOWN_SENDER);
            }
            if (text.contains("\r\n\r\n")) {
                in.reset();
                return UNKNOWN_SENDER;
            }
        }
    }

    /** Returns the member whose process opened the connection. */
    private int senderOf(Socket client) throws IOException {
        String socket = ProcessSockets.clientSocketName(client).orElse("");
        for (int i = 0; i < members.size(); i++) {
            if (members.get(i).isAlive()
                    && ProcessSockets.hasSocket(members.get(i).pid(), socket)) {
                return i;
            }
        }
        throw new IOException("the sender has exited");
    }

    /** Copies one direction of a connection, including its end or its reset. */
    private void copy(InputStream in, Socket to, Flow flow) {
        byte[] buffer = new byte[MAX_CHUNK_BYTES];
        Semaphore chunksInFlight = new Semaphore(MAX_CHUNKS_IN_FLIGHT);
        try (ExecutorService writer =
                Executors.newSingleThreadExecutor(Thread.ofVirtual().factory())) {
            try {
                for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
                    if (resettingPorts.contains(flow.acceptor)) {
                        throw new IOException("rejected by the firewall");
                    }
                    Bottleneck bottleneck = bottlenecks.get(flow.direction);
                    int chunkBytes = bottleneck == null ? count : bottleneck.chunkBytes();
                    for (int offset = 0; offset < count; offset += chunkBytes) {
                        byte[] chunk = Arrays.copyOfRange(buffer, offset, Math.min(count, offset + chunkBytes));
                        chunksInFlight.acquireUninterruptibly();
                        long sentNanos = bottleneck == null ? System.nanoTime() : bottleneck.enqueue(chunk.length);
                        writer.execute(delivery(
                                flow, sentNanos, to, () -> to.getOutputStream().write(chunk)));
                        writer.execute(chunksInFlight::release);
                        parkUntil(sentNanos - MAX_QUEUE_DELAY.toNanos());
                    }
                }
                writer.execute(delivery(flow, System.nanoTime(), to, to::shutdownOutput));
            } catch (IOException e) {
                writer.execute(delivery(flow, System.nanoTime(), to, () -> reset(to)));
            }
        }
    }

    private long delayNanos(Flow flow) {
        return delays.getOrDefault(flow.direction, Duration.ZERO).toNanos();
    }

    private static void parkUntil(long dueNanos) {
        while (dueNanos - System.nanoTime() > 0) {
            LockSupport.parkNanos(dueNanos - System.nanoTime());
        }
    }

    @FunctionalInterface
    private interface Write {
        void run() throws IOException;
    }

    /** Returns a task that runs the write once the link's delay has elapsed and the link is not cut. */
    private Runnable delivery(Flow flow, long sentNanos, Socket to, Write write) {
        long dueNanos = sentNanos + delayNanos(flow);
        return () -> {
            parkUntil(dueNanos);
            awaitUncut(flow);
            try {
                write.run();
            } catch (IOException e) {
                reset(to); // fails the read of the other direction, which resets the sender
            }
        };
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
        synchronized (this) {
            for (ServerSocket listener : listeners) {
                try {
                    listener.close();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        }
        sockets.forEach(PeerLinks::reset);
        heal();
    }

    /** Finds the process at the other end of a loopback connection. Linux only: reads {@code /proc}. */
    private static final class ProcessSockets {
        /** Both tables have the same format. Java uses IPv6 sockets for IPv4 connections too. */
        private static final List<Path> TABLES = List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));

        /** Column indexes in the tables. */
        private static final int LOCAL = 1;

        private static final int REMOTE = 2;
        private static final int INODE = 9;

        private ProcessSockets() {}

        static boolean isAvailable() {
            return Files.isReadable(TABLES.getFirst());
        }

        /** Returns the {@code socket:[inode]} name of the client end of a connection; empty if it is already closed. */
        static Optional<String> clientSocketName(Socket accepted) throws IOException {
            String local = port(accepted.getPort());
            String remote = port(accepted.getLocalPort());
            for (Path table : TABLES) {
                for (String line : Files.readAllLines(table)) {
                    if (line.contains(local) && line.contains(remote)) { // cheap filter before splitting
                        String[] columns = line.strip().split(" +", -1);
                        if (columns[LOCAL].endsWith(local) && columns[REMOTE].endsWith(remote)) {
                            return Optional.of("socket:[" + columns[INODE] + "]");
                        }
                    }
                }
            }
            return Optional.empty();
        }

        private static String port(int number) {
            return ":%04X".formatted(number);
        }

        /** Returns whether the process has the socket open. */
        static boolean hasSocket(long pid, String socket) throws IOException {
            try (Stream<Path> open = Files.list(Path.of("/proc/" + pid + "/fd"))) {
                return open.anyMatch(file -> isLinkTo(file, socket));
            }
        }

        private static boolean isLinkTo(Path file, String target) {
            try {
                return Files.readSymbolicLink(file).toString().equals(target);
            } catch (IOException e) {
                return false; // closed concurrently
            }
        }
    }
}
