/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.base.Endpoint;
import dev.nightjar.base.UserInput;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.remote.MemberConnection;
import dev.nightjar.clientcore.remote.NettyConnector;
import dev.nightjar.clientcore.remote.TlsSource;
import dev.nightjar.config.StandbyConfig;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.SourceAddress.Outcome;
import dev.nightjar.standby.policy.FailureKind;
import dev.nightjar.standby.policy.SourceAddresses;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Opens connections to the members of the source.  Thread-safe. */
final class SourceCluster implements AutoCloseable {

    /** How long a follower may take to respond once the leader has. */
    private static final Duration FOLLOWER_TIMEOUT = Duration.ofSeconds(1);

    /** Ends long calls to a dead member. etcd's default policy allows a ping every five seconds. */
    private static final long KEEP_ALIVE_SECONDS = 10;

    private final List<String> endpoints;
    private final List<String> memberUrls;
    private final boolean mayBeFenced;
    private final long ownClusterId;
    private final CallbackThreads threads;
    private final NettyConnector connector;
    private final Set<MemberConnection> connections = ConcurrentHashMap.newKeySet();

    /**
     * The last failure of each URL. If a URL resolves to several IP addresses, the failure of an address that may
     * belong to the source is preferred.
     */
    private final Map<String, Candidate> failures = new ConcurrentHashMap<>();

    /** The outcome for one address. The member is null if there is no connection, and usable if there is no error. */
    private record Candidate(
            String endpoint,
            @Nullable SourceMember member,
            @Nullable StandbyException error) {

        Outcome identity() {
            return member == null ? Outcome.RESPONDED : member.identity();
        }
    }

    SourceCluster(StandbyConfig config, StandbyState state, long ownClusterId) {
        this.ownClusterId = ownClusterId;
        endpoints = config.endpoints();
        boolean tls = endpoints.getFirst().startsWith("https:");
        memberUrls = SourceAddresses.of(state).stream()
                .filter(address -> !address.getPeer())
                .map(SourceAddress::getUrl)
                .filter(url -> !endpoints.contains(url) && url.startsWith("https:") == tls)
                .toList();
        mayBeFenced = state.getLastFence() != 0;
        // Nightjar otherwise adds its revision to the Raft index, which would hide that a restore has shortened the
        // log.
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("nightjar-log-index", Metadata.ASCII_STRING_MARSHALLER), "true");
        var settings = new MemberConnection.Settings(
                TlsSource.ofPemFiles(config.caFile(), config.certFile(), config.keyFile()),
                "",
                credentials(config),
                channel -> channel.keepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                        .keepAliveTimeout(2 * KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                        .intercept(MetadataUtils.newAttachHeadersInterceptor(headers)));
        threads = new CallbackThreads(Errors.CLIENT_CLOSED);
        connector = new NettyConnector(settings, threads);
    }

    private static Credentials credentials(StandbyConfig config) {
        Path file = config.passwordFile();
        try {
            return file == null ? Credentials.NONE : new Credentials.Password(config.user(), UserInput.password(file));
        } catch (IOException e) {
            throw StandbyException.refused("cannot read --standby-password-file: " + FileErrors.describe(e));
        }
    }

    /**
     * Returns a member that has a quorum, and is a follower if possible. The caller must close it.
     *
     * @param clusterId 0 for any
     * @throws StandbyException which is {@code DIVERGED} if only members of other clusters have responded
     */
    SourceMember connect(long clusterId) {
        return connect(clusterId, 0);
    }

    /** Like {@link #connect(long)}, but prefers a follower other than {@code busyMemberId}. */
    SourceMember connect(long clusterId, long busyMemberId) {
        try {
            return connect(endpoints, clusterId, busyMemberId);
        } catch (StandbyException e) {
            // A fenced source fails the health checks of a load balancer, so lifting the fence may require the members'
            // own URLs.
            try {
                return connect(mayBeFenced ? memberUrls : List.of(), clusterId, busyMemberId);
            } catch (StandbyException _) {
                throw e;
            }
        }
    }

    private SourceMember connect(List<String> urls, long clusterId, long busyMemberId) {
        BlockingQueue<Candidate> outcomes = new LinkedBlockingQueue<>();
        List<SourceMember> opened = new ArrayList<>();
        int count = 0;
        for (String url : urls) {
            try {
                Endpoint endpoint = Endpoint.parse(url, false);
                for (InetAddress address : InetAddress.getAllByName(endpoint.host())) {
                    SourceMember member = open(endpoint, address);
                    opened.add(member);
                    threads.execute(() -> outcomes.add(check(url, member, clusterId)));
                    count++;
                }
            } catch (UnknownHostException | IllegalArgumentException e) {
                String reason = e instanceof UnknownHostException ? "unknown host" : String.valueOf(e.getMessage());
                outcomes.add(new Candidate(url, null, StandbyException.transientFailure(reason)));
                count++;
            }
        }
        try {
            SourceMember chosen = choose(outcomes, count, busyMemberId);
            opened.remove(chosen);
            return chosen;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException();
        } finally {
            opened.forEach(SourceMember::close);
        }
    }

    private SourceMember open(Endpoint endpoint, InetAddress address) {
        MemberConnection connection = connector.connect(endpoint, address, () -> {});
        connections.add(connection);
        return new SourceMember(connection, threads, ownClusterId, () -> {
            connections.remove(connection);
            connection.close(Errors.CLIENT_CLOSED);
        });
    }

    private static Candidate check(String endpoint, SourceMember member, long clusterId) {
        try {
            member.identify(clusterId);
            return new Candidate(endpoint, member, null);
        } catch (RuntimeException e) {
            return new Candidate(endpoint, member, StandbyException.of(e));
        }
    }

    private SourceMember choose(BlockingQueue<Candidate> outcomes, int count, long busyMemberId)
            throws InterruptedException {
        SourceMember best = null;
        List<Candidate> failed = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            Candidate next =
                    best == null ? outcomes.take() : outcomes.poll(FOLLOWER_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            if (next == null) {
                break;
            } else if (next.error != null || next.member == null) {
                failed.add(next);
            } else if (!next.member.wasLeader() && next.member.memberId() != busyMemberId) {
                return next.member;
            } else if (best == null || best.wasLeader()) {
                best = next.member;
            }
        }
        if (best == null) {
            failed.forEach(candidate -> failures.merge(
                    candidate.endpoint,
                    candidate,
                    (first, second) -> first.identity() == Outcome.RESPONDED ? first : second));
            throw failureOf(failed);
        }
        return best;
    }

    private static StandbyException failureOf(List<Candidate> failed) {
        boolean sourceExists =
                failed.stream().anyMatch(candidate -> candidate.member != null && candidate.member.memberId() != 0);
        SortedSet<String> reasons = new TreeSet<>();
        FailureKind kind = FailureKind.TRANSIENT;
        for (Candidate candidate : failed) {
            StandbyException error = Objects.requireNonNull(candidate.error);
            if (error.kind() == FailureKind.DIVERGED && !sourceExists) {
                return error;
            }
            if (error.kind() == FailureKind.REFUSED) {
                kind = FailureKind.REFUSED; // such as a wrong password, which the source would hash each time
            }
            reasons.add(candidate.endpoint + " (" + error.getMessage() + ")");
        }
        return new StandbyException(kind, "no member of the source is available: " + String.join(", ", reasons));
    }

    /**
     * Adds what the API shows about an address that has responded: that it belongs to another cluster, or why the standby
     * cannot use it. Call it after {@link #connect} has failed.
     */
    SourceAddress identify(SourceAddress address, long clusterId) {
        String url = address.getUrl();
        if (memberUrls.contains(url) && !failures.containsKey(url)) {
            try {
                connect(List.of(url), clusterId, 0).close();
                return address.toBuilder()
                        .setError("reachable, but not listed in --standby-of")
                        .build();
            } catch (StandbyException _) {
                // recorded in failures
            }
        }
        Candidate failed = failures.get(url);
        return failed == null
                ? address
                : address.toBuilder()
                        .setOutcome(failed.identity())
                        .setError(Objects.requireNonNull(failed.error).getMessage())
                        .build();
    }

    /** Fails all calls, also later ones. Does not block. */
    void abort() {
        threads.markClosed();
        connections.forEach(connection -> connection.close(Errors.CLIENT_CLOSED));
    }

    boolean isAborted() {
        return threads.isClosed();
    }

    @Override
    public void close() {
        abort();
        connector.close();
        threads.close();
    }
}
