/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.membership;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.replication.proposal.Proposer;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.cluster.MemberRegistry;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * This member's own part in the cluster: it publishes its attributes at startup, logs membership changes, stops once it
 * has been removed, and transfers leadership before a shutdown. State is confined to the ticker thread.
 */
public final class MemberLifecycle {
    private static final Logger LOG = LoggerFactory.getLogger(MemberLifecycle.class);
    private static final long PUBLISH_RETRY_MILLIS = 100;

    /** Lets a removed member respond to the request that removed it. */
    private static final long STOP_DELAY_MILLIS = 1000;

    private final long clusterId;
    private final MemberId self;
    private final Consensus consensus;
    private final MemberRegistry registry;
    private final PeerNetwork network;
    private final Proposer proposer;
    private final ScheduledExecutorService ticker;
    private final Consumer<Throwable> onRemoved;
    private List<Member> loggedMembers;
    private boolean stopping;

    public MemberLifecycle(
            Identity identity,
            Consensus consensus,
            MemberRegistry registry,
            PeerNetwork network,
            Proposer proposer,
            ScheduledExecutorService ticker,
            Consumer<Throwable> onRemoved) {
        this.clusterId = identity.clusterId();
        this.self = identity.memberId();
        this.consensus = consensus;
        this.registry = registry;
        this.network = network;
        this.proposer = proposer;
        this.ticker = ticker;
        this.onRemoved = onRemoved;
        this.loggedMembers = registry.all();
    }

    /**
     * Returns whether this member is a learner. A joining member counts as one until it has learned its role, and a
     * removed member keeps its last role. Thread-safe.
     */
    public boolean isLearner() {
        Member member = registry.find(self.value());
        if (member == null) {
            member = registry.removed().get(self.value());
        }
        return member == null ? !consensus.membership().isVoter() : member.getIsLearner();
    }

    /**
     * Replicates this member's name and client URLs, retrying until that succeeds or the member stops. Completes once
     * they are replicated and the member's vote counts, unless it is a learner.
     */
    public CompletableFuture<Void> publish(Member attributes) {
        CompletableFuture<Void> published = new CompletableFuture<>();
        publish(attributes, published);
        return published;
    }

    private void publish(Member attributes, CompletableFuture<Void> published) {
        proposer.submit(PendingWrite.of(CommandType.MEMBER_SET, attributes.toByteArray(), ticker, result -> {
            if (!(result instanceof Result.Failed(ApiError error))) {
                awaitVote(published);
            } else if (error == ApiError.STOPPED) {
                published.completeExceptionally(new IllegalStateException(error.text()));
            } else {
                schedule(() -> publish(attributes, published), PUBLISH_RETRY_MILLIS);
            }
        }));
    }

    /** Once a new voter reports that it is ready an operator may stop another one, so its vote must count by then. */
    private void awaitVote(CompletableFuture<Void> published) {
        if (isLearner() || consensus.membership().isVoter()) {
            published.complete(null);
        } else {
            schedule(() -> awaitVote(published), PUBLISH_RETRY_MILLIS);
        }
    }

    /** Logs changes of the registry with etcd's messages, and stops this member if it was removed. */
    public void tick() {
        List<Member> members = registry.all();
        if (!members.equals(loggedMembers)) {
            logChanges(loggedMembers, members);
            loggedMembers = members;
        }
        // A new leader may have added this member back before the removal was recorded, and then needs its vote.
        boolean removed = registry.removed().containsKey(self.value())
                && !consensus.membership().isRequired(self);
        if (!stopping && (removed || network.isLocalMemberRemoved())) {
            stopping = true;
            schedule(() -> onRemoved.accept(new MemberRemovedException()), STOP_DELAY_MILLIS);
        }
    }

    private void schedule(Runnable task, long delayMillis) {
        var _ = ticker.schedule(task, delayMillis, TimeUnit.MILLISECONDS);
    }

    private void logChanges(List<Member> before, List<Member> after) {
        Map<Long, Member> previous = new LinkedHashMap<>();
        before.forEach(member -> previous.put(member.getID(), member));
        for (Member member : after) {
            Member old = previous.remove(member.getID());
            if (old == null) {
                logEvent("added-peer-id", member)
                        .addKeyValue("added-peer-peer-urls", member.getPeerURLsList())
                        .addKeyValue("added-peer-is-learner", member.getIsLearner())
                        .log("added member");
            } else if (old.getIsLearner() && !member.getIsLearner()) {
                logEvent("promoted-member-id", member).log("promote member");
            } else if (!old.getPeerURLsList().equals(member.getPeerURLsList())) {
                logEvent("updated-remote-peer-id", member)
                        .addKeyValue("updated-remote-peer-urls", member.getPeerURLsList())
                        .addKeyValue("updated-remote-peer-is-learner", member.getIsLearner())
                        .log("updated member");
            }
        }
        for (Member removed : previous.values()) {
            logEvent("removed-remote-peer-id", removed)
                    .addKeyValue("removed-remote-peer-urls", removed.getPeerURLsList())
                    .addKeyValue("removed-remote-peer-is-learner", removed.getIsLearner())
                    .log("removed member");
        }
    }

    private LoggingEventBuilder logEvent(String idKey, Member member) {
        return LOG.atInfo()
                .addKeyValue("cluster-id", Long.toHexString(clusterId))
                .addKeyValue("local-member-id", self.toString())
                .addKeyValue(idKey, new MemberId(member.getID()).toString());
    }

    /**
     * Transfers leadership to the most up-to-date voter, if this member is the leader, so that stopping it causes no
     * election. Blocks for at most the timeout; called by the thread that stops the member.
     */
    public void tryTransferLeadership(Duration timeout) {
        if (!consensus.status().isLeader()) {
            return;
        }
        long nowNanos = System.nanoTime();
        MemberId transferee = consensus.membership().members().voters().stream()
                .filter(voter -> !voter.equals(self) && network.connectedSinceNanos(voter) != 0)
                .max(Comparator.comparingLong(consensus.membership()::lastLogIndex)
                        .thenComparingLong(voter -> nowNanos - network.connectedSinceNanos(voter)))
                .orElse(null);
        if (transferee == null) {
            return;
        }
        try {
            consensus.transferLeadership(transferee).get(timeout.toMillis(), TimeUnit.MILLISECONDS);
            LOG.atInfo()
                    .addKeyValue("local-member-id", self.toString())
                    .addKeyValue("transferee-member-id", transferee.toString())
                    .log("leadership transfer finished");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            LOG.atWarn()
                    .addKeyValue("local-member-id", self.toString())
                    .addKeyValue("transferee-member-id", transferee.toString())
                    .addKeyValue("error", String.valueOf(e.getMessage()))
                    .log("leadership transfer failed");
        }
    }
}
