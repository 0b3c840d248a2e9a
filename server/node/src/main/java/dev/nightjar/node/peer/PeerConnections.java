/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.peer;

import dev.nightjar.base.Supervisor;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.outbound.StreamClient;
import dev.nightjar.wire.server.WireServer;
import io.grpc.Status;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslContext;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The {@link PeerNetwork} over HTTP/2, with one connection for each member and channel. Thread-safe.
 *
 * <pre>
 * send --> PeerLink == HTTP/2 stream ==> remote peer port --> ChannelService --> handler
 * </pre>
 *
 * <p>The control channel to every member is kept open, so that an election does not wait for a connection and its state
 * shows which members are reachable. The other channels connect on first use. All connections share one event loop,
 * which serves no clients, so that their work cannot delay heartbeats.
 */
public final class PeerConnections implements PeerNetwork {

    /** Concurrent calls per inbound connection. A member makes one, and an HTTP client a few. */
    private static final int MAX_CALLS_PER_CONNECTION = 100;

    private final MemberId self;
    private final AddressBook addressBook;
    private final EventLoop eventLoop;
    private final Duration pingInterval;
    private final PeerDialer dialer;
    private final PeerObserver observer;
    private final Map<PeerChannel, ChannelService> services = new EnumMap<>(PeerChannel.class);
    private final Map<MemberId, RemotePeer> peers = new ConcurrentHashMap<>();
    private final Future<?> tickTask;
    private volatile boolean closed;
    private volatile boolean localMemberRemoved;
    private volatile Consumer<MemberId> exitListener = _ -> {};

    private final PeerLink.Listener linkListener = new PeerLink.Listener() {
        @Override
        public void onLocalMemberRemoved() {
            localMemberRemoved = true;
        }

        @Override
        public void onPeerExit(MemberId member) {
            exitListener.accept(member);
        }

        @Override
        public void onDialRequest(MemberId member, PeerChannel channel) {
            link(member, channel).dial();
        }
    };

    /**
     * The limits of each stream.
     *
     * @param deadPeerTimeout how long a peer may be silent before its connection is considered dead
     * @param maxPendingBytes the size of the requests in progress at which reading pauses
     * @param maxIncompleteBytes the size of the incomplete messages on all inbound streams together
     */
    public record Limits(Duration deadPeerTimeout, long maxPendingBytes, long maxIncompleteBytes) {}

    /**
     * Creates the network and starts connecting to the members in {@code addressBook}.
     *
     * @param clusterId the cluster that peers must belong to
     * @param clock the wall clock that keepalives report
     * @param eventLoops the peer event loop, on which the peer port must run too
     * @param lookupExecutor runs blocking DNS lookups
     * @param tls supplies the TLS context for each new connection to a secure URL
     */
    public PeerConnections(
            long clusterId,
            MemberId self,
            InstantSource clock,
            AddressBook addressBook,
            EventLoops eventLoops,
            Limits limits,
            Executor lookupExecutor,
            Supplier<SslContext> tls,
            PeerObserver observer) {
        if (eventLoops.all().size() != 1) {
            throw new IllegalArgumentException("the peer network needs exactly one event loop");
        }
        this.self = self;
        this.addressBook = addressBook;
        this.eventLoop = eventLoops.all().getFirst();
        this.observer = observer;
        AtomicLong freeChunkBytes = new AtomicLong(limits.maxIncompleteBytes());
        Duration deadPeerTimeout = limits.deadPeerTimeout();
        this.pingInterval = deadPeerTimeout.dividedBy(2);
        var client = new StreamClient(
                eventLoops,
                lookupExecutor,
                new StreamClient.Limits(
                        PeerProtocol.MAX_MESSAGE_BYTES,
                        deadPeerTimeout,
                        deadPeerTimeout.dividedBy(StreamClient.KEEPALIVE_INTERVALS)));
        for (PeerChannel channel : PeerChannel.values()) {
            services.put(
                    channel,
                    new ChannelService(
                            clusterId,
                            self,
                            channel,
                            addressBook,
                            observer,
                            peer -> link(peer, channel),
                            limits.maxPendingBytes(),
                            freeChunkBytes));
        }
        dialer = new PeerDialer(
                new PeerProtocol.Sender(clusterId, self),
                addressBook,
                client,
                tls,
                service(PeerChannel.CONTROL)::addressOf,
                limits.maxPendingBytes(),
                clock);
        tickTask = eventLoop.scheduleWithFixedDelay(this::tick, 0, RemotePeer.TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Registers the channels on a peer port and sets its limits. */
    public WireServer.Builder register(WireServer.Builder port) {
        WireLimits defaults = WireLimits.defaults();
        port.limits(new WireLimits(
                PeerProtocol.MAX_MESSAGE_BYTES,
                defaults.maxHeaderListBytes(),
                MAX_CALLS_PER_CONNECTION,
                Duration.ZERO,
                pingInterval,
                pingInterval,
                defaults.streamQueueBytes()));
        services.forEach((channel, service) -> port.addMethod(PeerProtocol.methodName(channel), service));
        return port;
    }

    /**
     * Lets a member without a cluster learn which peers connect to it. Each call is rejected.
     *
     * @param callers receives the peer URLs that a caller advertises, on an event loop
     */
    public static void registerCallerLog(WireServer.Builder port, Consumer<List<ServerUrl>> callers) {
        for (PeerChannel channel : PeerChannel.values()) {
            port.addMethod(PeerProtocol.methodName(channel), (call, headers) -> {
                callers.accept(PeerProtocol.readUrls(headers));
                call.finish(Status.UNAVAILABLE.withDescription(PeerProtocol.MEMBER_STARTING));
                return RawCall.Listener.NOOP;
            });
        }
    }

    /** Opens the missing control connections, and closes those of removed members. */
    private void tick() {
        Set<MemberId> members = addressBook.members().keySet();
        for (MemberId member : members) {
            if (!member.equals(self)) {
                link(member, PeerChannel.CONTROL).dial();
            }
        }
        services.values().forEach(ChannelService::rejectRemovedMembers);
        peers.forEach((member, peer) -> {
            if (members.contains(member)
                    || !addressBook.urls(member).isEmpty()
                    || services.values().stream().anyMatch(service -> service.hasStream(member))) {
                peer.tick();
            } else {
                peers.remove(member);
                peer.close();
            }
        });
    }

    private PeerLink link(MemberId member, PeerChannel channel) {
        return peers.computeIfAbsent(member, this::newPeer).link(channel);
    }

    private RemotePeer newPeer(MemberId member) {
        return new RemotePeer(channel ->
                new PeerLink(dialer, member, channel, eventLoop, observer, service(channel)::handle, linkListener));
    }

    @Override
    public CompletableFuture<ByteBuffer> send(
            MemberId target, PeerChannel channel, ByteBuffer request, Duration timeout) {
        return closed
                ? PeerLink.unreachable("the network is closed")
                : link(target, channel).send(request, timeout);
    }

    @Override
    public void sendOneWay(MemberId target, PeerChannel channel, ByteBuffer request) {
        RemotePeer peer = peers.get(target);
        if (peer != null) {
            peer.link(channel).sendOneWay(request);
        }
    }

    @Override
    public OptionalLong clockMillis(MemberId member) {
        RemotePeer peer = peers.get(member);
        return peer == null
                ? OptionalLong.empty()
                : peer.link(PeerChannel.CONTROL).peerClockMillis();
    }

    @Override
    public Executor eventLoop() {
        return eventLoop;
    }

    @Override
    public boolean isReachable(MemberId member) {
        return !closed
                && (connectedSinceNanos(member) != 0
                        || service(PeerChannel.CONTROL).hasStream(member));
    }

    @Override
    public void serve(PeerChannel channel, PeerHandler handler) {
        service(channel).setHandler(handler);
    }

    private ChannelService service(PeerChannel channel) {
        return Objects.requireNonNull(services.get(channel));
    }

    @Override
    public long connectedSinceNanos(MemberId member) {
        RemotePeer peer = peers.get(member);
        return peer == null ? 0 : peer.link(PeerChannel.CONTROL).openSinceNanos();
    }

    @Override
    public void setExitListener(Consumer<MemberId> listener) {
        exitListener = listener;
    }

    @Override
    public boolean isLocalMemberRemoved() {
        return localMemberRemoved;
    }

    @Override
    public void close() {
        closed = true;
        tickTask.cancel(false);
        services.values().forEach(ChannelService::close);
        if (!eventLoop.isShuttingDown()) {
            var linksClosed = eventLoop.submit(() -> peers.values().forEach(RemotePeer::close));
            if (!eventLoop.inEventLoop()) {
                Supervisor.current().await(linksClosed); // also waits for a handler that is still running
            }
        }
    }
}
