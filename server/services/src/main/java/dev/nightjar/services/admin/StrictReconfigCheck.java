/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.ApiError;
import java.util.List;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code --strict-reconfig-check}, which rejects membership changes after which the running members might
 * not form a quorum. Each check returns null if the change is allowed.
 *
 * @param self the member that performs the check
 * @param connectedSinceNanos the start of the current connection to a member, or 0 if there is none
 * @param nowNanos the current time on the same clock
 */
record StrictReconfigCheck(
        List<Member> members, MemberId self, ToLongFunction<MemberId> connectedSinceNanos, long nowNanos) {

    /** A member counts as connected only after this long, so that a flapping one does not. As in etcd. */
    static final long MIN_CONNECTED_NANOS = 5_000_000_000L;

    /**
     * A change waits for connections that will become stable within this time. Scripts count the five seconds from when
     * the members are ready, but two followers may connect later: they redial twice a second, and a JVM's first TLS
     * handshake is slow.
     */
    static final long CONNECT_GRACE_NANOS = 2_000_000_000L;

    @Nullable
    ApiError checkAdd(boolean learner) {
        List<Member> voters = voters();
        boolean singleVoter = voters.size() == 1;
        int quorum = quorum(voters.size() + 1);
        boolean fromOneToTwo = singleVoter && countStarted(voters) == 1; // the only way to grow from one member to two
        if (!learner && !fromOneToTwo && countStarted(voters) < quorum) {
            return ApiError.MEMBERS_NOT_STARTED;
        }
        return singleVoter || countConnected(voters) >= quorum ? null : ApiError.UNHEALTHY_CLUSTER;
    }

    @Nullable
    ApiError checkRemove(MemberId target) {
        if (members.stream().anyMatch(member -> idOf(member).equals(target) && member.getIsLearner())) {
            return null;
        }
        List<Member> voters = voters();
        List<Member> remaining =
                voters.stream().filter(voter -> !idOf(voter).equals(target)).toList();
        if (countStarted(remaining) < quorum(remaining.size())) {
            return ApiError.MEMBERS_NOT_STARTED;
        }
        if (!target.equals(self) && connectedSinceNanos.applyAsLong(target) == 0) {
            return null; // the quorum does not depend on a disconnected member
        }
        return countConnected(voters) - 1 >= quorum(voters.size() - 1) ? null : ApiError.UNHEALTHY_CLUSTER;
    }

    /** The learner is known to have started. */
    @Nullable
    ApiError checkPromote() {
        List<Member> voters = voters();
        return countStarted(voters) + 1 >= quorum(voters.size() + 1) ? null : ApiError.MEMBERS_NOT_STARTED;
    }

    private static int quorum(int voters) {
        return voters / 2 + 1;
    }

    private List<Member> voters() {
        return members.stream().filter(member -> !member.getIsLearner()).toList();
    }

    private static long countStarted(List<Member> voters) {
        return voters.stream().filter(voter -> !voter.getName().isEmpty()).count();
    }

    private long countConnected(List<Member> voters) {
        return voters.stream()
                .map(StrictReconfigCheck::idOf)
                .filter(this::isStablyConnected)
                .count();
    }

    private boolean isStablyConnected(MemberId member) {
        long since = connectedSinceNanos.applyAsLong(member);
        return member.equals(self) || (since != 0 && nowNanos - since >= MIN_CONNECTED_NANOS);
    }

    private static MemberId idOf(Member member) {
        return new MemberId(member.getID());
    }
}
