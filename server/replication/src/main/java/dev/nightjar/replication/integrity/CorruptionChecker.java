/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.integrity;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.peer.PeerQueries.Topic;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.replication.NodeThreads;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.WritePath;
import dev.nightjar.replication.integrity.HashExchange.Comparison;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects corruption by comparing the members' hashes of the same history. The leader raises the {@code CORRUPT} alarm
 * for a member that differs, which blocks writes until it is disarmed. It leaves out read replicas: each runs the same
 * checks itself, and stops if it differs.
 *
 * <ul>
 *   <li>{@link #initialCheck} compares this member with its peers before it serves clients.
 *   <li>{@link #startPeriodicCheck} makes all members hash their whole store.
 *   <li>{@link #startCompactHashCheck} compares the hashes that the members compute during compaction.
 * </ul>
 *
 * <p>Thread-safe. Hashing runs on its own thread and does not block writes.
 */
public final class CorruptionChecker {
    private static final Logger LOG = LoggerFactory.getLogger(CorruptionChecker.class);

    private final HashExchange hashes;
    private final StoreReader store;
    private final RaftStatus raft;
    private final Registries registries;
    private final WritePath writes;
    private final ScheduledExecutorService executor;
    private final Consumer<Throwable> stopMember;

    public CorruptionChecker(
            HashExchange hashes,
            StoreReader store,
            RaftStatus raft,
            Registries registries,
            WritePath writes,
            ScheduledExecutorService executor,
            Consumer<Throwable> stopMember) {
        this.hashes = hashes;
        this.store = store;
        this.raft = raft;
        this.registries = registries;
        this.writes = writes;
        this.executor = executor;
        this.stopMember = stopMember;
    }

    /**
     * Returns this member's hash up to a revision (0 for the latest), reusing the hash of a compaction if there is one.
     */
    public CompletableFuture<KvHash> hash(long revision) {
        KvHash stored = store.compaction().hash(revision);
        return stored == null ? hashes.localHash(revision) : CompletableFuture.completedFuture(stored);
    }

    /**
     * Compares this member with its reachable peers, blocking until they respond. Returns true if no hash differs or
     * this member agrees with a majority.
     */
    public boolean initialCheck() {
        String self = raft.identity().memberId().toString();
        LOG.atInfo().addKeyValue("local-member-id", self).log("starting initial corruption check");
        KvHash local = hashes.localHash(0).join();
        Comparison comparison = hashes.compare(local, Topic.HASH).join();
        List<MemberId> corrupt = comparison.corruptMembers();
        if (!corrupt.isEmpty()) {
            logMismatch("found different hash values from remote peer", local, comparison);
        }
        if (corrupt.contains(raft.identity().memberId()) || corrupt.contains(Comparison.UNKNOWN_MEMBER)) {
            return false;
        }
        LOG.atInfo().addKeyValue("local-member-id", self).log("initial corruption checking passed; no corruption");
        return true;
    }

    /** Schedules a comparison of full hashes, which runs while this member is the leader or a read replica. */
    public void startPeriodicCheck(Duration interval) {
        LOG.atInfo()
                .addKeyValue("local-member-id", raft.identity().memberId().toString())
                .addKeyValue("interval", interval)
                .log("enabled corruption checking");
        repeat(interval, () -> hashes.localHash(0).thenCompose(this::compareFull));
    }

    private CompletableFuture<Void> compareFull(KvHash local) {
        return hashes.compare(local, Topic.HASH).thenAccept(comparison -> {
            handleMismatch(local, comparison);
            int peers = comparison.digests().size() - 1;
            LOG.atInfo().addKeyValue("number-of-peers-checked", peers).log("finished peer corruption check");
        });
    }

    /** Schedules a comparison of compaction hashes, which runs while this member is the leader or a read replica. */
    public void startCompactHashCheck(Duration interval) {
        repeat(
                interval,
                () -> compareNext(store.compaction().hashes().iterator(), 0)
                        .thenAccept(checked -> LOG.atInfo()
                                .addKeyValue("number-of-hashes-checked", checked)
                                .log("finished compaction hash check")));
    }

    /** Compares compactions, newest first, until all members have a hash of one or a mismatch is found. */
    private CompletableFuture<Integer> compareNext(Iterator<KvHash> compactions, int checked) {
        if (!compactions.hasNext()) {
            return CompletableFuture.completedFuture(checked);
        }
        KvHash local = compactions.next();
        return hashes.compare(local, Topic.COMPACTION_HASH).thenCompose(comparison -> {
            boolean conclusive =
                    handleMismatch(local, comparison) || comparison.digests().size() == comparison.clusterSize();
            return conclusive ? CompletableFuture.completedFuture(checked + 1) : compareNext(compactions, checked + 1);
        });
    }

    /**
     * Runs a check periodically, without overlap, while this member is a read replica or a leader that has peers to
     * compare.
     */
    private void repeat(Duration interval, Supplier<CompletableFuture<Void>> check) {
        NodeThreads.repeat(executor, interval.toMillis(), new Runnable() {
            private CompletableFuture<Void> running = CompletableFuture.completedFuture(null);

            @Override
            public void run() {
                boolean leadsPeers = raft.status().isLeader()
                        && registries.members().withoutReplicas().size() > 1;
                if (running.isDone() && (leadsPeers || raft.isReadReplica())) {
                    running = check.get().whenComplete((_, failure) -> {
                        if (failure != null) {
                            LOG.atWarn()
                                    .addKeyValue("error", failure.toString())
                                    .log("failed to check hash KV");
                        }
                    });
                }
            }
        });
    }

    /** Raises an alarm for each corrupt member, or stops a corrupt replica; returns whether any hash differs. */
    private boolean handleMismatch(KvHash local, Comparison comparison) {
        List<MemberId> corrupt = comparison.corruptMembers();
        if (corrupt.isEmpty()) {
            return false;
        }
        logMismatch("found mismatched hashes between members", local, comparison);
        if (!raft.isReadReplica()) {
            corrupt.forEach(this::raiseAlarm);
        } else if (comparison.isOutvoted(raft.identity().memberId())) {
            stopMember.accept(new IllegalStateException(
                    "the data of this read replica differs from that of the voters; remove the replica from the"
                            + " cluster, delete its data and add it again"));
        }
        return true;
    }

    private static void logMismatch(String message, KvHash local, Comparison comparison) {
        LOG.atError()
                .addKeyValue("revision", local.revision())
                .addKeyValue("compact-revision", local.compactedRevision())
                .addKeyValue("hashes", comparison.digests().toString())
                .log(message);
    }

    private void raiseAlarm(MemberId member) {
        AlarmMember alarm = AlarmMember.newBuilder()
                .setMemberID(member.value())
                .setAlarm(AlarmType.CORRUPT)
                .build();
        boolean removed = !member.equals(Comparison.UNKNOWN_MEMBER)
                && registries.members().find(member.value()) == null;
        if (removed || registries.alarms().all().contains(alarm)) {
            return;
        }
        AlarmRequest request = AlarmRequest.newBuilder()
                .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                .setMemberID(member.value())
                .setAlarm(AlarmType.CORRUPT)
                .build();
        // If the proposal fails, the next check raises the alarm again.
        writes.submit(CommandType.ALARM, request.toByteArray(), result -> {});
    }
}
