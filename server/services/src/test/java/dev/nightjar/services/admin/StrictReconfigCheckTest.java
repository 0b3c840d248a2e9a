/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import static dev.nightjar.state.ApiError.MEMBERS_NOT_STARTED;
import static dev.nightjar.state.ApiError.UNHEALTHY_CLUSTER;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Clusters are written as one letter per member, starting with the local one: {@code c} a voter with a stable
 * connection, {@code n} one with a new connection, {@code s} one that has started but is disconnected, {@code u} one
 * that has not started, {@code l} a learner.
 */
class StrictReconfigCheckTest {
    private static final long NOW = 100_000_000_000L;
    private static final MemberId SELF = new MemberId(1);
    private static final MemberId SECOND = new MemberId(2);

    private static StrictReconfigCheck in(String cluster) {
        List<Member> members = new ArrayList<>();
        for (int i = 0; i < cluster.length(); i++) {
            char kind = cluster.charAt(i);
            members.add(Member.newBuilder()
                    .setID(i + 1L)
                    .setName(kind == 'u' ? "" : "name")
                    .setIsLearner(kind == 'l')
                    .build());
        }
        return new StrictReconfigCheck(
                members,
                SELF,
                member -> member.value() > cluster.length() || member.equals(SELF)
                        ? 0
                        : switch (cluster.charAt((int) member.value() - 1)) {
                            case 'c', 'l' -> NOW - StrictReconfigCheck.MIN_CONNECTED_NANOS;
                            case 'n' -> NOW - StrictReconfigCheck.MIN_CONNECTED_NANOS + 1;
                            default -> 0;
                        },
                NOW);
    }

    @Test
    void adding_a_voter_requires_a_started_quorum() {
        assertThat(in("c").checkAdd(false)).isNull();
        assertThat(in("ccc").checkAdd(false)).isNull();
        assertThat(in("cu").checkAdd(false)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("ccu").checkAdd(false)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("cccu").checkAdd(false)).isNull();
    }

    @Test
    void adding_any_member_requires_a_connected_quorum() {
        for (boolean learner : List.of(false, true)) {
            assertThat(in("cc").checkAdd(learner)).isNull();
            assertThat(in("cn").checkAdd(learner)).isEqualTo(UNHEALTHY_CLUSTER);
            assertThat(in("cs").checkAdd(learner)).isEqualTo(UNHEALTHY_CLUSTER);
            assertThat(in("ccs").checkAdd(learner)).isEqualTo(UNHEALTHY_CLUSTER);
            assertThat(in("ccccs").checkAdd(learner)).isNull();
        }
    }

    @Test
    void adding_a_learner_does_not_require_a_started_quorum() {
        assertThat(in("c").checkAdd(true)).isNull();
        assertThat(in("cl").checkAdd(true)).isNull();
        assertThat(in("cu").checkAdd(true)).isEqualTo(UNHEALTHY_CLUSTER);
    }

    @Test
    void learner_can_always_be_removed() {
        assertThat(in("cl").checkRemove(SECOND)).isNull();
        assertThat(in("clss").checkRemove(SECOND)).isNull();
    }

    @Test
    void removing_a_voter_must_leave_a_started_quorum() {
        assertThat(in("c").checkRemove(SELF)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("cu").checkRemove(SELF)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("cu").checkRemove(SECOND)).isNull();
        assertThat(in("ccu").checkRemove(SECOND)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("ccc").checkRemove(SECOND)).isNull();
    }

    @Test
    void removing_a_connected_voter_must_leave_a_connected_quorum() {
        assertThat(in("css").checkRemove(SECOND)).isNull();
        assertThat(in("ccs").checkRemove(SECOND)).isEqualTo(UNHEALTHY_CLUSTER);
        assertThat(in("cns").checkRemove(SECOND)).isEqualTo(UNHEALTHY_CLUSTER);
        assertThat(in("ccs").checkRemove(SELF)).isEqualTo(UNHEALTHY_CLUSTER);
        assertThat(in("cccs").checkRemove(SECOND)).isNull();
        assertThat(in("cc").checkRemove(SELF)).isNull();
    }

    @Test
    void unknown_member_is_left_to_the_registry() {
        assertThat(in("c").checkRemove(new MemberId(99))).isNull();
    }

    @Test
    void promotion_requires_a_started_quorum() {
        assertThat(in("cl").checkPromote()).isNull();
        assertThat(in("cul").checkPromote()).isNull();
        assertThat(in("cuul").checkPromote()).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("ccul").checkPromote()).isNull();
    }
}
