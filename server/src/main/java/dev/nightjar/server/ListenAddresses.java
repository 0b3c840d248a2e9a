/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.Encryption;
import dev.nightjar.wire.server.WireServer.ListenException;
import io.netty.channel.unix.DomainSocketAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** URLs as addresses to listen on. Stateless. */
final class ListenAddresses {
    private ListenAddresses() {}

    /**
     * Finds out whether something listens there already. A member must not join a cluster, or lead one, that cannot
     * serve a moment later.
     *
     * @throws StartFailure if so
     */
    static void requireFree(ServerConfig config) throws StartFailure {
        if (config.reusePort()) {
            return;
        }
        for (List<ServerUrl> urls : List.of(
                config.client().listenUrls(),
                config.http().listenUrls(),
                config.http().metricsUrls(),
                config.peer().listenUrls())) {
            for (SocketAddress address : places(urls).keySet()) {
                try {
                    WireServer.requireFree(address);
                } catch (ListenException e) {
                    throw new StartFailure(String.valueOf(e.getMessage()), e);
                }
            }
        }
    }

    /** {@code localhost} is 127.0.0.1, as an address to bind has to be one. */
    private static SocketAddress of(ServerUrl url) {
        if (url.scheme().local()) {
            return new DomainSocketAddress(url.socketPath());
        }
        if (url.host().isEmpty()) {
            return new InetSocketAddress(url.port());
        }
        String host = url.host().equals("localhost") ? "127.0.0.1" : url.host();
        return new InetSocketAddress(host, url.port());
    }

    /** What is spoken at each address. One that has URLs with and without TLS speaks both. */
    static Map<SocketAddress, Encryption> places(List<ServerUrl> urls) {
        Map<SocketAddress, Encryption> places = new LinkedHashMap<>();
        for (ServerUrl url : urls) {
            Encryption asked = url.scheme().secure() ? Encryption.REQUIRED : Encryption.NONE;
            Encryption known = places.putIfAbsent(of(url), asked);
            if (known != null && known != asked) {
                places.put(of(url), Encryption.OPTIONAL);
            }
        }
        return places;
    }

    /** Replaces port 0 in advertised URLs by the port that was bound for their scheme. */
    static List<ServerUrl> advertised(List<ServerUrl> configured, List<ServerUrl> bound) {
        List<ServerUrl> urls = new ArrayList<>();
        for (ServerUrl url : configured) {
            int port = url.port();
            for (ServerUrl listener : bound) {
                port = port == 0 && listener.scheme() == url.scheme() ? listener.port() : port;
            }
            urls.add(url.scheme().local() ? url : new ServerUrl(url.scheme(), url.host(), port, url.path()));
        }
        return urls;
    }

    /**
     * The URLs with the ports that are really listened on, in the same order.
     *
     * @param real the addresses for those of {@link #places}
     */
    static List<ServerUrl> bound(List<ServerUrl> asked, List<SocketAddress> real) {
        List<SocketAddress> places = List.copyOf(places(asked).keySet());
        List<ServerUrl> urls = new ArrayList<>();
        for (ServerUrl url : asked) {
            urls.add(
                    real.get(places.indexOf(of(url))) instanceof InetSocketAddress inet
                            ? new ServerUrl(url.scheme(), url.host(), inet.getPort(), url.path())
                            : url);
        }
        return urls;
    }
}
