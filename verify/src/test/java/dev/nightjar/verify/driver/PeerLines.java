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
 * The lines between the members of a cluster, for tests that cut them, each way on its own. What is said on a line that
 * is cut waits in it, as in a network that sends again what was lost, and arrives when the line is whole. Two threads
 * for each connection; its methods are for any thread.
 *
 * <pre>
 * m0 --> port for m2 --> m2        everybody reaches m2 through the same port:
 * m1 --> port for m2 --> m2        whose process has dialled tells who speaks
 * </pre>
 */
public final class PeerLines implements AutoCloseable {
    /** Beyond this the sender sees backpressure. */
    private static final int MAX_CHUNKS_IN_FLIGHT = 256;

    private final List<ServerSocket> ports = new ArrayList<>();
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();

    private final List<ServerUnderTest> members = new CopyOnWriteArrayList<>();

    /**
     * Replaced under the lock of this, where those wait who speak on a line that is cut; read by all others without.
     */
    private volatile Set<Way> cut = Set.of();

    private final Map<Way, Duration> delays = new ConcurrentHashMap<>();

    private record Way(int from, int to) {}

    PeerLines() {}

    /** Returns whether connections can be attributed to processes on this machine. */
    static boolean isSupported() {
        return ProcessSockets.areKnown();
    }

    /** Opens the port through which the others reach a member that listens at {@code peerPort}; returns its number. */
    synchronized int lead(int member, int peerPort) {
        try {
            ServerSocket port = new ServerSocket(Ports.free(), 50, InetAddress.getLoopbackAddress());
            ports.add(port);
            Thread.ofVirtual().name("lines to " + member).start(() -> accept(port, member, peerPort));
            return port.getLocalPort();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Makes the next member known, in the order of their numbers. */
    void add(ServerUnderTest member) {
        members.add(member);
    }

    /** From now on nothing that one member says reaches the other. */
    public synchronized void cut(int from, int to) {
        Set<Way> more = new HashSet<>(cut);
        more.add(new Way(from, to));
        cut = more;
    }

    /** Delays what one member sends to another, without limiting the bandwidth. */
    public void delay(int from, int to, Duration delay) {
        delays.put(new Way(from, to), delay);
    }

    /** Makes all lines whole and fast. */
    public synchronized void heal() {
        delays.clear();
        cut = Set.of();
        notifyAll();
    }

    private boolean isCut(Way way) {
        return cut.contains(way);
    }

    private void awaitWhole(Way way) {
        if (isCut(way)) {
            awaitHealing(way);
        }
    }

    private synchronized void awaitHealing(Way way) {
        try {
            while (isCut(way)) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("nobody interrupts a line", e);
        }
    }

    private void accept(ServerSocket port, int to, int peerPort) {
        try {
            while (true) {
                Socket caller = port.accept();
                sockets.add(caller);
                Thread.ofVirtual().start(() -> connect(caller, to, peerPort));
            }
        } catch (IOException e) {
            // The port is closed, and with it the cluster.
        }
    }

    /**
     * A connection needs both ways to begin. Where one is cut, the caller hears nothing, and then that it was in vain.
     */
    private void connect(Socket caller, int to, int peerPort) {
        int from = memberAt(caller);
        Way there = new Way(from, to);
        Way back = new Way(to, from);
        if (from < 0 || isCut(there) || isCut(back)) {
            awaitWhole(there);
            awaitWhole(back);
            reset(caller);
            return;
        }
        try (caller;
                Socket called = new Socket(InetAddress.getLoopbackAddress(), peerPort)) {
            sockets.add(called);
            caller.setTcpNoDelay(true);
            called.setTcpNoDelay(true);
            Thread answers = Thread.ofVirtual().start(() -> handOn(called, caller, back));
            handOn(caller, called, there);
            answers.join();
            sockets.remove(called);
        } catch (IOException e) {
            reset(caller); // nobody is there
        } catch (InterruptedException e) {
            throw new IllegalStateException("nobody interrupts a line", e);
        }
        sockets.remove(caller);
    }

    /** The member whose process has dialled, or -1 if it is gone already. */
    private int memberAt(Socket caller) {
        try {
            String socket = ProcessSockets.dialler(caller).orElse("");
            for (int i = 0; i < members.size(); i++) {
                if (members.get(i).isAlive()
                        && ProcessSockets.holds(members.get(i).pid(), socket)) {
                    return i;
                }
            }
        } catch (IOException e) {
            // The process has ended in this moment.
        }
        return -1;
    }

    /** Copies one direction of a connection, including its end or its reset. */
    private void handOn(Socket from, Socket to, Way way) {
        byte[] buffer = new byte[64 << 10];
        Semaphore chunksInFlight = new Semaphore(MAX_CHUNKS_IN_FLIGHT);
        try (ExecutorService writer =
                Executors.newSingleThreadExecutor(Thread.ofVirtual().factory())) {
            try {
                InputStream in = from.getInputStream();
                for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
                    byte[] chunk = Arrays.copyOf(buffer, count);
                    chunksInFlight.acquireUninterruptibly();
                    writer.execute(delivery(way, to, () -> to.getOutputStream().write(chunk)));
                    writer.execute(chunksInFlight::release);
                }
                writer.execute(delivery(way, to, to::shutdownOutput));
            } catch (IOException e) {
                writer.execute(delivery(way, to, () -> reset(to)));
            }
        }
    }

    @FunctionalInterface
    private interface Write {
        void run() throws IOException;
    }

    /** A task that runs a write once the delay has passed, counted from now, and the line is whole. */
    private Runnable delivery(Way way, Socket to, Write write) {
        long dueNanos =
                System.nanoTime() + delays.getOrDefault(way, Duration.ZERO).toNanos();
        return () -> {
            while (dueNanos - System.nanoTime() > 0) {
                LockSupport.parkNanos(dueNanos - System.nanoTime());
            }
            awaitWhole(way);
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
            // It is closed already.
        }
    }

    @Override
    public void close() {
        synchronized (this) {
            for (ServerSocket port : ports) {
                try {
                    port.close();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        }
        sockets.forEach(PeerLines::reset);
        heal();
    }

    /**
     * Which process is at the other end of a connection on this machine. Linux only, by its {@code /proc}. Stateless.
     */
    private static final class ProcessSockets {
        /** The same for IPv4 and for IPv6, which Java uses for both. */
        private static final List<Path> TABLES = List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));

        /** Columns of a table. */
        private static final int LOCAL = 1;

        private static final int REMOTE = 2;
        private static final int INODE = 9;

        private ProcessSockets() {}

        static boolean areKnown() {
            return Files.isReadable(TABLES.getFirst());
        }

        /** The name of the socket from which an accepted connection was dialled; nothing if it is closed already. */
        static Optional<String> dialler(Socket accepted) throws IOException {
            String local = port(accepted.getPort());
            String remote = port(accepted.getLocalPort());
            for (Path table : TABLES) {
                for (String line : Files.readAllLines(table)) {
                    if (line.contains(local) && line.contains(remote)) { // few of many are worth a closer look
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

        /** Whether a process has a socket. */
        static boolean holds(long pid, String socket) throws IOException {
            try (Stream<Path> open = Files.list(Path.of("/proc/" + pid + "/fd"))) {
                return open.anyMatch(file -> isLinkTo(file, socket));
            }
        }

        private static boolean isLinkTo(Path file, String target) {
            try {
                return Files.readSymbolicLink(file).toString().equals(target);
            } catch (IOException e) {
                return false; // closed meanwhile
            }
        }
    }
}
