/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.outbound.Destination;
import dev.nightjar.wire.outbound.SimpleHttpClient;
import io.netty.channel.ChannelHandler;
import io.netty.channel.EventLoop;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.ssl.SslContext;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.SocketAddress;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Opens streams to members at their current addresses in the address book. Called on event loops.
 *
 * @param self the identity that is presented to peers
 * @param inboundAddresses returns the source address of a member's connection to this one, if it has one
 * @param clock this member's wall clock, which is also presented to peers
 */
record PeerDialer(
        PeerProtocol.Sender self,
        AddressBook addressBook,
        SimpleHttpClient client,
        Supplier<SslContext> tls,
        Function<MemberId, Optional<InetAddress>> inboundAddresses,
        InstantSource clock) {

    /**
     * Opens a stream; see {@link SimpleHttpClient#upgrade}.
     *
     * @param attempt the number of consecutive failures, which rotates through the member's addresses
     * @throws NoRouteToHostException if the member has no known address
     */
    CompletableFuture<SimpleHttpClient.Response> dial(
            MemberId target, PeerChannel channel, int attempt, EventLoop eventLoop, ChannelHandler handler)
            throws NoRouteToHostException {
        Handshake handshake = handshake(); // first, because a member that is starting knows no addresses yet
        List<ServerUrl> urls = addressBook.urls(target);
        if (urls.isEmpty()) {
            throw new NoRouteToHostException("no address of member " + target + " is known");
        }
        ServerUrl url = urls.get(attempt % urls.size());
        SocketAddress address = url.scheme().isUnixSocket()
                ? new DomainSocketAddress(url.socketPath())
                : InetSocketAddress.createUnresolved(url.host(), url.port());
        // DNS may lag behind a member that has moved. Its inbound address is tried only every other time, because
        // behind NAT another server may accept connections there.
        int round = attempt / urls.size();
        InetAddress fallback = round % 2 == 1 ? inboundAddresses.apply(target).orElse(null) : null;
        return client.upgrade(
                eventLoop,
                new Destination(address, round / 2, fallback),
                url.scheme().isSecure() ? tls.get() : null,
                PeerProtocol.path(channel),
                PeerProtocol.headers(self, target, addressBook.localUrls(), handshake.hello()),
                handler);
    }

    /**
     * Returns the current handshake.
     *
     * @throws IllegalStateException while this member is starting
     */
    Handshake handshake() {
        Handshake handshake = addressBook.handshake();
        if (handshake == null) {
            throw new IllegalStateException(PeerProtocol.MEMBER_STARTING);
        }
        return handshake;
    }
}
