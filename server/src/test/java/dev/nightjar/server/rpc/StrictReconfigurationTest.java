/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import static dev.nightjar.core.ApiError.MEMBERS_NOT_STARTED;
import static dev.nightjar.core.ApiError.UNHEALTHY_CLUSTER;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Clusters are written as one letter per member, starting with the local one: {@code c} a voter with a stable
 * connection, {@code n} one with a new connection, {@code s} one that has started but is disconnected, {@code u} one
 * that has not started, {@code l} a learner.
 */
class StrictReconfigurationTest {
    private static final long NOW = 100_000_000_000L;
    private static final MemberId SELF = new MemberId(1);
    private static final MemberId SECOND = new MemberId(2);

    private static StrictReconfiguration in(String cluster) {
        List<Member> members = new ArrayList<>();
        for (int i = 0; i < cluster.length(); i++) {
            char kind = cluster.charAt(i);
            members.add(Member.newBuilder()
                    .setID(i + 1L)
                    .setName(kind == 'u' ? "" : "name")
                    .setIsLearner(kind == 'l')
                    .build());
        }
        return new StrictReconfiguration(
                members,
                SELF,
                member -> member.value() > cluster.length() || member.equals(SELF)
                        ? 0
                        : switch (cluster.charAt((int) member.value() - 1)) {
                            case 'c', 'l' -> NOW - StrictReconfiguration.STEADY_NANOS;
                            case 'n' -> NOW - StrictReconfiguration.STEADY_NANOS + 1;
                            default -> 0;
                        },
                NOW);
    }

    @Test
    void adding_a_voter_requires_a_started_quorum() {
        assertThat(in("c").add(false)).isNull();
        assertThat(in("ccc").add(false)).isNull();
        assertThat(in("cu").add(false)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("ccu").add(false)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("cccu").add(false)).isNull();
    }

    @Test
    void adding_any_member_requires_a_connected_quorum() {
        for (boolean learner : List.of(false, true)) {
            assertThat(in("cc").add(learner)).isNull();
            assertThat(in("cn").add(learner)).isEqualTo(UNHEALTHY_CLUSTER);
            assertThat(in("cs").add(learner)).isEqualTo(UNHEALTHY_CLUSTER);
            assertThat(in("ccs").add(learner)).isEqualTo(UNHEALTHY_CLUSTER);
            assertThat(in("ccccs").add(learner)).isNull();
        }
    }

    @Test
    void adding_a_learner_does_not_require_a_started_quorum() {
        assertThat(in("c").add(true)).isNull();
        assertThat(in("cl").add(true)).isNull();
        assertThat(in("cu").add(true)).isEqualTo(UNHEALTHY_CLUSTER);
    }

    @Test
    void learner_can_always_be_removed() {
        assertThat(in("cl").remove(SECOND)).isNull();
        assertThat(in("clss").remove(SECOND)).isNull();
    }

    @Test
    void removing_a_voter_must_leave_a_started_quorum() {
        assertThat(in("c").remove(SELF)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("cu").remove(SELF)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("cu").remove(SECOND)).isNull();
        assertThat(in("ccu").remove(SECOND)).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("ccc").remove(SECOND)).isNull();
    }

    @Test
    void removing_a_connected_voter_must_leave_a_connected_quorum() {
        assertThat(in("css").remove(SECOND)).isNull();
        assertThat(in("ccs").remove(SECOND)).isEqualTo(UNHEALTHY_CLUSTER);
        assertThat(in("cns").remove(SECOND)).isEqualTo(UNHEALTHY_CLUSTER);
        assertThat(in("ccs").remove(SELF)).isEqualTo(UNHEALTHY_CLUSTER);
        assertThat(in("cccs").remove(SECOND)).isNull();
        assertThat(in("cc").remove(SELF)).isNull();
    }

    @Test
    void unknown_member_is_left_to_the_registry() {
        assertThat(in("c").remove(new MemberId(99))).isNull();
    }

    @Test
    void promotion_requires_a_started_quorum() {
        assertThat(in("cl").promote()).isNull();
        assertThat(in("cul").promote()).isNull();
        assertThat(in("cuul").promote()).isEqualTo(MEMBERS_NOT_STARTED);
        assertThat(in("ccul").promote()).isNull();
    }
}
