/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A {@link Relay} in front of each member, with links that can be cut, delayed or throttled in each direction separately.
 * Data sent over a cut link is buffered and delivered after healing. Thread-safe.
 *
 * <pre>
 * m0 --> proxy for m2 --> m2       All peers reach m2 through one port. The sender is identified by the process
 * m1 --> proxy for m2 --> m2       that owns the client socket or, within one JVM, by its request headers.
 * </pre>
 */
public final class PeerLinks implements AutoCloseable {
    /** The sender of an HTTP request from a member in this JVM, which does not identify itself. */
    public static final int UNKNOWN_SENDER = -1;

    private static final Pattern SENDER_HEADER =
            Pattern.compile("nightjar-peer-urls: http://127\\.0\\.0\\.1:(\\d+)\\D");

    /** Beyond this the sender sees backpressure. */
    private static final int MAX_CHUNKS_IN_FLIGHT = 256;

    private final Map<Direction, SimulatedLink> links = new ConcurrentHashMap<>();
    private final List<PeerPort> ports = new CopyOnWriteArrayList<>();
    private final Map<Integer, Integer> membersByProxyPort = new ConcurrentHashMap<>();

    /** Empty if the members run in this JVM. */
    private final List<ServerUnderTest> members = new CopyOnWriteArrayList<>();

    private record Direction(int from, int to) {}

    private record PeerPort(int member, Relay relay) {}

    /** Returns whether connections can be attributed to processes on this machine. */
    static boolean isSupported() {
        return ProcessSockets.isAvailable();
    }

    /** Opens a proxy to a member that listens on {@code peerPort} and returns the proxy's port. */
    public int openProxy(int member, int peerPort) {
        ServerSocket listener = Relay.listen(Ports.free());
        try {
            listener.setReceiveBufferSize(2 * Relay.MAX_CHUNK_BYTES); // autotuning would hide megabytes from the sender
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        membersByProxyPort.put(listener.getLocalPort(), member);
        Relay relay = new Relay(listener, peerPort, (client, requests) -> {
            int from = members.isEmpty() ? peekSender(requests) : senderOf(client);
            return new Relay.Links(link(from, member), link(member, from), MAX_CHUNKS_IN_FLIGHT);
        });
        ports.add(new PeerPort(member, relay));
        return listener.getLocalPort();
    }

    /** Registers a member's process. Must be called in index order. */
    void add(ServerUnderTest member) {
        members.add(member);
    }

    /** Blocks all traffic from one member to another until {@link #heal}. */
    public void cut(int from, int to) {
        link(from, to).cut();
    }

    /** Delays what one member sends to another, without limiting the bandwidth. */
    public void delay(int from, int to, Duration delay) {
        link(from, to).delay(delay);
    }

    /** Limits the bandwidth from one member to another. All their connections share it. */
    public void throttle(int from, int to, long bitsPerSecond) {
        link(from, to).throttle(bitsPerSecond);
    }

    /** Stalls new and existing connections to a member's peer port. Those that the member opens still work. */
    public void blockPeerPort(int member) {
        relaysOf(member).forEach(Relay::block);
    }

    /** Like {@link #blockPeerPort}, for a firewall that rejects packets with a TCP reset instead of dropping them. */
    public void resetPeerPort(int member) {
        relaysOf(member).forEach(Relay::reject);
    }

    /** Removes all faults. */
    public void heal() {
        ports.forEach(port -> port.relay.heal());
        links.values().forEach(SimulatedLink::heal);
    }

    private SimulatedLink link(int from, int to) {
        return links.computeIfAbsent(new Direction(from, to), _ -> new SimulatedLink());
    }

    private Stream<Relay> relaysOf(int member) {
        return ports.stream().filter(port -> port.member == member).map(PeerPort::relay);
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

    @Override
    public void close() {
        ports.forEach(port -> port.relay.close());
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
