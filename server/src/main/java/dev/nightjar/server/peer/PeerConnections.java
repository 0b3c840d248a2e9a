/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.client.StreamClient;
import dev.nightjar.wire.server.WireServer;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslContext;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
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
 * shows which members are reachable. The other channels connect on first use.
 */
public final class PeerConnections implements PeerNetwork {

    /** The interval at which missing control connections are opened and those of removed members are closed. */
    private static final long RECONCILE_INTERVAL_MILLIS = 500;

    /** Concurrent calls per inbound connection. A member makes one, and an HTTP client a few. */
    private static final int MAX_CALLS_PER_CONNECTION = 100;

    private final MemberId self;
    private final AddressBook addressBook;
    private final EventLoops eventLoops;
    private final Duration pingInterval;
    private final PeerDialer dialer;
    private final PeerObserver observer;
    private final Map<PeerChannel, ChannelService> services = new EnumMap<>(PeerChannel.class);
    private final Map<LinkKey, PeerLink> links = new ConcurrentHashMap<>();
    private final Future<?> reconcileTask;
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
    };

    private record LinkKey(MemberId member, PeerChannel channel) {}

    /**
     * Creates the network and starts connecting to the members in {@code addressBook}.
     *
     * @param clusterId the cluster that peers must belong to
     * @param deadPeerTimeout how long a peer may be silent before its connection is considered dead
     * @param lookupExecutor runs blocking DNS lookups
     * @param tls supplies the TLS context for each new connection to a secure URL
     */
    public PeerConnections(
            long clusterId,
            MemberId self,
            AddressBook addressBook,
            EventLoops eventLoops,
            Duration deadPeerTimeout,
            Executor lookupExecutor,
            Supplier<SslContext> tls,
            PeerObserver observer) {
        this.self = self;
        this.addressBook = addressBook;
        this.eventLoops = eventLoops;
        this.observer = observer;
        // Duration.dividedBy initializes BigDecimal, which would add 30 ms to startup.
        this.pingInterval = Duration.ofMillis(deadPeerTimeout.toMillis() / 2);
        var client = new StreamClient(
                eventLoops,
                lookupExecutor,
                new StreamClient.Limits(PeerProtocol.MAX_MESSAGE_BYTES, deadPeerTimeout, pingInterval));
        for (PeerChannel channel : PeerChannel.values()) {
            services.put(channel, new ChannelService(clusterId, self, addressBook, observer));
        }
        dialer = new PeerDialer(
                new PeerProtocol.Sender(clusterId, self),
                addressBook,
                client,
                tls,
                service(PeerChannel.CONTROL)::addressOf);
        reconcileTask = eventLoops
                .all()
                .getFirst()
                .scheduleAtFixedRate(this::reconcile, 0, RECONCILE_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
    }

    /**
     * Registers the channels on a peer port and sets its limits.
     *
     * @param maxConnections the limit on inbound connections, from members and HTTP clients together
     */
    public WireServer.Builder register(WireServer.Builder port, int maxConnections) {
        WireLimits defaults = WireLimits.defaults();
        port.limits(new WireLimits(
                PeerProtocol.MAX_MESSAGE_BYTES,
                defaults.maxHeaderListBytes(),
                MAX_CALLS_PER_CONNECTION,
                Math.min(maxConnections, defaults.maxConnections()),
                Duration.ZERO,
                pingInterval,
                pingInterval,
                defaults.streamQueueBytes(),
                defaults.backlogBytes()));
        services.forEach((channel, service) -> port.addMethod(PeerProtocol.methodName(channel), service));
        return port;
    }

    private void reconcile() {
        for (MemberId member : addressBook.members().keySet()) {
            if (!member.equals(self)) {
                link(member, PeerChannel.CONTROL).open();
            }
        }
        services.values().forEach(ChannelService::rejectRemovedMembers);
        links.forEach((key, link) -> {
            if (addressBook.urls(key.member()).isEmpty() && links.remove(key, link)) {
                link.close();
            }
        });
    }

    private PeerLink link(MemberId member, PeerChannel channel) {
        return links.computeIfAbsent(new LinkKey(member, channel), key -> {
            // Keep snapshot traffic off the event loop that serves the member's latency-sensitive channels.
            List<EventLoop> all = eventLoops.all();
            int index = member.hashCode() + (channel == PeerChannel.FILES ? 1 : 0);
            return new PeerLink(
                    dialer,
                    member,
                    channel,
                    all.get(Math.floorMod(index, all.size())),
                    observer.forPeer(member),
                    linkListener);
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
    public void serve(PeerChannel channel, PeerHandler handler) {
        service(channel).setHandler(handler);
    }

    private ChannelService service(PeerChannel channel) {
        return Objects.requireNonNull(services.get(channel));
    }

    @Override
    public long connectedSinceNanos(MemberId member) {
        PeerLink link = links.get(new LinkKey(member, PeerChannel.CONTROL));
        return link == null ? 0 : link.openSinceNanos();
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
        reconcileTask.cancel(false);
        services.values().forEach(ChannelService::close);
        links.values().forEach(PeerLink::close);
        for (EventLoop eventLoop : eventLoops.all()) {
            // Wait for handlers that are still running on the event loop.
            if (!eventLoop.inEventLoop() && !eventLoop.isShuttingDown()) {
                eventLoop.submit(() -> {}).awaitUninterruptibly();
            }
        }
    }
}
