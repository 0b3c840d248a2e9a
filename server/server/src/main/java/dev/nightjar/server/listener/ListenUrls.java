/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.TlsConfig;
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

/** Checks listen URLs and maps between them and socket addresses. */
public final class ListenUrls {

    private ListenUrls() {}

    /**
     * Verifies that the client URLs can be served and that no listen address is in use. This runs before anything else,
     * so that a member does not join or lead a cluster and then fail to bind.
     */
    public static void check(ServerConfig config) throws ConfigException, ListenException {
        checkClientUrls(config);
        requireTlsListener(config.client().tls(), clientFacing(config), "client");
        checkPeerUrls(config.peer());
        if (!config.reusePort()) {
            for (SocketAddress address : toAddresses(all(config)).keySet()) {
                WireServer.checkBindable(address);
            }
        }
    }

    /** A plaintext URL beside one with TLS is deliberate, as in a migration. Without the latter, it is a mistake. */
    private static void requireTlsListener(TlsConfig tls, List<ServerUrl> urls, String side) throws ConfigException {
        boolean wanted = tls.isConfigured() || tls.verification().isCertificateRequired();
        if (wanted && !urls.isEmpty() && ServerUrl.firstSecure(urls) == null) {
            throw new ConfigException("the " + side + " TLS settings would have no effect on " + ServerUrl.join(urls)
                    + "; use https:// in --listen-" + side + "-urls, or remove them");
        }
    }

    /** Behind a proxy that terminates TLS, the settings still apply to the connections to other members. */
    private static void checkPeerUrls(ServerConfig.Peer peer) throws ConfigException {
        if (ServerUrl.firstSecure(peer.advertiseUrls()) == null) {
            requireTlsListener(peer.tls(), peer.listenUrls(), "peer");
        } else if (peer.tls().verification().certAuth() && ServerUrl.firstSecure(peer.listenUrls()) == null) {
            throw new ConfigException("--peer-client-cert-auth would have no effect on "
                    + ServerUrl.join(peer.listenUrls()) + "; use https:// in --listen-peer-urls, or remove it");
        }
    }

    private static void checkClientUrls(ServerConfig config) throws ConfigException {
        List<ServerUrl> grpcUrls = config.client().listenUrls();
        List<ServerUrl> httpUrls = config.http().listenUrls();
        boolean hasTls = config.client().tls().isConfigured();
        ServerUrl secure = ServerUrl.firstSecure(concat(List.of(grpcUrls, httpUrls)));
        if (secure != null && !hasTls) {
            throw new ConfigException("TLS key/cert (--cert-file, --key-file) must be provided for client url " + secure
                    + " with HTTPS scheme");
        }
        for (ServerUrl url : httpUrls) {
            if (url.port() != 0
                    && grpcUrls.stream().anyMatch(other -> other.address().equals(url.address()))) {
                throw new ConfigException(
                        "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url " + url);
            }
        }
        if (ServerUrl.firstSecure(config.http().metricsUrls()) != null && !hasTls) {
            throw new ConfigException(
                    "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
        }
    }

    /** Returns the gRPC, HTTP and metrics URLs. */
    static List<ServerUrl> clientFacing(ServerConfig config) {
        return concat(List.of(
                config.client().listenUrls(),
                config.http().listenUrls(),
                config.http().metricsUrls()));
    }

    static List<ServerUrl> all(ServerConfig config) {
        return concat(List.of(clientFacing(config), config.peer().listenUrls()));
    }

    private static List<ServerUrl> concat(List<List<ServerUrl>> lists) {
        return lists.stream().flatMap(List::stream).toList();
    }

    /** Returns the distinct addresses in order. An address that is listed both with and without TLS accepts both. */
    static Map<SocketAddress, Encryption> toAddresses(List<ServerUrl> urls) {
        Map<SocketAddress, Encryption> addresses = new LinkedHashMap<>();
        for (ServerUrl url : urls) {
            Encryption encryption = url.scheme().isSecure() ? Encryption.REQUIRED : Encryption.NONE;
            addresses.merge(toAddress(url), encryption, (a, b) -> a == b ? a : Encryption.OPTIONAL);
        }
        return addresses;
    }

    private static SocketAddress toAddress(ServerUrl url) {
        if (url.scheme().isUnixSocket()) {
            return new DomainSocketAddress(url.socketPath());
        }
        if (url.host().isEmpty()) {
            return new InetSocketAddress(url.port());
        }
        return new InetSocketAddress(url.host().equals("localhost") ? "127.0.0.1" : url.host(), url.port());
    }

    /**
     * Returns the listen URLs with the ports that were actually bound.
     *
     * @param bound the listener's addresses, in the order of {@link #toAddresses}
     */
    public static List<ServerUrl> withBoundPorts(List<ServerUrl> configured, List<SocketAddress> bound) {
        List<SocketAddress> requested = List.copyOf(toAddresses(configured).keySet());
        List<ServerUrl> urls = new ArrayList<>();
        for (ServerUrl url : configured) {
            SocketAddress address = bound.get(requested.indexOf(toAddress(url)));
            urls.add(address instanceof InetSocketAddress inet ? withPort(url, inet.getPort()) : url);
        }
        return urls;
    }

    /** Replaces port 0 in advertised URLs with the port of the first listener that has the same scheme. */
    public static List<ServerUrl> resolveAdvertised(List<ServerUrl> advertised, List<ServerUrl> listeners) {
        List<ServerUrl> urls = new ArrayList<>();
        for (ServerUrl url : advertised) {
            int port = url.port();
            for (ServerUrl listener : listeners) {
                port = port == 0 && listener.scheme() == url.scheme() ? listener.port() : port;
            }
            urls.add(url.scheme().isUnixSocket() ? url : withPort(url, port));
        }
        return urls;
    }

    private static ServerUrl withPort(ServerUrl url, int port) {
        return new ServerUrl(url.scheme(), url.host(), port, url.path());
    }
}
