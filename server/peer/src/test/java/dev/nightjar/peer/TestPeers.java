/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.Encryption;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslContext;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Members that run only the peer network, on ephemeral loopback ports, and their shared address book. */
public final class TestPeers implements AddressBook, AutoCloseable {
    public static final long CLUSTER = 0xc1;

    public final EventLoops loops = EventLoops.create(1);
    final EventLoop replicationLoop =
            loops.newDedicatedLoop("replication").all().getFirst();
    public final Map<MemberId, List<ServerUrl>> urls = new ConcurrentHashMap<>();
    final Set<MemberId> removed = ConcurrentHashMap.newKeySet();
    volatile boolean starting;
    private final List<Peer> peers = new ArrayList<>();
    private final Duration deadPeerTimeout;
    private final PeerObserver observer;

    public TestPeers() {
        this(Duration.ofMinutes(1), _ -> new PeerObserver.Traffic() {});
    }

    /**
     * @param deadPeerTimeout how long a peer may be silent before its connection is considered dead
     * @param observer observes the traffic of all members
     */
    TestPeers(Duration deadPeerTimeout, PeerObserver observer) {
        this.deadPeerTimeout = deadPeerTimeout;
        this.observer = observer;
    }

    public record Peer(PeerConnections network, WireServer port) implements AutoCloseable {
        @Override
        public void close() {
            network.close();
            port.shutdown(Duration.ZERO).join();
        }
    }

    /** Starts a plaintext member and registers its new address. */
    Peer start(long id) throws Exception {
        return start(CLUSTER, id);
    }

    /** Starts a plaintext member of any cluster. */
    Peer start(long cluster, long id) throws Exception {
        return start(cluster, new MemberId(id), null, () -> {
            throw new IllegalStateException("no TLS");
        });
    }

    /**
     * Starts a member and registers its new address.
     *
     * @param port the TLS configuration for inbound connections, or null for plaintext
     * @param tls the TLS configuration for outbound connections
     */
    public Peer start(long cluster, MemberId id, @Nullable WireTls port, Supplier<SslContext> tls) throws Exception {
        var network = new PeerConnections(
                cluster,
                id,
                InstantSource.system(),
                this,
                loops,
                replicationLoop,
                new PeerConnections.Limits(deadPeerTimeout, 64 << 20, 256 << 20),
                Runnable::run,
                tls,
                observer);
        var builder = WireServer.builder(loops);
        if (port != null) {
            builder.tls(port);
        }
        WireServer server = network.register(builder)
                .listen(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        port == null ? Encryption.NONE : Encryption.REQUIRED)
                .start();
        int number = ((InetSocketAddress) server.addresses().getFirst()).getPort();
        urls.put(id, List.of(ServerUrl.parse((port == null ? "http" : "https") + "://localhost:" + number)));
        var peer = new Peer(network, server);
        peers.add(peer);
        return peer;
    }

    @Override
    public Map<MemberId, List<ServerUrl>> members() {
        return urls;
    }

    @Override
    public List<ServerUrl> urls(MemberId member) {
        return urls.getOrDefault(member, List.of());
    }

    @Override
    public List<ServerUrl> localUrls() {
        return List.of();
    }

    @Override
    public void recordAdvertisedUrls(MemberId member, List<ServerUrl> advertised) {}

    @Override
    public boolean isRemoved(MemberId member) {
        return removed.contains(member);
    }

    @Override
    public void close() {
        peers.forEach(Peer::close);
        loops.close();
    }

    /** Accepts every peer. */
    @Override
    public @Nullable Handshake handshake() {
        if (starting) {
            return null;
        }
        return new Handshake() {
            @Override
            public ByteBuffer hello() {
                return ByteBuffer.allocate(0);
            }

            @Override
            public CompletableFuture<Void> verify(
                    MemberId peer, PeerChannel channel, ByteBuffer hello, boolean confirmed) {
                return CompletableFuture.completedFuture(null);
            }
        };
    }
}
