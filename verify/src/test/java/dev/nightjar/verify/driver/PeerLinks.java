/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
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
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * TCP proxies between cluster members that can cut or delay each direction separately. Data sent over a cut link is
 * buffered and delivered after healing, as TCP retransmission would do. Thread-safe.
 *
 * <pre>
 * m0 --> proxy for m2 --> m2       All peers reach m2 through one port. The sender is
 * m1 --> proxy for m2 --> m2       identified by the process that owns the client socket.
 * </pre>
 */
public final class PeerLinks implements AutoCloseable {
    /** Beyond this the sender sees backpressure. */
    private static final int MAX_CHUNKS_IN_FLIGHT = 256;

    private final List<ServerSocket> listeners = new ArrayList<>();
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();

    private final List<ServerUnderTest> members = new CopyOnWriteArrayList<>();

    /**
     * Copy-on-write. Replaced under this object's monitor, on which senders over a cut link wait; read without locking.
     */
    private volatile Set<Direction> cut = Set.of();

    private final Map<Direction, Duration> delays = new ConcurrentHashMap<>();

    private record Direction(int from, int to) {}

    PeerLinks() {}

    /** Returns whether connections can be attributed to processes on this machine. */
    static boolean isSupported() {
        return ProcessSockets.isAvailable();
    }

    /** Opens a proxy to a member that listens on {@code peerPort} and returns the proxy's port. */
    synchronized int openProxy(int member, int peerPort) {
        try {
            ServerSocket listener = new ServerSocket(Ports.free(), 50, InetAddress.getLoopbackAddress());
            listeners.add(listener);
            Thread.ofVirtual().name("peer-link-" + member).start(() -> accept(listener, member, peerPort));
            return listener.getLocalPort();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Registers a member. Must be called in index order. */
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

    /** Removes all cuts and delays. */
    public synchronized void heal() {
        delays.clear();
        cut = Set.of();
        notifyAll();
    }

    private boolean isCut(Direction direction) {
        return cut.contains(direction);
    }

    private void awaitUncut(Direction direction) {
        if (isCut(direction)) {
            awaitHealing(direction);
        }
    }

    private synchronized void awaitHealing(Direction direction) {
        try {
            while (isCut(direction)) {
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
        int from = senderOf(client);
        Direction forward = new Direction(from, to);
        Direction backward = new Direction(to, from);
        if (from < 0 || isCut(forward) || isCut(backward)) {
            awaitUncut(forward);
            awaitUncut(backward);
            reset(client);
            return;
        }
        try (client;
                Socket server = new Socket(InetAddress.getLoopbackAddress(), peerPort)) {
            sockets.add(server);
            client.setTcpNoDelay(true);
            server.setTcpNoDelay(true);
            Thread backwardCopier = Thread.ofVirtual().start(() -> copy(server, client, backward));
            copy(client, server, forward);
            backwardCopier.join();
            sockets.remove(server);
        } catch (IOException e) {
            reset(client); // the member is not listening
        } catch (InterruptedException e) {
            throw new IllegalStateException("peer link thread interrupted", e);
        }
        sockets.remove(client);
    }

    /** Returns the index of the member that opened the connection, or -1 if its process has exited. */
    private int senderOf(Socket client) {
        try {
            String socket = ProcessSockets.clientSocketName(client).orElse("");
            for (int i = 0; i < members.size(); i++) {
                if (members.get(i).isAlive()
                        && ProcessSockets.hasSocket(members.get(i).pid(), socket)) {
                    return i;
                }
            }
        } catch (IOException e) {
            // The process has just exited.
        }
        return -1;
    }

    /** Copies one direction of a connection, including its end or its reset. */
    private void copy(Socket from, Socket to, Direction direction) {
        byte[] buffer = new byte[64 << 10];
        Semaphore chunksInFlight = new Semaphore(MAX_CHUNKS_IN_FLIGHT);
        try (ExecutorService writer =
                Executors.newSingleThreadExecutor(Thread.ofVirtual().factory())) {
            try {
                InputStream in = from.getInputStream();
                for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
                    byte[] chunk = Arrays.copyOf(buffer, count);
                    chunksInFlight.acquireUninterruptibly();
                    writer.execute(
                            delivery(direction, to, () -> to.getOutputStream().write(chunk)));
                    writer.execute(chunksInFlight::release);
                }
                writer.execute(delivery(direction, to, to::shutdownOutput));
            } catch (IOException e) {
                writer.execute(delivery(direction, to, () -> reset(to)));
            }
        }
    }

    @FunctionalInterface
    private interface Write {
        void run() throws IOException;
    }

    /**
     * Returns a task that runs the write once the link's delay, counted from now, has elapsed and the link is not cut.
     */
    private Runnable delivery(Direction direction, Socket to, Write write) {
        long dueNanos = System.nanoTime()
                + delays.getOrDefault(direction, Duration.ZERO).toNanos();
        return () -> {
            while (dueNanos - System.nanoTime() > 0) {
                LockSupport.parkNanos(dueNanos - System.nanoTime());
            }
            awaitUncut(direction);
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
