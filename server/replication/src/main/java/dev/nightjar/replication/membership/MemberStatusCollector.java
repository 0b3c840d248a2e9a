/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.membership;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.peer.PeerQueries.Topic;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.v1.BackupStatus;
import dev.nightjar.proto.v1.MemberStatus;
import dev.nightjar.state.ProtoParser;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the status of all members by querying them. Callers share a round of queries, so the load on the peers does
 * not depend on the number of requests. Thread-safe.
 */
public final class MemberStatusCollector {
    private static final Logger LOG = LoggerFactory.getLogger(MemberStatusCollector.class);

    /** Long enough for a distant member. One that is cut off delays every round by this much. */
    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(2);

    /** The minimum time between the starts of two rounds. */
    static final Duration MIN_INTERVAL = Duration.ofMillis(200);

    private final MemberId self;
    private final Supplier<List<Member>> members;
    private final PeerQueries queries;
    private final Supplier<MemberStatus> localStatus;
    private final LongSupplier nanoClock;
    private volatile @Nullable Supplier<BackupStatus> backupStatus;

    @GuardedBy("this")
    private @Nullable CompletableFuture<Map<MemberId, MemberStatus>> round;

    @GuardedBy("this")
    private long roundStartNanos;

    /**
     * Creates the collector and starts to serve the queries of peers.
     *
     * @param localStatus supplies this member's status without its lag; must not block
     */
    public MemberStatusCollector(
            MemberId self,
            Supplier<List<Member>> members,
            PeerQueries queries,
            Supplier<MemberStatus> localStatus,
            LongSupplier nanoClock) {
        this.self = self;
        this.members = members;
        this.queries = queries;
        this.localStatus = localStatus;
        this.nanoClock = nanoClock;
        queries.serve(
                Topic.STATUS, (_, _) -> CompletableFuture.completedFuture(ByteBuffer.wrap(status().toByteArray())));
    }

    /** Adds the state of the continuous backup to this member's status. */
    public void setBackupStatus(Supplier<BackupStatus> status) {
        backupStatus = status;
    }

    private MemberStatus status() {
        MemberStatus status = localStatus.get();
        Supplier<BackupStatus> backup = backupStatus;
        return backup == null
                ? status
                : status.toBuilder().setBackup(backup.get()).build();
    }

    /** Returns the status of each member that responds in time. The future never fails. */
    public synchronized CompletableFuture<Map<MemberId, MemberStatus>> collect() {
        long nowNanos = nanoClock.getAsLong();
        if (round == null || (round.isDone() && nowNanos - roundStartNanos >= MIN_INTERVAL.toNanos())) {
            roundStartNanos = nowNanos;
            round = queryAll();
        }
        return round.copy();
    }

    /** Like {@link #collect}, but always starts a new round. */
    public CompletableFuture<Map<MemberId, MemberStatus>> queryAll() {
        Map<MemberId, MemberStatus> statuses = new ConcurrentHashMap<>();
        statuses.put(self, status());
        CompletableFuture<?>[] responses = members.get().stream()
                .map(member -> new MemberId(member.getID()))
                .filter(member -> !member.equals(self))
                .map(member -> query(member, statuses))
                .toArray(CompletableFuture[]::new);
        return CompletableFuture.allOf(responses).thenApply(_ -> withLag(statuses));
    }

    private CompletableFuture<Void> query(MemberId member, Map<MemberId, MemberStatus> statuses) {
        return queries.send(member, Topic.STATUS, ByteBuffer.allocate(0), QUERY_TIMEOUT)
                .thenAccept(response -> statuses.put(member, parse(response)))
                .exceptionally(failure -> {
                    LOG.atDebug()
                            .addKeyValue("remote-peer-id", member.toString())
                            .addKeyValue("error", failure.toString())
                            .log("failed to get the status of a member");
                    return null;
                });
    }

    private static MemberStatus parse(ByteBuffer response) {
        try {
            return ProtoParser.parse(MemberStatus.parser(), response);
        } catch (InvalidProtocolBufferException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Map<MemberId, MemberStatus> withLag(Map<MemberId, MemberStatus> statuses) {
        long highest = statuses.values().stream()
                .mapToLong(MemberStatus::getAppliedIndex)
                .max()
                .orElseThrow();
        statuses.replaceAll((_, status) ->
                status.toBuilder().setLag(highest - status.getAppliedIndex()).build());
        return Map.copyOf(statuses);
    }
}
