/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.cluster.MemberRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class MemberChangeTest {
    /** Has the highest ID, because IDs are unsigned. */
    private static final Member FIRST = member(-1, "http://h:1", false).toBuilder()
            .setName("first")
            .addClientURLs("http://c:1")
            .build();

    private static final Member VOTER = member(2, "http://h:2", false);
    private static final Member LEARNER = member(3, "http://h:3", true);

    @TempDir
    Path directory;

    private TestStateMachine state;

    @BeforeEach
    void open() throws IOException {
        state = new TestStateMachine(directory);
        state.apply(CommandType.MEMBER_SET, FIRST);
    }

    @AfterEach
    void close() throws IOException {
        state.close();
    }

    private static Member member(long id, String peerUrl, boolean learner) {
        return Member.newBuilder()
                .setID(id)
                .addPeerURLs(peerUrl)
                .setIsLearner(learner)
                .build();
    }

    private Result change(MemberChange.Kind kind, Member member) {
        Result result = state.applyWithoutCommit(CommandType.MEMBER_CHANGE, new MemberChange(kind, member, 1).encode());
        state.commit();
        return result;
    }

    private Result add(Member member) {
        return change(MemberChange.Kind.ADD, member);
    }

    private Result remove(Member member) {
        return change(MemberChange.Kind.REMOVE, member);
    }

    private Result update(Member member, String peerUrl) {
        return change(MemberChange.Kind.UPDATE, member(member.getID(), peerUrl, false));
    }

    private Result promote(Member member) {
        return change(MemberChange.Kind.PROMOTE, member);
    }

    private static Result members(Member... members) {
        return new Result.MembersChanged(List.of(members));
    }

    private static Result failed(ApiError error) {
        return new Result.Failed(error);
    }

    @Test
    void members_are_sorted_by_id() {
        assertThat(add(LEARNER)).isEqualTo(members(LEARNER, FIRST));
        assertThat(add(VOTER)).isEqualTo(members(VOTER, LEARNER, FIRST));
    }

    @Test
    void duplicate_id_or_peer_url_is_rejected() {
        add(VOTER);
        assertThat(add(VOTER)).isEqualTo(failed(ApiError.MEMBER_EXISTS));
        assertThat(add(member(9, "http://h:2", false))).isEqualTo(failed(ApiError.PEER_URL_EXISTS));
        assertThat(update(FIRST, "http://h:2")).isEqualTo(failed(ApiError.PEER_URL_EXISTS));
        assertThat(update(VOTER, "http://h:2")).isEqualTo(members(VOTER, FIRST));
        assertThat(state.members.all()).containsExactly(VOTER, FIRST);
    }

    @Test
    void learner_limit_of_the_command_is_enforced() {
        add(LEARNER);
        assertThat(add(member(4, "http://h:4", true))).isEqualTo(failed(ApiError.TOO_MANY_LEARNERS));
        assertThat(add(member(4, "http://h:4", false))).isInstanceOf(Result.MembersChanged.class);
    }

    @Test
    void only_an_existing_learner_can_be_promoted() {
        add(LEARNER);
        assertThat(promote(LEARNER)).isEqualTo(members(member(3, "http://h:3", false), FIRST));
        assertThat(promote(LEARNER)).isEqualTo(failed(ApiError.MEMBER_NOT_LEARNER));
        assertThat(promote(VOTER)).isEqualTo(failed(ApiError.MEMBER_NOT_FOUND));
        assertThat(update(VOTER, "http://h:2")).isEqualTo(failed(ApiError.MEMBER_NOT_FOUND));
        assertThat(remove(VOTER)).isEqualTo(failed(ApiError.MEMBER_NOT_FOUND));
    }

    @Test
    void removed_member_cannot_rejoin_even_after_a_restart() throws IOException {
        add(VOTER);
        assertThat(remove(VOTER)).isEqualTo(members(FIRST));
        for (int run = 0; run < 2; run++) {
            assertThat(add(VOTER)).isEqualTo(failed(ApiError.MEMBER_NOT_FOUND));
            state.apply(CommandType.MEMBER_SET, VOTER);
            assertThat(state.members.all()).containsExactly(FIRST);
            assertThat(state.members.removed().keySet()).containsExactly(VOTER.getID());
            state.close();
            state = new TestStateMachine(directory);
        }
    }

    @Test
    void removal_blocks_its_peer_urls_across_restarts_until_they_are_in_use_again() throws IOException {
        add(VOTER);
        add(LEARNER);
        remove(VOTER);
        remove(LEARNER);
        change(MemberChange.Kind.KEEP_ONLY, FIRST);
        state.close();
        state = new TestStateMachine(directory);
        assertThat(state.members.blockedUrls()).containsExactlyInAnyOrder("http://h:2", "http://h:3");

        add(member(4, "http://h:2", true));
        assertThat(add(member(5, "http://h:3", true))).isEqualTo(failed(ApiError.TOO_MANY_LEARNERS));
        assertThat(state.members.blockedUrls()).containsExactly("http://h:3");

        update(FIRST, "http://h:3");
        state.close();
        state = new TestStateMachine(directory);
        assertThat(state.members.blockedUrls()).isEmpty();
    }

    @Test
    void blocked_urls_that_release_0_6_0_has_stored_are_read() {
        Member urls = Member.newBuilder().addPeerURLs("http://h:2").build();
        state.store.putRow(21, new byte[] {0, 0, 0, 0, 0, 0, 0, 2}, urls.toByteArray());

        assertThat(new MemberRegistry(state.store).blockedUrls()).containsExactly("http://h:2");
    }

    @Test
    void replacement_and_forced_cluster_block_nothing() {
        add(VOTER);
        add(LEARNER);

        remove(Member.newBuilder().setID(VOTER.getID()).build());
        change(MemberChange.Kind.KEEP_ONLY, FIRST);

        assertThat(state.members.all()).containsExactly(FIRST);
        assertThat(state.members.blockedUrls()).isEmpty();
    }

    @Test
    void last_started_voter_cannot_be_removed() {
        add(VOTER);
        add(LEARNER);
        assertThat(remove(FIRST)).isEqualTo(failed(ApiError.MEMBERS_NOT_STARTED));
        state.apply(CommandType.MEMBER_SET, VOTER.toBuilder().setName("second").build());
        assertThat(remove(FIRST)).isInstanceOf(Result.MembersChanged.class);
    }

    @Test
    void member_publishes_only_its_name_and_client_urls() {
        add(LEARNER);
        state.apply(
                CommandType.MEMBER_SET,
                member(LEARNER.getID(), "http://elsewhere:9", false).toBuilder()
                        .setName("n")
                        .addClientURLs("http://c:3")
                        .build());
        assertThat(state.members.all())
                .containsExactly(
                        LEARNER.toBuilder()
                                .setName("n")
                                .addClientURLs("http://c:3")
                                .build(),
                        FIRST);
    }

    @Test
    void unknown_kind_of_change_is_fatal() {
        assertThatThrownBy(() -> MemberChange.decode(new byte[] {99, 0, 0, 0, 0, 0, 0, 0, 0}))
                .isInstanceOf(IllegalStateException.class);
    }

    @Test
    void keep_only_promotes_the_member_and_removes_all_others() {
        add(VOTER);
        add(LEARNER);
        Member last = member(LEARNER.getID(), "http://h:3", false);

        assertThat(change(MemberChange.Kind.KEEP_ONLY, LEARNER)).isEqualTo(members(last));
        assertThat(change(MemberChange.Kind.KEEP_ONLY, LEARNER)).isEqualTo(members(last));

        assertThat(state.members.removed().keySet()).containsExactlyInAnyOrder(FIRST.getID(), VOTER.getID());
        assertThat(add(VOTER)).isEqualTo(failed(ApiError.MEMBER_NOT_FOUND));
    }

    @Test
    void replicas_and_learners_have_separate_limits() {
        Member replica = member(4, "http://h:4", true);
        Member second = member(5, "http://h:5", true);
        assertThat(change(MemberChange.Kind.ADD_REPLICA, replica)).isEqualTo(members(replica, FIRST));
        assertThat(change(MemberChange.Kind.ADD_REPLICA, second)).isEqualTo(failed(ApiError.TOO_MANY_REPLICAS));
        assertThat(add(LEARNER)).isEqualTo(members(LEARNER, replica, FIRST));
        assertThat(change(MemberChange.Kind.CONVERT_TO_REPLICA, LEARNER)).isEqualTo(failed(ApiError.TOO_MANY_REPLICAS));

        remove(replica);
        assertThat(change(MemberChange.Kind.CONVERT_TO_REPLICA, LEARNER)).isEqualTo(members(LEARNER, FIRST));
        assertThat(change(MemberChange.Kind.CONVERT_TO_REPLICA, LEARNER))
                .as("a retry")
                .isEqualTo(members(LEARNER, FIRST));
        assertThat(add(second)).isEqualTo(members(LEARNER, second, FIRST));
    }

    @Test
    void voter_never_becomes_a_replica_and_a_replica_votes_only_in_a_forced_new_cluster() {
        assertThat(change(MemberChange.Kind.CONVERT_TO_REPLICA, FIRST)).isEqualTo(failed(ApiError.MEMBER_NOT_LEARNER));
        assertThat(change(MemberChange.Kind.ADD_REPLICA, LEARNER)).isEqualTo(members(LEARNER, FIRST));
        assertThat(promote(LEARNER)).isEqualTo(failed(ApiError.REPLICA_NOT_PROMOTABLE));
        assertThat(new MemberRegistry(state.store).isReplica(LEARNER.getID()))
                .as("stored")
                .isTrue();

        assertThat(change(MemberChange.Kind.KEEP_ONLY, LEARNER)).isEqualTo(members(member(3, "http://h:3", false)));
        assertThat(new MemberRegistry(state.store).hasReplicas()).isFalse();
    }
}
