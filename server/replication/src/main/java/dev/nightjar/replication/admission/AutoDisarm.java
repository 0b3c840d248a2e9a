/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerQueries;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Disarms {@code NOSPACE} alarms whose cause has ended, for {@code --auto-disarm-nospace}. Confined to the ticker.
 *
 * <p>A member disarms its own alarm and those of removed members and read replicas, with the same command as
 * {@code alarm disarm}. It first queries the {@link Headroom} of its peers, because a retry of the rejected write may
 * arrive at any of them. Compaction alone does not shrink the active segment, so every member also defragments while
 * the alarm is raised.
 */
public final class AutoDisarm {

    private static final Logger LOG = LoggerFactory.getLogger(AutoDisarm.class);

    /** The delay between calls of {@link #tick}. */
    public static final long TICK_MILLIS = 1000;

    /** A defragmentation that has left garbage is repeated after this many ticks, or after the next compaction. */
    private static final int DEFRAGMENT_RETRY_TICKS = 60;

    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(5);

    private final MemberId self;
    private final Registries registries;
    private final StoreQuota quota;
    private final Consumer<Consumer<@Nullable Exception>> defragmenter;
    private final ReadBarrier readBarrier;
    private final PeerQueries queries;
    private final Consumer<PendingWrite> proposer;
    private final Executor ticker;

    /** Whether a defragmentation or an attempt to disarm is in progress. */
    private boolean busy;

    private long defragmentedRevision;
    private int defragmentBackoffTicks;
    private List<MemberId> loggedBlockers = List.of();

    /** @param defragmenter starts a defragmentation and calls back with null or its failure, on any thread */
    public AutoDisarm(
            MemberId self,
            Registries registries,
            StoreQuota quota,
            Consumer<Consumer<@Nullable Exception>> defragmenter,
            ReadBarrier readBarrier,
            PeerQueries queries,
            Consumer<PendingWrite> proposer,
            Executor ticker) {
        this.self = self;
        this.registries = registries;
        this.quota = quota;
        this.defragmenter = defragmenter;
        this.readBarrier = readBarrier;
        this.queries = queries;
        this.proposer = proposer;
        this.ticker = ticker;
    }

    /** Serves the queries of other members. Required on every member, whether or not it disarms alarms itself. */
    public static void serveHeadroom(PeerQueries queries, StoreQuota quota) {
        queries.serve(
                PeerQueries.Topic.HEADROOM,
                (_, query) -> CompletableFuture.completedFuture(
                        quota.headroom(query.getLong()).encode()));
    }

    /** Starts a defragmentation or an attempt to disarm, if {@code NOSPACE} is raised and either is due. */
    public void tick(long compactedRevision) {
        if (!registries.alarms().isRaised(AlarmType.NOSPACE)) {
            defragmentBackoffTicks = 0;
            loggedBlockers = List.of();
            return;
        }
        if (busy) {
            return;
        }
        defragmentBackoffTicks =
                compactedRevision == defragmentedRevision ? Math.max(0, defragmentBackoffTicks - 1) : 0;
        if (defragmentBackoffTicks == 0 && quota.needsDefragmentation()) {
            defragmentedRevision = compactedRevision;
            defragmentBackoffTicks = DEFRAGMENT_RETRY_TICKS;
            defragment();
        } else if (!ownedAlarms().isEmpty()) {
            busy = true;
            Supervisor.observe(
                    tryDisarm().whenCompleteAsync((_, failure) -> onFinished("disarm NOSPACE", failure), ticker));
        }
    }

    private void defragment() {
        busy = true;
        defragmenter.accept(failure -> ticker.execute(() -> onFinished("defragment", failure)));
    }

    private void onFinished(String action, @Nullable Throwable failure) {
        busy = false;
        if (failure != null) {
            LOG.atWarn().addKeyValue("error", failure.toString()).log("failed to {}; will retry", action);
        }
    }

    private CompletableFuture<Void> tryDisarm() {
        // Without the barrier, a member that is catching up would judge by an old state.
        CompletableFuture<@Nullable ApiError> barrier = new CompletableFuture<>();
        readBarrier.await(ticker, barrier::complete);
        return barrier.thenComposeAsync(
                error -> error == null
                        ? queryPeers().thenComposeAsync(this::disarmIfUnblocked, ticker)
                        : CompletableFuture.failedFuture(new IOException("read barrier: " + error)),
                ticker);
    }

    /** Completes with the headroom of the peers, except those that are unreachable or reject the query. */
    private CompletableFuture<Map<MemberId, Headroom>> queryPeers() {
        ByteBuffer query = ByteBuffer.allocate(Long.BYTES).putLong(0, quota.rejectedBytes());
        Map<MemberId, Headroom> responses = new ConcurrentHashMap<>();
        CompletableFuture<?>[] requests = registries.members().withoutReplicas().stream()
                .map(member -> new MemberId(member.getID()))
                .filter(peer -> !peer.equals(self))
                .map(peer -> queries.send(peer, PeerQueries.Topic.HEADROOM, query.duplicate(), QUERY_TIMEOUT)
                        .handle((response, failure) ->
                                failure == null ? responses.put(peer, Headroom.decode(response)) : null))
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(requests).thenApply(_ -> responses);
    }

    private CompletableFuture<Void> disarmIfUnblocked(Map<MemberId, Headroom> headroom) {
        headroom.put(self, quota.headroom(quota.rejectedBytes()));
        List<MemberId> blockers = blockers(self, registries.members().withoutReplicas(), headroom);
        if (blockers.isEmpty()) {
            return CompletableFuture.allOf(
                    ownedAlarms().stream().map(this::disarm).toArray(CompletableFuture<?>[]::new));
        }
        if (!blockers.equals(loggedBlockers)) {
            loggedBlockers = blockers;
            LOG.atWarn()
                    .addKeyValue("member-ids", blockers.toString())
                    .log("keeping NOSPACE alarm until members have free space");
        }
        return CompletableFuture.completedFuture(null);
    }

    private List<AlarmMember> ownedAlarms() {
        return ownedAlarms(
                self,
                registries.members().withoutReplicas(),
                registries.alarms().all());
    }

    /** Returns the {@code NOSPACE} alarms of this member, and those that belong to no current member. */
    static List<AlarmMember> ownedAlarms(MemberId self, List<Member> members, Collection<AlarmMember> alarms) {
        return alarms.stream()
                .filter(alarm -> alarm.getAlarm() == AlarmType.NOSPACE)
                .filter(alarm -> alarm.getMemberID() == self.value()
                        || members.stream().noneMatch(member -> member.getID() == alarm.getMemberID()))
                .toList();
    }

    /**
     * Returns the members whose lack of headroom keeps the alarm raised. As for raising it, the full disks of peers
     * count only if they leave no majority of voters, and a member that is missing from {@code headroom} is not full.
     */
    static List<MemberId> blockers(MemberId self, List<Member> members, Map<MemberId, Headroom> headroom) {
        List<Headroom> voters = members.stream()
                .filter(member -> !member.getIsLearner())
                .map(member -> headroom.getOrDefault(new MemberId(member.getID()), new Headroom(true, true)))
                .toList();
        boolean majorityHasSpace = voters.stream().filter(Headroom::disk).count() > voters.size() / 2;
        List<MemberId> blockers = new ArrayList<>();
        for (Member member : members) {
            MemberId id = new MemberId(member.getID());
            Headroom reported = headroom.get(id);
            boolean diskCounts = id.equals(self) || !majorityHasSpace;
            if (reported != null && (!reported.quota() || (diskCounts && !reported.disk()))) {
                blockers.add(id);
            }
        }
        return blockers;
    }

    private CompletableFuture<Void> disarm(AlarmMember alarm) {
        AlarmRequest request = AlarmRequest.newBuilder()
                .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                .setMemberID(alarm.getMemberID())
                .setAlarm(AlarmType.NOSPACE)
                .build();
        CompletableFuture<Void> disarmed = new CompletableFuture<>();
        proposer.accept(PendingWrite.of(CommandType.ALARM, request.toByteArray(), ticker, result -> {
            if (result instanceof Result.Failed(ApiError error)) {
                disarmed.completeExceptionally(new IOException("proposal: " + error));
            } else {
                LOG.atInfo()
                        .addKeyValue("alarm-member-id", new MemberId(alarm.getMemberID()).toString())
                        .log("space has been freed; disarmed NOSPACE alarm");
                disarmed.complete(null);
            }
        }));
        return disarmed;
    }
}
