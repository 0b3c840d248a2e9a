/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.bootstrap.PeerState.Joining;
import dev.nightjar.bootstrap.PeerState.NoQuorum;
import dev.nightjar.bootstrap.PeerState.Other;
import dev.nightjar.bootstrap.PeerState.Quorum;
import dev.nightjar.bootstrap.PeerState.Silent;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.network.tls.TlsEndpoint;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.History;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.outbound.SimpleHttpClient;
import dev.nightjar.wire.outbound.SimpleHttpClient.Response;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** Sends the requests of the {@link JoinProtocol}. All methods block. Thread-safe. */
public final class JoinClient {
    /** Covers four slow round trips: TCP, TLS, HTTP and a read barrier. */
    public static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    /** Covers the leader's probe, a removal and an addition. */
    private static final Duration JOIN_TIMEOUT = Duration.ofSeconds(30);

    private final ServerConfig config;
    private final SimpleHttpClient http;

    @GuardedBy("this")
    private @Nullable TlsEndpoint tls;

    public JoinClient(ServerConfig config, EventLoops loops) {
        this.config = config;
        this.http = new SimpleHttpClient(loops, loops::runBlocking, MembersClient.MAX_RESPONSE_BYTES);
    }

    /**
     * Probes all URLs at once, until one reports a quorum.
     *
     * @param self null if this member has no ID yet
     */
    public Map<ServerUrl, PeerState> probe(List<ServerUrl> urls, @Nullable MemberId self)
            throws BootstrapException, InterruptedException {
        Map<ServerUrl, PeerState> states = new ConcurrentHashMap<>();
        List<CompletableFuture<Response>> requests = new ArrayList<>();
        Semaphore responses = new Semaphore(0);
        try {
            for (ServerUrl url : urls) {
                CompletableFuture<Response> request =
                        send(HttpMethod.GET, url, JoinProtocol.PROBE + Objects.toString(self, ""));
                states.put(url, Silent.TIMEOUT);
                requests.add(request);
                var _ = request.whenComplete((response, failure) -> {
                    PeerState state = failure == null ? parse(url, response) : classify(failure);
                    states.put(url, state);
                    responses.release(state instanceof Quorum ? urls.size() : 1);
                });
            }
            var _ = responses.tryAcquire(urls.size(), PROBE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            return Map.copyOf(states);
        } finally {
            requests.forEach(request -> request.cancel(false));
        }
    }

    /** Returns the members that respond at these URLs in time. */
    Map<ServerUrl, Identity> identify(List<ServerUrl> urls) throws BootstrapException, InterruptedException {
        Map<ServerUrl, Identity> found = new ConcurrentHashMap<>();
        List<CompletableFuture<Response>> requests = new ArrayList<>();
        Semaphore responses = new Semaphore(0);
        try {
            for (ServerUrl url : urls) {
                CompletableFuture<Response> request = send(HttpMethod.GET, url, JoinProtocol.PROBE);
                requests.add(request);
                // The response of anything but a running member fails to parse.
                var _ = request.thenAccept(response -> found.put(url, parseIdentity(response)))
                        .whenComplete((_, _) -> responses.release());
            }
            var _ = responses.tryAcquire(urls.size(), PROBE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            return Map.copyOf(found);
        } finally {
            requests.forEach(request -> request.cancel(false));
        }
    }

    private static Identity parseIdentity(Response response) {
        return new Identity(
                MembersClient.parseCluster(response).id(),
                MemberId.parse(response.headers().get(JoinProtocol.MEMBER, "")));
    }

    /** A process that fails the TLS handshake is alive. */
    private static PeerState classify(Throwable failure) {
        String reason = "is unreachable: " + describe(failure);
        boolean responded =
                Stream.iterate(failure, Objects::nonNull, Throwable::getCause).anyMatch(SSLException.class::isInstance);
        return responded ? new Other(reason) : new Silent(reason);
    }

    private static PeerState parse(ServerUrl url, Response response) {
        try {
            if (response.headers().contains(JoinProtocol.EMPTY)) {
                return JoinProtocol.decodeEmpty(response.headers());
            }
            History applied = JoinProtocol.decodeApplied(response.headers());
            if (response.headers().contains(JoinProtocol.APPLIED) && applied.index() == 0) {
                return new Joining();
            }
            MembersClient.Cluster cluster = MembersClient.parseCluster(response);
            if (!cluster.isNightjar()) {
                return new Other("runs etcd");
            }
            cluster.requireSameProtocol();
            boolean removed = Boolean.parseBoolean(response.headers().get(JoinProtocol.REMOVED));
            for (Member member : cluster.members()) {
                if (Long.toHexString(member.getID()).equals(response.headers().get(JoinProtocol.LEADER))) {
                    // A stale DNS record can lead to a member of another cluster.
                    return cluster.findByUrl(url) != null
                            ? new Quorum(cluster, ServerUrl.parseAll(member.getPeerURLsList()), applied, removed)
                            : new Other("belongs to a cluster in which no member has the peer URL " + url);
                }
            }
            return new NoQuorum(cluster, applied, removed);
        } catch (BootstrapException e) {
            return new Other("has an " + e.getMessage());
        } catch (ConfigException | RuntimeException e) {
            return new Other("has sent no member list: " + describe(e));
        }
    }

    /** Returns whether the other members of {@code --initial-cluster} have a quorum that does not have this member. */
    public boolean isExcluded(MemberId self) throws BootstrapException, InterruptedException {
        return probe(config.cluster().initial().peerUrlsExcept(config.member().name()), self).values().stream()
                .anyMatch(state ->
                        state instanceof Quorum quorum && !quorum.cluster().contains(self));
    }

    /**
     * Asks the leader to add this member, and returns the new ID.
     *
     * @throws IOException if the request was refused or its outcome is unknown; it may be repeated
     */
    MemberId join(Quorum quorum, JoinProtocol.Request request)
            throws IOException, BootstrapException, InterruptedException {
        Exception failure = new IOException("it has no peer URL");
        for (ServerUrl url : quorum.leaderUrls()) {
            CompletableFuture<Response> sent = send(HttpMethod.POST, url, request.encode());
            try {
                Response response = sent.get(JOIN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
                if (response.status() != MembersClient.OK) {
                    throw new IOException("the leader at " + url + " has refused: "
                            + response.body().strip());
                }
                return MemberId.parse(response.body());
            } catch (ExecutionException | TimeoutException | IllegalArgumentException e) {
                failure = e;
            } finally {
                sent.cancel(false);
            }
        }
        throw new IOException("the leader does not respond: " + describe(failure), failure);
    }

    private CompletableFuture<Response> send(HttpMethod method, ServerUrl url, String target)
            throws BootstrapException {
        return http.send(method, MembersClient.addressOf(url), url.scheme().isSecure() ? tlsContext() : null, target);
    }

    private synchronized SslContext tlsContext() throws BootstrapException {
        if (tls == null) {
            tls = new MembersClient(config.peer()).tls();
        }
        return tls.clientContext();
    }

    private static String describe(Throwable failure) {
        if (failure instanceof UnknownHostException) {
            return "its name does not resolve";
        }
        Throwable cause = failure.getCause();
        return cause != null ? describe(cause) : Objects.requireNonNullElse(failure.getMessage(), failure.toString());
    }
}
