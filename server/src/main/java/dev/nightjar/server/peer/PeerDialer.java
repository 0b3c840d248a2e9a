/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.wire.client.ClientStream;
import dev.nightjar.wire.client.StreamClient;
import io.netty.channel.EventLoop;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.ssl.SslContext;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.SocketAddress;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Opens streams to members, wherever the address book has them at that moment. Called on the loops.
 *
 * @param self who calls
 * @param inboundAddresses where a member's own connection to this one comes from, if it has one
 */
record PeerDialer(
        Caller self,
        AddressBook book,
        StreamClient client,
        Supplier<SslContext> tls,
        Function<MemberId, Optional<InetAddress>> inboundAddresses) {

    /** The name of a lane's method. */
    static String method(PeerLane lane) {
        return "nightjar.Peer/" + lane.name().charAt(0)
                + lane.name().substring(1).toLowerCase(Locale.ROOT);
    }

    /**
     * Opens a stream.
     *
     * @param attempt of a member's addresses, each has its turn
     * @throws NoRouteToHostException if the member has none
     */
    ClientStream dial(MemberId target, PeerLane lane, int attempt, EventLoop loop, ClientStream.Listener listener)
            throws NoRouteToHostException {
        List<ServerUrl> urls = book.urls(target);
        if (urls.isEmpty()) {
            throw new NoRouteToHostException("no address of member " + target + " is known");
        }
        ServerUrl url = urls.get(attempt % urls.size());
        SocketAddress address = url.scheme().local()
                ? new DomainSocketAddress(url.socketPath())
                : InetSocketAddress.createUnresolved(url.host(), url.port());
        // DNS may lag behind a member that has moved. Its inbound address is tried only every other time, because
        // behind NAT another server may accept connections there.
        int round = attempt / urls.size();
        InetAddress fallback = round % 2 == 1 ? inboundAddresses.apply(target).orElse(null) : null;
        var place = new StreamClient.Target(
                address, method(lane), url.scheme().secure() ? tls.get() : null, round / 2, fallback);
        return client.open(
                loop, place, self.headers(target, book.own(), handshake().hello()), listener);
    }

    /** @throws IllegalStateException while this member is starting */
    Handshake handshake() {
        Handshake handshake = book.handshake();
        if (handshake == null) {
            throw new IllegalStateException(LaneService.STARTING);
        }
        return handshake;
    }
}
