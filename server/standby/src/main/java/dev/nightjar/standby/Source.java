/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.common.fs.FileErrors;
import dev.nightjar.rpc.CallbackThreads;
import dev.nightjar.rpc.Credentials;
import dev.nightjar.rpc.Errors;
import dev.nightjar.rpc.remote.Endpoint;
import dev.nightjar.rpc.remote.MemberConnection;
import dev.nightjar.rpc.remote.NettyConnector;
import dev.nightjar.rpc.remote.TlsSource;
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
import org.jspecify.annotations.Nullable;

/** Opens connections to the members of the source.  Thread-safe. */
final class Source implements AutoCloseable {

    /** How long a follower may take to respond once the leader has. */
    private static final Duration FOLLOWER_TIMEOUT = Duration.ofSeconds(1);

    /** Ends long calls to a dead member. etcd's default policy allows a ping every five seconds. */
    private static final long KEEP_ALIVE_SECONDS = 10;

    private final StandbyConfig config;
    private final CallbackThreads threads;
    private final NettyConnector connector;
    private final Set<MemberConnection> connections = ConcurrentHashMap.newKeySet();

    /** The outcome for one address: a member, or why it cannot be used. */
    private record Candidate(
            Endpoint endpoint,
            @Nullable SourceMember member,
            @Nullable StandbyException error) {}

    Source(StandbyConfig config) {
        this.config = config;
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
     * Returns a member that has a quorum, and is a follower if possible. The caller must close it.
     *
     * @param clusterId 0 for any
     * @throws StandbyException which is {@code DIVERGED} if only members of other clusters have responded
     */
    SourceMember connect(long clusterId) {
        BlockingQueue<Candidate> outcomes = new LinkedBlockingQueue<>();
        List<SourceMember> opened = new ArrayList<>();
        int count = 0;
        for (String text : config.endpoints()) {
            Endpoint endpoint = Endpoint.parse(text, false);
            try {
                for (InetAddress address : InetAddress.getAllByName(endpoint.host())) {
                    SourceMember member = open(endpoint, address);
                    opened.add(member);
                    threads.execute(() -> outcomes.add(check(endpoint, member, clusterId)));
                    count++;
                }
            } catch (UnknownHostException | IllegalArgumentException e) {
                String reason = e instanceof UnknownHostException ? "unknown host" : String.valueOf(e.getMessage());
                outcomes.add(new Candidate(endpoint, null, StandbyException.transientFailure(reason)));
                count++;
            }
        }
        try {
            SourceMember chosen = choose(outcomes, count);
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
        return new SourceMember(connection, threads, () -> {
            connections.remove(connection);
            connection.close(Errors.CLIENT_CLOSED);
        });
    }

    private static Candidate check(Endpoint endpoint, SourceMember member, long clusterId) {
        try {
            member.identify(clusterId);
            return new Candidate(endpoint, member, null);
        } catch (RuntimeException e) {
            return new Candidate(endpoint, null, StandbyException.of(e));
        }
    }

    private static SourceMember choose(BlockingQueue<Candidate> outcomes, int count) throws InterruptedException {
        SourceMember leader = null;
        List<Candidate> failed = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            Candidate next = leader == null
                    ? outcomes.take()
                    : outcomes.poll(FOLLOWER_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            if (next == null) {
                break;
            } else if (next.member == null) {
                failed.add(next);
            } else if (next.member.wasLeader()) {
                leader = next.member;
            } else {
                return next.member;
            }
        }
        if (leader != null) {
            return leader;
        }
        SortedSet<String> reasons = new TreeSet<>();
        StandbyException.Kind kind = StandbyException.Kind.TRANSIENT;
        for (Candidate candidate : failed) {
            StandbyException error = Objects.requireNonNull(candidate.error);
            if (error.kind() == StandbyException.Kind.DIVERGED) {
                throw error;
            }
            if (error.kind() == StandbyException.Kind.REFUSED) {
                kind = StandbyException.Kind.REFUSED; // such as a wrong password, which the source would hash each time
            }
            reasons.add(candidate.endpoint + " (" + error.getMessage() + ")");
        }
        throw new StandbyException(kind, "no member of the source is available: " + String.join(", ", reasons));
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
