/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.bootstrap.handshake.MemberLostException;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.InitialCluster.HostResolver;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.Version;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.formats.MemberJsonParser;
import dev.nightjar.network.tls.TlsEndpoint;
import dev.nightjar.peer.PeerProtocol;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.outbound.SimpleHttpClient;
import io.netty.channel.unix.DomainSocketAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches the membership from the {@code /members} endpoint of running peers.
 *
 * @param peer the local peer configuration, for TLS
 */
public record MembersClient(ServerConfig.Peer peer) {
    private static final Logger LOG = LoggerFactory.getLogger(MembersClient.class);

    /** Bounds the response of an untrusted server; far larger than any real member list. */
    static final int MAX_RESPONSE_BYTES = 1 << 20;

    public static final int OK = 200;

    /**
     * A cluster as reported by one of its members.
     *
     * @param members in ascending ID order
     * @param replicas those of the members that are read replicas
     * @param release the Nightjar version of the member that has responded; empty for etcd
     * @param protocol its {@link PeerProtocol#VERSION}, or 0 if that is unknown
     */
    record Cluster(long id, List<Member> members, List<Member> replicas, String release, int protocol) {
        boolean isNightjar() {
            return !release.isEmpty();
        }

        /** Rejects a Nightjar cluster that would refuse this member's connections. */
        void requireSameProtocol() throws BootstrapException {
            if (isNightjar() && protocol != PeerProtocol.VERSION) {
                throw new BootstrapException("incompatible peer protocol: the running cluster (Nightjar " + release
                        + ") has version " + protocol + ", and this member (Nightjar " + Version.NIGHTJAR
                        + ") has version " + PeerProtocol.VERSION + "; run the same release on all members");
            }
        }

        boolean contains(MemberId id) {
            return members.stream().anyMatch(member -> member.getID() == id.value());
        }

        @Nullable
        Member findByUrl(ServerUrl url) {
            return members.stream()
                    .filter(member -> member.getPeerURLsList().contains(url.toString()))
                    .findFirst()
                    .orElse(null);
        }

        boolean isReplicaUrl(ServerUrl url) {
            return replicas.stream()
                    .anyMatch(replica -> replica.getPeerURLsList().contains(url.toString()));
        }
        /** Rejects a member ID that has already served clients, because a member without data must not reuse it. */
        void requireNeverStarted(MemberId self) throws BootstrapException {
            if (members.stream()
                    .anyMatch(member -> member.getID() == self.value() && member.getClientURLsCount() > 0)) {
                throw new BootstrapException(MemberLostException.withRemedy(
                        "member " + self + " has already been bootstrapped, but its data directory is empty"));
            }
        }
    }

    /**
     * Queries the URLs in order and returns the first valid response, or null if there is none.
     *
     * @param timeout the timeout for each URL
     */
    @Nullable
    Cluster fetch(List<ServerUrl> urls, Duration timeout) throws BootstrapException {
        if (urls.isEmpty()) {
            return null;
        }
        TlsEndpoint tls = ServerUrl.firstSecure(urls) == null ? null : tls();
        EventLoops eventLoops = EventLoops.create(1);
        try {
            SimpleHttpClient client = new SimpleHttpClient(eventLoops, eventLoops::runBlocking, MAX_RESPONSE_BYTES);
            for (ServerUrl url : urls) {
                Cluster cluster = fetch(client, url, url.scheme().isSecure() ? tls : null, timeout);
                if (cluster != null) {
                    return cluster;
                }
            }
            return null;
        } finally {
            eventLoops.close();
        }
    }

    /**
     * Like {@link #fetch}, but retries for a while if no peer responds and some host names do not resolve yet. The
     * response of a read replica may be stale, and is used only if there is no other.
     */
    @Nullable
    Cluster fetchWithDnsRetry(List<ServerUrl> urls, Duration timeout) throws BootstrapException {
        RetryingResolver retries = new RetryingResolver();
        List<ServerUrl> remaining = urls;
        while (true) {
            List<ServerUrl> unresolved = new ArrayList<>();
            Cluster fromReplica = null;
            for (ServerUrl url : remaining) {
                boolean resolves = url.scheme().isUnixSocket()
                        || !HostResolver.SYSTEM.addresses(url.host()).isEmpty();
                Cluster cluster = resolves ? fetch(List.of(url), timeout) : null;
                if (cluster != null && !cluster.isReplicaUrl(url)) {
                    return cluster;
                } else if (cluster != null) {
                    fromReplica = cluster;
                } else if (!resolves) {
                    unresolved.add(url);
                }
            }
            if (fromReplica != null) {
                return fromReplica;
            }
            if (!retries.awaitRetry(unresolved.stream().map(ServerUrl::host).toList())) {
                return null;
            }
            remaining = unresolved;
        }
    }

    TlsEndpoint tls() throws BootstrapException {
        try {
            return TlsEndpoint.openForPeers(peer.outbound());
        } catch (TlsFilesException e) {
            throw new BootstrapException(String.valueOf(e.getMessage()), e);
        }
    }

    private static @Nullable Cluster fetch(
            SimpleHttpClient client, ServerUrl url, @Nullable TlsEndpoint tls, Duration timeout) {
        CompletableFuture<SimpleHttpClient.Response> response =
                client.get(addressOf(url), tls == null ? null : tls.clientContext(), "/members");
        try {
            return parseCluster(response.get(timeout.toMillis(), TimeUnit.MILLISECONDS));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException | RuntimeException e) {
            // Includes malformed responses. The caller tries the next URL.
            LOG.atWarn()
                    .addKeyValue("address", url + "/members")
                    .addKeyValue("error", String.valueOf(e.getCause() == null ? e : e.getCause()))
                    .log("failed to get cluster response");
        } finally {
            response.cancel(false);
        }
        return null;
    }

    /** Returns no URL if one is invalid: MemberUpdate accepts any string, and such a member cannot be dialed. */
    static List<ServerUrl> parseUrls(List<String> urls) {
        try {
            return ServerUrl.parseAll(urls);
        } catch (ConfigException _) {
            return List.of();
        }
    }

    static SocketAddress addressOf(ServerUrl url) {
        return url.scheme().isUnixSocket()
                ? new DomainSocketAddress(url.socketPath())
                : InetSocketAddress.createUnresolved(url.host(), url.port());
    }

    static Cluster parseCluster(SimpleHttpClient.Response response) {
        if (response.status() != OK) {
            throw new IllegalArgumentException("status " + response.status());
        }
        String id = response.headers().get(MembersHeaders.CLUSTER_ID, "");
        List<Member> members = new ArrayList<>();
        for (JsonElement element : JsonParser.parseString(response.body()).getAsJsonArray()) {
            members.add(MemberJsonParser.parse(element.getAsJsonObject()));
        }
        if (members.isEmpty()) {
            throw new IllegalArgumentException("no members");
        }
        List<String> replicaIds =
                List.of(response.headers().get(MembersHeaders.READ_REPLICAS, "").split(",", -1));
        List<Member> replicas = members.stream()
                .filter(member -> replicaIds.contains(Long.toHexString(member.getID())))
                .toList();
        String release = response.headers().get(MembersHeaders.NIGHTJAR_VERSION, "");
        int protocol = response.headers().getInt(MembersHeaders.PEER_PROTOCOL, 0);
        return new Cluster(Long.parseUnsignedLong(id, 16), members, replicas, release, protocol);
    }
}
