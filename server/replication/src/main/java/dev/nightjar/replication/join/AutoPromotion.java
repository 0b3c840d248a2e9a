/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.join;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.JoinClient;
import dev.nightjar.bootstrap.MemberIds;
import dev.nightjar.bootstrap.WaitLog;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.ClusterAdmin;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.cluster.MemberRegistry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns a running member with {@code --initial-cluster-state=auto} into a voter before it serves clients. Every step is
 * derived from the replicated membership, so a restart continues where the member was. Thread-safe.
 */
public final class AutoPromotion {
    private static final Logger LOG = LoggerFactory.getLogger(AutoPromotion.class);
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long EXCLUSION_CHECK_MILLIS = 2000;

    /** The size at which a cluster survives the loss of a member. */
    private static final int MIN_VOTERS = 3;

    private final ServerConfig.Cluster config;
    private final RaftStatus raft;
    private final MemberRegistry registry;
    private final ClusterAdmin cluster;
    private final TaskRunner tasks;

    public AutoPromotion(
            ServerConfig.Cluster config,
            RaftStatus raft,
            MemberRegistry registry,
            ClusterAdmin cluster,
            TaskRunner tasks) {
        this.config = config;
        this.raft = raft;
        this.registry = registry;
        this.cluster = cluster;
        this.tasks = tasks;
    }

    /**
     * Completes when this member may serve clients. Call it only after the member has seen a leader.
     *
     * @param publish replicates this member's name and client URLs
     */
    public CompletableFuture<Void> run(Supplier<CompletableFuture<Void>> publish) {
        int minVoters = !config.force().isEmpty() ? 1 : MIN_VOTERS;
        if (isFirstMember(raft.identity().memberId().value())) {
            return awaitVoters(Math.min(minVoters, config.initial().members().size()))
                    .thenCompose(_ -> publish.get());
        }
        return publish.get()
                .thenCompose(_ -> retry("this learner is waiting to be promoted to a voter", this::promote))
                .thenCompose(_ -> awaitVoters(minVoters));
    }

    private boolean isFirstMember(long id) {
        return MemberIds.clusterId(List.of(new MemberId(id))) == raft.identity().clusterId();
    }

    /**
     * Keeps a new cluster from acknowledging writes that would be lost if a single volume were lost. A cluster is new
     * until its first member has published its client URLs.
     */
    private CompletableFuture<Void> awaitVoters(int required) {
        return retry("the new cluster is waiting for its other members to join", () -> {
            List<Member> voters = registry.all().stream()
                    .filter(member -> !member.getIsLearner())
                    .toList();
            boolean isNew =
                    voters.stream().anyMatch(voter -> isFirstMember(voter.getID()) && voter.getClientURLsCount() == 0);
            return isNew && voters.size() < required ? voters.size() + " of " + required + " voters have joined" : null;
        });
    }

    private @Nullable String promote() {
        if (!raft.isOrdinaryLearner()) {
            return null;
        }
        Member self =
                Member.newBuilder().setID(raft.identity().memberId().value()).build();
        ApiError error = cluster.changeAutomatically(new MemberChange(MemberChange.Kind.PROMOTE, self, 0));
        return error == null ? null : error.text();
    }

    /** @param attempt returns why it has failed, or null */
    private CompletableFuture<Void> retry(String message, Supplier<@Nullable String> attempt) {
        Runnable attempts = () -> {
            WaitLog log = new WaitLog(message);
            for (String reason = attempt.get(); reason != null; reason = attempt.get()) {
                if (tasks.isClosed()) {
                    throw new IllegalStateException(ApiError.STOPPED.text());
                }
                log.report(reason);
                LockSupport.parkNanos(RETRY_NANOS);
            }
        };
        return CompletableFuture.runAsync(attempts, tasks);
    }

    /**
     * Stops a read replica if its cluster is rebuilt without it, so that its next start joins again. The new
     * voters have other IDs, so it would never hear from them.
     */
    public void stopWhenExcluded(JoinClient client, Consumer<Throwable> stop) {
        tasks.executeAfter(EXCLUSION_CHECK_MILLIS, () -> {
            if (tasks.isClosed() || !config.readReplica()) {
                return;
            }
            try {
                if (!raft.hasLeader() && client.isExcluded(raft.identity().memberId())) {
                    stop.accept(new BootstrapException(
                            "the other members have formed a quorum without this member; restart it to join again"));
                    return;
                }
            } catch (BootstrapException e) {
                LOG.atWarn().addKeyValue("error", e.getMessage()).log("cannot probe the other members");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
            stopWhenExcluded(client, stop);
        });
    }
}
