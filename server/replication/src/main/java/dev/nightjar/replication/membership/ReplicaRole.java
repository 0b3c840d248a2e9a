/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.membership;

import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.Bootstrapper;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.cluster.MemberRegistry;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reconciles {@code --read-replica} with the role that the cluster has recorded for this member. Thread-safe.
 *
 * <p>The recorded role decides how the member behaves. The flag converts a learner and is an error on a voter. Omitting
 * it changes nothing, so that a configuration mistake cannot make a replica promotable.
 */
public final class ReplicaRole {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaRole.class);
    private static final long RETRY_MILLIS = 500;

    private final MemberId self;
    private final boolean requested;
    private final MemberRegistry registry;
    private final MembershipRequests requests;
    private final ScheduledExecutorService ticker;

    /** @param requested whether the member was started with {@code --read-replica} */
    public ReplicaRole(
            MemberId self,
            boolean requested,
            MemberRegistry registry,
            MembershipRequests requests,
            ScheduledExecutorService ticker) {
        this.self = self;
        this.requested = requested;
        this.registry = registry;
        this.requests = requests;
        this.ticker = ticker;
    }

    /**
     * Fails if the flag is set although the local state shows a voter. Needs no leader, because voters are never
     * demoted.
     */
    public CompletableFuture<Void> validate() {
        Member registered = registry.find(self.value());
        return requested && registered != null && !registered.getIsLearner()
                ? CompletableFuture.failedFuture(new IllegalStateException(Bootstrapper.voterMessage(self)))
                : CompletableFuture.completedFuture(null);
    }

    /**
     * Converts this member if it was started as a replica and is still an ordinary learner. Retries while there is no
     * leader, and fails with a message for the operator if the member cannot become a replica.
     */
    public CompletableFuture<Void> acquire() {
        if (!requested || registry.isReplica(self.value())) {
            return CompletableFuture.completedFuture(null);
        }
        CompletableFuture<Void> converted = new CompletableFuture<>();
        convert(converted);
        return converted;
    }

    private void convert(CompletableFuture<Void> converted) {
        Member member = Member.newBuilder().setID(self.value()).build();
        Supervisor.observe(requests.submit(new MemberChange(MemberChange.Kind.CONVERT_TO_REPLICA, member, 0))
                .whenComplete((result, failure) -> {
                    if (failure != null) {
                        converted.completeExceptionally(failure);
                    } else if (result instanceof Result.Failed(ApiError error)) {
                        onRejected(error, converted);
                    } else {
                        converted.complete(null);
                    }
                }));
    }

    private void onRejected(ApiError error, CompletableFuture<Void> converted) {
        switch (error) {
            case MEMBER_NOT_LEARNER ->
                converted.completeExceptionally(new IllegalStateException(Bootstrapper.voterMessage(self)));
            case TOO_MANY_REPLICAS, MEMBER_NOT_FOUND, STOPPED ->
                converted.completeExceptionally(new IllegalStateException(error.text()));
            default -> {
                LOG.atWarn()
                        .addKeyValue("error", error.text())
                        .log("no leader has confirmed this member as a read replica; will retry");
                var _ = ticker.schedule(() -> convert(converted), RETRY_MILLIS, TimeUnit.MILLISECONDS);
            }
        }
    }

    /** Logs the role of a replica. Call it once the member has caught up. */
    public void log() {
        if (requested) {
            LOG.atInfo().addKeyValue("local-member-id", self.toString()).log("running as a read replica");
        } else if (registry.isReplica(self.value())) {
            LOG.atWarn()
                    .addKeyValue("local-member-id", self.toString())
                    .log("running as a read replica, as recorded by the cluster, although --read-replica is not set");
        }
    }
}
