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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The network between members over their peer ports. Any thread.
 *
 * <pre>
 * send --> PeerLink, one for each member and lane == HTTP/2 stream ==> the other's port --> LaneService --> handler
 * </pre>
 *
 * <p>The lane for what is urgent is kept open to every member, so that nobody has to connect first when a leader is
 * gone, and so that it is known who can be reached. The others are opened when they are first needed.
 */
public final class PeerConnections implements PeerNetwork {

    /** How often it is seen to that there is a connection to every member, and none of those that were removed. */
    private static final long CARE_MILLIS = 500;

    /** On one connection to the port: members make one there, and people who look at its pages few. */
    private static final int MOST_CALLS = 100;

    private final MemberId self;
    private final AddressBook book;
    private final EventLoops loops;
    private final Duration pings;
    private final PeerDialer dialer;
    private final PeerObserver observer;
    private final Map<PeerLane, LaneService> services = new EnumMap<>(PeerLane.class);
    private final Map<Line, PeerLink> links = new ConcurrentHashMap<>();
    private final Future<?> care;
    private volatile boolean closed;
    private volatile boolean expelled;
    private volatile Consumer<MemberId> endListener = _ -> {};

    private final PeerLink.Findings findings = new PeerLink.Findings() {
        @Override
        public void expelled() {
            expelled = true;
        }

        @Override
        public void ended(MemberId member) {
            endListener.accept(member);
        }
    };

    private record Line(MemberId member, PeerLane lane) {}

    /**
     * @param clusterId of the one that all members have to belong to
     * @param silence a member of which nothing is heard for so long is taken for dead
     * @param lookups runs the search for the addresses of host names, which blocks
     * @param tls what is spoken where a URL asks for it, for each connection anew
     */
    public PeerConnections(
            long clusterId,
            MemberId self,
            AddressBook book,
            EventLoops loops,
            Duration silence,
            Executor lookups,
            Supplier<SslContext> tls,
            PeerObserver observer) {
        this.self = self;
        this.book = book;
        this.loops = loops;
        this.observer = observer;
        // Not dividedBy: it asks BigDecimal, which takes 30 ms when it is first used.
        this.pings = Duration.ofMillis(silence.toMillis() / 2);
        var client =
                new StreamClient(loops, lookups, new StreamClient.Limits(PeerFrames.MAX_MESSAGE_BYTES, silence, pings));
        for (PeerLane lane : PeerLane.values()) {
            services.put(lane, new LaneService(clusterId, self, book, observer));
        }
        dialer = new PeerDialer(new Caller(clusterId, self), book, client, tls, service(PeerLane.CONTROL)::addressOf);
        care = loops.all().getFirst().scheduleAtFixedRate(this::tend, 0, CARE_MILLIS, TimeUnit.MILLISECONDS);
    }

    /**
     * Lets a port answer other members, and sets its limits accordingly.
     *
     * @param mostConnections of members and of whoever else comes there
     */
    public WireServer.Builder serveOn(WireServer.Builder port, int mostConnections) {
        WireLimits usual = WireLimits.defaults();
        port.limits(new WireLimits(
                PeerFrames.MAX_MESSAGE_BYTES,
                usual.maxHeaderListBytes(),
                MOST_CALLS,
                Math.min(mostConnections, usual.maxConnections()),
                Duration.ZERO,
                pings,
                pings,
                usual.streamQueueBytes(),
                usual.unreadBytes()));
        services.forEach((lane, service) -> port.raw(PeerDialer.method(lane), service));
        return port;
    }

    private void tend() {
        for (MemberId member : book.members().keySet()) {
            if (!member.equals(self)) {
                link(member, PeerLane.CONTROL).open();
            }
        }
        services.values().forEach(LaneService::expelRemoved);
        links.forEach((line, link) -> {
            if (book.urls(line.member()).isEmpty() && links.remove(line, link)) {
                link.close();
            }
        });
    }

    private PeerLink link(MemberId member, PeerLane lane) {
        return links.computeIfAbsent(new Line(member, lane), line -> {
            // A member's files keep another loop busy than what is urgent.
            List<EventLoop> all = loops.all();
            int loop = member.hashCode() + (lane == PeerLane.FILES ? 1 : 0);
            return new PeerLink(
                    dialer, member, lane, all.get(Math.floorMod(loop, all.size())), observer.with(member), findings);
        });
    }

    @Override
    public CompletableFuture<ByteBuffer> send(MemberId target, PeerLane lane, ByteBuffer request, Duration timeout) {
        return closed
                ? PeerLink.unreachable("the network is closed")
                : link(target, lane).send(request, timeout);
    }

    @Override
    public void serve(PeerLane lane, PeerHandler handler) {
        service(lane).use(handler);
    }

    private LaneService service(PeerLane lane) {
        LaneService service = services.get(lane);
        if (service == null) {
            throw new IllegalStateException("every lane has a service");
        }
        return service;
    }

    @Override
    public long connectedSinceNanos(MemberId member) {
        PeerLink link = links.get(new Line(member, PeerLane.CONTROL));
        return link == null ? 0 : link.openSinceNanos();
    }

    @Override
    public void whenEnded(Consumer<MemberId> listener) {
        endListener = listener;
    }

    @Override
    public boolean isExpelled() {
        return expelled;
    }

    @Override
    public void close() {
        closed = true;
        care.cancel(false);
        services.values().forEach(LaneService::close);
        links.values().forEach(PeerLink::close);
        for (EventLoop loop : loops.all()) {
            // A handler that was called before is done after this.
            if (!loop.inEventLoop() && !loop.isShuttingDown()) {
                loop.submit(() -> {}).awaitUninterruptibly();
            }
        }
    }
}
