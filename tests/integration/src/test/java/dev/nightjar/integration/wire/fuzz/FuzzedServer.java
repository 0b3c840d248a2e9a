/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.ServerEnvironment;
import dev.nightjar.server.StartupException;
import dev.nightjar.server.metrics.Metrics;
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
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A single-member server in the fuzzer's JVM, accessed through real sockets. Authentication is disabled so that every
 * method parses its request. The server is replaced periodically to discard the state left by inputs. Not thread-safe.
 */
final class FuzzedServer {
    /**
     * Connections before the server is replaced. Inputs can raise alarms, enable authentication or fill the store,
     * which would make code unreachable for later inputs.
     */
    private static final int MAX_CONNECTIONS = 1000;

    private static final long MAX_BYTES = 64 << 20;

    /** The ID under which the fuzzer connects to the peer port. */
    static final long PEER_ID = 2;

    /** Fits into any socket buffer, so reading it cannot unblock the server. */
    private static final int SHORT_RESPONSE_BYTES = 4096;

    private final ByteBuffer readBuffer = ByteBuffer.allocateDirect(64 << 10);
    private @Nullable Instance instance;
    private int connections;
    private long transferredBytes;

    /** Counts the bytes received on the current connection. */
    private long receivedBytes;

    /**
     * A running server.
     *
     * @param hasPeers set once the server has tried to contact another member
     */
    private record Instance(
            NightjarServer server,
            Path directory,
            Identity identity,
            AtomicBoolean hasPeers,
            Map<PeerChannel, PeerNetwork.PeerHandler> handlers) {}

    /**
     * Ensures that a usable server is running. If {@code reset} is set, it is one that has received no input.
     *
     * @return whether a new server was started
     */
    boolean prepare(boolean reset) throws IOException, ConfigException, StartupException, UnusableFilesException {
        Instance current = instance;
        if ((reset && connections > 0)
                || current == null
                || current.hasPeers().get()
                || current.server().leaderTerm() > PeerMessages.MAX_TERM // every Raft message would be stale
                || current.server().stopped().isDone()
                || connections >= MAX_CONNECTIONS
                || transferredBytes >= MAX_BYTES) {
            close();
            start();
            return true;
        }
        return false;
    }

    private void start() throws IOException, ConfigException, StartupException, UnusableFilesException {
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
        Map<PeerChannel, PeerNetwork.PeerHandler> handlers = new ConcurrentHashMap<>();
        var surroundings = new ServerEnvironment(
                _ -> EventLoops.create(1),
                (_, network) -> new InboundOnly(network, hasPeers, handlers),
                MemberDisk.REAL);
        NightjarServer server = NightjarServer.start(config, new Metrics(), surroundings);
        instance = new Instance(server, directory, Identity.read(directory), hasPeers, handlers);
        connections = 0;
        transferredBytes = 0;
        OtherThreads.awaitIdle();
        ErrorRecorder.clear(); // aborting the previous server may have caused errors
    }

    /** Commits a forwarded proposal, bypassing the peer port and its membership check. */
    void propose(byte[] request) {
        var _ = Objects.requireNonNull(running().handlers().get(PeerChannel.WRITES))
                .handle(new MemberId(PEER_ID), ByteBuffer.wrap(request))
                .join();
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
        return running().server().leaderTerm();
    }

    CheckedConnection connectAsClient() throws IOException {
        connections++;
        return new CheckedConnection(clientAddress());
    }

    CheckedConnection connectAsPeer() throws IOException {
        connections++;
        return new CheckedConnection(peerAddress());
    }

    private SocketAddress clientAddress() {
        return running().server().clientAddresses().getFirst();
    }

    private SocketAddress peerAddress() {
        URI url = URI.create(running().server().peerUrls().getFirst().toString());
        return new InetSocketAddress(url.getHost(), url.getPort());
    }

    /** Sends bytes to the client port, and returns the number of bytes received. Any logged error is a finding. */
    long sendAsClient(byte[]... parts) throws IOException {
        long responseBytes = exchange(clientAddress(), parts);
        ErrorRecorder.failOn(_ -> true);
        requireRunning();
        return responseBytes;
    }

    /**
     * Sends bytes to the peer port, and returns the number of bytes received. Its handlers reject a malformed request
     * by throwing and logging an exception.
     */
    long sendAsPeer(byte[]... parts) throws IOException {
        long responseBytes = exchange(peerAddress(), parts);
        ErrorRecorder.failOn(ErrorRecorder.Failure::fatal);
        return responseBytes;
    }

    /** Fails if the server has stopped for any reason other than its removal from the cluster. */
    void requireRunning() {
        CompletableFuture<Throwable> stopped = running().server().stopped();
        if (stopped.isDone() && !(stopped.join() instanceof MemberRemovedException)) {
            throw new AssertionError("the server stopped", stopped.join());
        }
    }

    /** Sends the parts on one connection, waiting for the server to become idle after each. */
    private long exchange(SocketAddress address, byte[]... parts) throws IOException {
        connections++;
        receivedBytes = 0;
        try (SocketChannel socket = SocketChannel.open(address)) {
            socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
            socket.setOption(
                    StandardSocketOptions.SO_LINGER, 0); // sockets in TIME_WAIT would exhaust the ephemeral ports
            socket.configureBlocking(false);
            for (byte[] part : parts) {
                transferredBytes += part.length;
                ByteBuffer unsent = ByteBuffer.wrap(part);
                while (transfer(socket, unsent)) {
                    OtherThreads.awaitIdle();
                }
            }
        }
        OtherThreads.awaitIdle();
        return receivedBytes;
    }

    /** Reads and writes without blocking. Returns whether this may have created work for the server. */
    private boolean transfer(SocketChannel socket, ByteBuffer unsent) {
        long read = receivedBytes;
        int written = unsent.position();
        try {
            while (socket.read(readBuffer.clear()) > 0) {
                receivedBytes += readBuffer.position();
            }
            socket.write(unsent);
        } catch (IOException e) {
            return false; // the server may close a connection at any point of a malformed request
        }
        return unsent.position() > written || receivedBytes - read > SHORT_RESPONSE_BYTES;
    }

    /** Serves peer requests but sends none, because peer addresses are generated by the fuzzer. */
    private record InboundOnly(PeerNetwork network, AtomicBoolean hasPeers, Map<PeerChannel, PeerHandler> handlers)
            implements PeerNetwork {
        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, PeerChannel channel, ByteBuffer request, Duration timeout) {
            if (target.value() != PEER_ID) {
                hasPeers.set(true);
            }
            return CompletableFuture.failedFuture(
                    new PeerException(PeerException.Reason.UNREACHABLE, "cannot reach " + target, null));
        }

        @Override
        public void serve(PeerChannel channel, PeerHandler handler) {
            handlers.put(channel, handler);
            network.serve(channel, handler);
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
