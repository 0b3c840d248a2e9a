/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartFailure;
import dev.nightjar.server.Surroundings;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.node.datadir.MemberDisk;
import dev.nightjar.server.node.datadir.MemberRemovedException;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import dev.nightjar.server.peer.PeerLane;
import dev.nightjar.server.peer.PeerNetwork;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.wire.EventLoops;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A single-member server in the fuzzer's JVM, reached through its real sockets. Authentication is off, so that every
 * method gets to parse its request. It is replaced when inputs have changed it too much. Used by one thread.
 */
final class FuzzedServer {
    /** Inputs can raise alarms, enable authentication or fill the store, which would shield code from later ones. */
    private static final int MAX_CONNECTIONS = 1000;

    private static final long MAX_BYTES = 64 << 20;

    /** So much fits into any socket buffer, and is kept for {@link Response#require}. */
    private static final int SHORT_RESPONSE_BYTES = 4096;

    private final ByteBuffer readBuffer = ByteBuffer.allocateDirect(64 << 10);
    private @Nullable Instance instance;
    private int connections;
    private long transferredBytes;

    /** @param hasPeers set when the server has tried to reach another member */
    private record Instance(NightjarServer server, Path directory, Identity identity, AtomicBoolean hasPeers) {}

    /** @param start the first bytes, one character each */
    record Response(long bytes, String start) {
        void require(String text) {
            if (!start.contains(text)) {
                throw new AssertionError("expected " + text + " in the response " + start);
            }
        }
    }

    /** Makes sure that a usable server runs; a new one if {@code reset} is set. */
    void prepare(boolean reset) throws IOException, ConfigException, StartFailure, UnusableFilesException {
        Instance current = instance;
        if ((reset && connections > 0)
                || current == null
                || current.hasPeers().get()
                || current.server().stopped().isDone()
                || connections >= MAX_CONNECTIONS
                || transferredBytes >= MAX_BYTES) {
            close();
            start();
        }
    }

    private void start() throws IOException, ConfigException, StartFailure, UnusableFilesException {
        ErrorRecorder.clear();
        Path directory = FreshServer.newDirectory();
        ServerConfig config = ServerConfig.of(Map.of(
                "data-dir", directory.toString(),
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0",
                "listen-peer-urls", "http://127.0.0.1:0",
                "election-timeout", "50000",
                "bcrypt-cost", "4",
                "unsafe-no-fsync", "true"));
        var hasPeers = new AtomicBoolean();
        var surroundings = new Surroundings(
                () -> EventLoops.create(1), (_, network) -> new InboundOnly(network, hasPeers), MemberDisk.REAL);
        NightjarServer server = NightjarServer.start(config, new Metrics(), surroundings);
        instance = new Instance(server, directory, Identity.read(directory), hasPeers);
        connections = 0;
        transferredBytes = 0;
        OtherThreads.awaitIdle();
        ErrorRecorder.clear(); // the previous server may have been stopped in the middle of its work
    }

    void close() {
        Instance current = instance;
        if (current != null) {
            instance = null;
            current.server().abort();
            FreshServer.deleteTree(current.directory());
        }
    }

    private Instance running() {
        return Objects.requireNonNull(instance, "prepare was not called");
    }

    Identity identity() {
        return running().identity();
    }

    long leadingTerm() {
        return running().server().leadingTerm();
    }

    /** Sends bytes to the client port. Any error that the server logs is a finding. */
    Response sendAsClient(byte[]... parts) throws IOException {
        Response response = exchange(running().server().clientAddresses().getFirst(), parts);
        ErrorRecorder.failOn(_ -> true);
        requireRunning();
        return response;
    }

    /** Sends bytes to the peer port, whose handlers reject a malformed request by throwing and logging an exception. */
    Response sendAsPeer(byte[]... parts) throws IOException {
        URI url = URI.create(running().server().peerUrls().getFirst().toString());
        Response response = exchange(new InetSocketAddress(url.getHost(), url.getPort()), parts);
        ErrorRecorder.failOn(ErrorRecorder.Failure::fatal);
        return response;
    }

    /** Fails if the server has stopped, unless it was asked to by its removal from the cluster. */
    void requireRunning() {
        CompletableFuture<Throwable> stopped = running().server().stopped();
        if (stopped.isDone() && !(stopped.join() instanceof MemberRemovedException)) {
            throw new AssertionError("the server stopped", stopped.join());
        }
    }

    /** Uses one connection. Each part is sent when the server is done with the one before. */
    private Response exchange(SocketAddress address, byte[]... parts) throws IOException {
        connections++;
        var response = new ResponseSink();
        try (SocketChannel socket = SocketChannel.open(address)) {
            socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
            socket.setOption(StandardSocketOptions.SO_LINGER, 0); // TIME_WAIT would use up the ports
            socket.configureBlocking(false);
            for (byte[] part : parts) {
                transferredBytes += part.length;
                ByteBuffer unsent = ByteBuffer.wrap(part);
                while (transfer(socket, unsent, response)) {
                    OtherThreads.awaitIdle();
                }
            }
        }
        OtherThreads.awaitIdle();
        return new Response(response.bytes, response.start.toString());
    }

    /** Reads and writes what is possible without waiting; returns whether that may have given the server work. */
    private boolean transfer(SocketChannel socket, ByteBuffer unsent, ResponseSink response) {
        long read = response.bytes;
        int written = unsent.position();
        try {
            while (socket.read(readBuffer.clear()) > 0) {
                response.add(readBuffer.flip());
            }
            socket.write(unsent);
        } catch (IOException e) {
            return false; // the server may close a connection at any point of a malformed request
        }
        return unsent.position() > written || response.bytes - read > SHORT_RESPONSE_BYTES;
    }

    private static final class ResponseSink {
        private final StringBuilder start = new StringBuilder();
        private long bytes;

        void add(ByteBuffer chunk) {
            bytes += chunk.remaining();
            if (start.length() < SHORT_RESPONSE_BYTES) {
                start.append(ISO_8859_1.decode(chunk));
            }
        }
    }

    /** Serves requests of peers but sends none: their addresses are made up by the fuzzer. */
    private record InboundOnly(PeerNetwork network, AtomicBoolean hasPeers) implements PeerNetwork {
        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, PeerLane lane, ByteBuffer request, Duration timeout) {
            hasPeers.set(true);
            return PeerNetwork.none().send(target, lane, request, timeout);
        }

        @Override
        public void serve(PeerLane lane, PeerHandler handler) {
            network.serve(lane, handler);
        }

        @Override
        public long connectedSinceNanos(MemberId member) {
            return 0;
        }

        @Override
        public void close() {
            network.close();
        }
    }
}
