/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.remote.Endpoint;
import dev.nightjar.clientcore.remote.MemberConnection;
import dev.nightjar.clientcore.remote.NettyConnector;
import dev.nightjar.clientcore.remote.TlsSource;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.proto.internal.StandbyState;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Opens connections to the members of the source.  Thread-safe. */
final class Source implements AutoCloseable {

    /** How long a follower may take to respond once the leader has. */
    private static final Duration FOLLOWER_TIMEOUT = Duration.ofSeconds(1);

    /** Ends long calls to a dead member. etcd's default policy allows a ping every five seconds. */
    private static final long KEEP_ALIVE_SECONDS = 10;

    private final List<String> endpoints;
    private final List<String> memberUrls;
    private final long ownClusterId;
    private final CallbackThreads threads;
    private final NettyConnector connector;
    private final Set<MemberConnection> connections = ConcurrentHashMap.newKeySet();

    /** The outcome for one address. The member is null if there is no connection, and usable if there is no error. */
    private record Candidate(
            String endpoint,
            @Nullable SourceMember member,
            @Nullable StandbyException error) {}

    /** @param state has the members' own URLs once a promotion has begun */
    Source(StandbyConfig config, StandbyState state, long ownClusterId) {
        this.ownClusterId = ownClusterId;
        endpoints = config.endpoints();
        boolean tls = endpoints.getFirst().startsWith("https:");
        memberUrls = addresses(endpoints, state).stream()
                .filter(url -> !endpoints.contains(url) && url.startsWith("https:") == tls)
                .toList();
        var settings = new MemberConnection.Settings(
                TlsSource.ofPemFiles(config.caFile(), config.certFile(), config.keyFile()),
                "",
                credentials(config),
                channel -> channel.keepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                        .keepAliveTimeout(2 * KEEP_ALIVE_SECONDS, TimeUnit.SECONDS));
        threads = new CallbackThreads(Errors.CLIENT_CLOSED);
        connector = new NettyConnector(settings, threads);
    }

    private static Credentials credentials(StandbyConfig config) {
        Path file = config.passwordFile();
        try {
            return file == null
                    ? Credentials.NONE
                    : new Credentials.Password(
                            config.user(), Files.readString(file).replaceFirst("[\\r\\n]+\\z", ""));
        } catch (IOException e) {
            throw StandbyException.refused("cannot read --standby-password-file: " + FileErrors.describe(e));
        }
    }

    /**
     * Returns where clients may reach the source. The endpoints alone may be a load balancer or only some members. An
     * advertised local address is left out if the source is on other machines.
     */
    static List<String> addresses(List<String> endpoints, StandbyState state) {
        boolean local = endpoints.stream().anyMatch(Source::isLocal);
        Stream<String> advertised =
                state.getMemberUrlsList().stream().filter(url -> url.startsWith("http") && (local || !isLocal(url)));
        return Stream.concat(endpoints.stream(), advertised).distinct().toList();
    }

    private static boolean isLocal(String url) {
        return url.matches("https?://(localhost|127\\.[\\d.]+|0\\.0\\.0\\.0|\\[::1?]):.*");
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

    /** Like {@link #connect(long)}, but prefers another follower than the one with this ID. */
    SourceMember connect(long clusterId, long busyMemberId) {
        try {
            return connect(endpoints, clusterId, busyMemberId);
        } catch (StandbyException e) {
            // A fence fails the health checks of a load balancer, which then has no member through which to lift it.
            try {
                return connect(memberUrls, clusterId, busyMemberId);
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

    private static SourceMember choose(BlockingQueue<Candidate> outcomes, int count, long busyMemberId)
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
            throw failureOf(failed);
        }
        return best;
    }

    private static StandbyException failureOf(List<Candidate> failed) {
        boolean sourceExists =
                failed.stream().anyMatch(candidate -> candidate.member != null && candidate.member.memberId() != 0);
        SortedSet<String> reasons = new TreeSet<>();
        StandbyException.Kind kind = StandbyException.Kind.TRANSIENT;
        for (Candidate candidate : failed) {
            StandbyException error = Objects.requireNonNull(candidate.error);
            if (error.kind() == StandbyException.Kind.DIVERGED && !sourceExists) {
                return error;
            }
            if (error.kind() == StandbyException.Kind.REFUSED) {
                kind = StandbyException.Kind.REFUSED; // such as a wrong password, which the source would hash each time
            }
            reasons.add(candidate.endpoint + " (" + error.getMessage() + ")");
        }
        return new StandbyException(kind, "no member of the source is available: " + String.join(", ", reasons));
    }

    /** Fails all calls, also later ones. Does not block. */
    void abort() {
        threads.markClosed();
        connections.forEach(connection -> connection.close(Errors.CLIENT_CLOSED));
    }

    @Override
    public void close() {
        abort();
        connector.close();
        threads.close();
    }
}
