/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.integrity;

import dev.nightjar.api.etcdserverpb.AlarmMember;
import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.AlarmType;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.mvcc.KvHash;
import dev.nightjar.server.integrity.HashExchange.Comparison;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.peer.PeerQueries.Topic;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects corruption by comparing the members' hashes of the same history. The leader raises the {@code CORRUPT} alarm
 * for a member that differs, which blocks writes until it is disarmed.
 *
 * <ul>
 *   <li>{@link #passesAtStart} compares this member with its peers before it serves clients.
 *   <li>{@link #compareAlways} makes all members hash their whole store.
 *   <li>{@link #compareCompactions} compares the hashes that the members compute during compaction.
 * </ul>
 *
 * <p>Thread-safe. Hashing runs on its own thread and does not block writes.
 */
public final class CorruptionChecks {
    private static final Logger LOG = LoggerFactory.getLogger(CorruptionChecks.class);

    private final Node node;
    private final HashExchange hashes;

    public CorruptionChecks(Node node) {
        this.node = node;
        this.hashes = new HashExchange(node);
    }

    /**
     * Returns this member's hash up to a revision (0 for the latest), reusing the hash of a compaction if there is one.
     */
    public CompletableFuture<KvHash> hash(long revision) {
        KvHash kept = node.store().compaction().hash(revision);
        return kept == null ? hashes.own(revision) : CompletableFuture.completedFuture(kept);
    }

    /**
     * Compares this member with its reachable peers, blocking until they respond. Returns true if no hash differs or
     * this member agrees with a majority.
     */
    public boolean passesAtStart() {
        String self = node.identity().memberId().toString();
        LOG.atInfo().addKeyValue("local-member-id", self).log("starting initial corruption check");
        KvHash own = hashes.own(0).join();
        Comparison found = hashes.compare(own, Topic.HASH).join();
        List<MemberId> wrong = found.wrong();
        if (!wrong.isEmpty()) {
            warn("found different hash values from remote peer", own, found);
        }
        if (wrong.contains(node.identity().memberId()) || wrong.contains(Comparison.NOBODY_KNOWS)) {
            return false;
        }
        LOG.atInfo().addKeyValue("local-member-id", self).log("initial corruption checking passed; no corruption");
        return true;
    }

    /** Schedules a comparison of full hashes, which runs while this member is the leader. */
    public void compareAlways(Duration pause) {
        LOG.atInfo()
                .addKeyValue("local-member-id", node.identity().memberId().toString())
                .addKeyValue("interval", pause)
                .log("enabled corruption checking");
        repeat(
                pause,
                () -> hashes.own(0)
                        .thenCompose(own -> hashes.compare(own, Topic.HASH).thenAccept(found -> {
                            judge(own, found);
                            LOG.atInfo()
                                    .addKeyValue(
                                            "number-of-peers-checked",
                                            found.digests().size() - 1)
                                    .log("finished peer corruption check");
                        })));
    }

    /** Schedules a comparison of compaction hashes, which runs while this member is the leader. */
    public void compareCompactions(Duration pause) {
        repeat(
                pause,
                () -> compareNext(node.store().compaction().hashes().iterator(), 0)
                        .thenAccept(checked -> LOG.atInfo()
                                .addKeyValue("number-of-hashes-checked", checked)
                                .log("finished compaction hash check")));
    }

    /** Compares compactions, newest first, until all members have a hash of one or a mismatch is found. */
    private CompletableFuture<Integer> compareNext(Iterator<KvHash> compactions, int checked) {
        if (!compactions.hasNext()) {
            return CompletableFuture.completedFuture(checked);
        }
        KvHash own = compactions.next();
        return hashes.compare(own, Topic.COMPACTION_HASH).thenCompose(found -> {
            boolean settled = judge(own, found) || found.digests().size() == found.members();
            return settled ? CompletableFuture.completedFuture(checked + 1) : compareNext(compactions, checked + 1);
        });
    }

    /** Runs a check periodically, without overlap, while this member leads a cluster of more than one. */
    private void repeat(Duration pause, Supplier<CompletableFuture<Void>> check) {
        node.every(pause, new Runnable() {
            private CompletableFuture<Void> running = CompletableFuture.completedFuture(null);

            @Override
            public void run() {
                if (running.isDone()
                        && node.status().leading()
                        && node.members().all().size() > 1) {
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

    /** Raises an alarm for each corrupt member; returns whether there is any. */
    private boolean judge(KvHash own, Comparison found) {
        List<MemberId> wrong = found.wrong();
        if (wrong.isEmpty()) {
            return false;
        }
        warn("found mismatched hashes between members", own, found);
        wrong.forEach(this::raiseAlarm);
        return true;
    }

    private static void warn(String message, KvHash own, Comparison found) {
        LOG.atError()
                .addKeyValue("revision", own.revision())
                .addKeyValue("compact-revision", own.compactedRevision())
                .addKeyValue("hashes", found.digests().toString())
                .log(message);
    }

    private void raiseAlarm(MemberId member) {
        AlarmMember alarm = AlarmMember.newBuilder()
                .setMemberID(member.value())
                .setAlarm(AlarmType.CORRUPT)
                .build();
        boolean gone = !member.equals(Comparison.NOBODY_KNOWS)
                && node.members().all().stream().noneMatch(one -> one.getID() == member.value());
        if (gone || node.alarms().all().contains(alarm)) {
            return;
        }
        AlarmRequest request = AlarmRequest.newBuilder()
                .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                .setMemberID(member.value())
                .setAlarm(AlarmType.CORRUPT)
                .build();
        // If the proposal fails, the next check raises the alarm again.
        node.submit(CommandType.ALARM, request.toByteArray(), result -> {});
    }
}
