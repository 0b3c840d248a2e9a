/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.base.Supervisor;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.UpgradeHandler;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.outbound.SimpleHttpClient;
import dev.nightjar.wire.server.WireServer;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslContext;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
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
 * The {@link PeerNetwork} over TCP, with one connection for each member and channel. Thread-safe.
 *
 * <pre>
 * send --> PeerLink == frames ==> remote peer port --> ChannelService --> handler
 * </pre>
 *
 * <p>The control channel to every member is kept open, so that an election does not wait for a connection and its state
 * shows which members are reachable. The other channels connect on first use. The connections run on two event
 * loops that serve no clients: see {@link PeerChannel#isReplication}.
 */
public final class PeerConnections implements PeerNetwork {

    /** Concurrent requests on an HTTP/2 connection to the peer port. */
    private static final int MAX_CALLS_PER_CONNECTION = 100;

    /** The limit on the response to an upgrade request, which may carry a hello. */
    private static final int MAX_REJECTION_BYTES = 1 << 20;

    private final MemberId self;
    private final AddressBook addressBook;
    private final EventLoop controlLoop;
    private final EventLoop replicationLoop;
    private final Limits limits;
    private final PeerDialer dialer;
    private final PeerObserver observer;
    private final Map<PeerChannel, ChannelService> services = new EnumMap<>(PeerChannel.class);
    private final Map<MemberId, RemotePeer> peers = new ConcurrentHashMap<>();
    private final List<Future<?>> tickTasks;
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
            PeerLink link = link(member, channel);
            link.execute(link::dial);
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
     * @param eventLoops the control loop, on which the peer port should run too
     * @param replicationLoop see {@link PeerNetwork#replicationLoop}
     * @param lookupExecutor runs blocking DNS lookups
     * @param tls supplies the TLS context for each new connection to a secure URL
     */
    public PeerConnections(
            long clusterId,
            MemberId self,
            InstantSource clock,
            AddressBook addressBook,
            EventLoops eventLoops,
            EventLoop replicationLoop,
            Limits limits,
            Executor lookupExecutor,
            Supplier<SslContext> tls,
            PeerObserver observer) {
        this.self = self;
        this.addressBook = addressBook;
        this.controlLoop = eventLoops.all().getFirst();
        this.replicationLoop = replicationLoop;
        this.limits = limits;
        this.observer = observer;
        AtomicLong freeChunkBytes = new AtomicLong(limits.maxIncompleteBytes());
        var client = new SimpleHttpClient(eventLoops, lookupExecutor, MAX_REJECTION_BYTES);
        for (PeerChannel channel : PeerChannel.values()) {
            services.put(
                    channel,
                    new ChannelService(
                            clusterId, self, channel, addressBook, peer -> link(peer, channel), freeChunkBytes));
        }
        dialer = new PeerDialer(
                new PeerProtocol.Sender(clusterId, self),
                addressBook,
                client,
                tls,
                service(PeerChannel.CONTROL)::addressOf,
                clock);
        tickTasks = List.of(
                everyTick(controlLoop, this::tick),
                everyTick(replicationLoop, () -> peers.values().forEach(RemotePeer::tickReplication)));
    }

    private static Future<?> everyTick(EventLoop loop, Runnable task) {
        return loop.scheduleWithFixedDelay(task, 0, RemotePeer.TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Registers the channels on a peer port and sets its limits. */
    public WireServer.Builder register(WireServer.Builder port) {
        WireLimits defaults = WireLimits.defaults();
        Duration pingInterval = limits.deadPeerTimeout().dividedBy(2);
        port.limits(new WireLimits(
                defaults.maxMessageBytes(),
                defaults.maxHeaderListBytes(),
                MAX_CALLS_PER_CONNECTION,
                Duration.ZERO,
                pingInterval,
                pingInterval,
                defaults.streamQueueBytes()));
        return port.upgrade(PeerProtocol.NAME, (request, client) -> {
            for (PeerChannel channel : PeerChannel.values()) {
                if (request.uri().equals(PeerProtocol.path(channel))) {
                    return service(channel).onUpgrade(request, client);
                }
            }
            return new UpgradeHandler.Reject(PeerProtocol.HTTP_REJECTED, "unknown channel", Map.of());
        });
    }

    /**
     * Lets a member without a cluster learn which peers connect to it. Each call is rejected.
     *
     * @param callers receives the peer URLs that a caller advertises, on an event loop
     */
    public static void registerCallerLog(WireServer.Builder port, Consumer<List<ServerUrl>> callers) {
        port.upgrade(PeerProtocol.NAME, (request, _) -> {
            callers.accept(PeerProtocol.readUrls(request.headers()));
            return new UpgradeHandler.Reject(PeerProtocol.HTTP_UNAVAILABLE, PeerProtocol.MEMBER_STARTING, Map.of());
        });
    }

    /** Opens the missing control connections, and closes those of removed members. */
    private void tick() {
        Set<MemberId> members = addressBook.members().keySet();
        for (MemberId member : members) {
            if (!member.equals(self)) {
                link(member, PeerChannel.CONTROL).dial();
            }
        }
        services.values().forEach(ChannelService::disconnectRemovedMembers);
        peers.forEach((member, peer) -> {
            if (members.contains(member)
                    || !addressBook.urls(member).isEmpty()
                    || services.values().stream().anyMatch(service -> service.hasStream(member))) {
                peer.tickControl();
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
        PeerObserver.Traffic traffic = observer.forPeer(member);
        return new RemotePeer(channel -> {
            EventLoop loop = channel.isReplication() ? replicationLoop : controlLoop;
            var context = new PeerStream.Context(member, channel, loop, traffic, service(channel)::handle, limits);
            return new PeerLink(dialer, context, linkListener);
        });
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
        return controlLoop;
    }

    @Override
    public Optional<Executor> replicationLoop() {
        return Optional.of(replicationLoop);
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
        tickTasks.forEach(task -> task.cancel(false));
        services.values().forEach(ChannelService::close);
        peers.values().forEach(RemotePeer::close);
        for (EventLoop loop : List.of(controlLoop, replicationLoop)) {
            if (!loop.isShuttingDown() && !loop.inEventLoop()) {
                Supervisor.current().await(loop.submit(() -> {})); // waits for the links, and for a running handler
            }
        }
    }
}
