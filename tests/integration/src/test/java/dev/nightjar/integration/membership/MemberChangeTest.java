/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.JsonGatewayInterceptor;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberAddResponse;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MemberUpdateRequest;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Member add, update, promote and remove on a single-member cluster. The added members are never started. */
@OnEveryServer(ClusterSize.ONE)
class MemberChangeTest {
    private static final Comparator<Member> BY_ID = (a, b) -> Long.compareUnsigned(a.getID(), b.getID());

    private static final String NOT_FOUND = "NOT_FOUND: etcdserver: member not found";

    @RegisterExtension
    final FreshServer fresh;

    MemberChangeTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    private static List<Member> members(ApiClient api) {
        return api.cluster().memberList(MemberListRequest.getDefaultInstance()).getMembersList();
    }

    private static MemberAddResponse add(ApiClient api, boolean learner, String... peerUrls) {
        return api.cluster()
                .memberAdd(MemberAddRequest.newBuilder()
                        .setIsLearner(learner)
                        .addAllPeerURLs(List.of(peerUrls))
                        .build());
    }

    private static List<Member> remove(ApiClient api, long id) {
        return api.cluster()
                .memberRemove(MemberRemoveRequest.newBuilder().setID(id).build())
                .getMembersList();
    }

    private static List<Member> update(ApiClient api, long id, String peerUrl) {
        return api.cluster()
                .memberUpdate(MemberUpdateRequest.newBuilder()
                        .setID(id)
                        .addPeerURLs(peerUrl)
                        .build())
                .getMembersList();
    }

    private static List<Member> promote(ApiClient api, long id) {
        return api.cluster()
                .memberPromote(MemberPromoteRequest.newBuilder().setID(id).build())
                .getMembersList();
    }

    private static void assertRejected(ThrowingCallable call, String message) {
        assertThatThrownBy(call).hasMessage(message);
    }

    @Test
    void learner_is_added_updated_and_removed() {
        ApiClient json = fresh.api()
                .withInterceptor(new JsonGatewayInterceptor(fresh.server().endpoint()));
        for (ApiClient api : List.of(fresh.api(), json)) {
            String host = "http://127.0.0."
                    + (api == json ? "1" : "2"); // etcd derives the ID from the peer URLs and the current second
            Member self = members(api).getFirst();
            MemberAddResponse added = add(api, true, host + ":2", host + ":1");
            Member learner = added.getMember();
            assertThat(learner)
                    .isEqualTo(Member.newBuilder()
                            .setID(learner.getID())
                            .addPeerURLs(host + ":1")
                            .addPeerURLs(host + ":2")
                            .setIsLearner(true)
                            .build());
            assertThat(added.getHeader().getRevision()).isZero();
            assertThat(added.getHeader().getMemberId()).isEqualTo(self.getID());
            assertThat(added.getMembersList())
                    .isEqualTo(Stream.of(self, learner).sorted(BY_ID).toList())
                    .isEqualTo(members(api));

            assertRejected(
                    () -> add(api, true, "http://127.0.0.1:3"),
                    "FAILED_PRECONDITION: etcdserver: too many learner members in cluster");
            assertRejected(
                    () -> promote(api, learner.getID()),
                    "FAILED_PRECONDITION: etcdserver: can only promote a learner member which is in sync with leader");
            assertThat(update(api, learner.getID(), "http://127.0.0.1:4"))
                    .containsExactlyInAnyOrder(
                            self,
                            learner.toBuilder()
                                    .clearPeerURLs()
                                    .addPeerURLs("http://127.0.0.1:4")
                                    .build());
            assertThat(remove(api, learner.getID())).containsExactly(self).isEqualTo(members(api));
            assertRejected(() -> remove(api, learner.getID()), NOT_FOUND);
        }
    }

    @Test
    void removed_member_can_be_replaced_immediately_at_the_same_url() {
        assumeTrue(fresh.kind().isNightjar(), "etcd would reuse the member ID within the same second");
        for (int i = 0; i < 5; i++) {
            long id = add(fresh.api(), true, "http://127.0.0.1:1").getMember().getID();
            assertThat(remove(fresh.api(), id)).hasSize(1);
        }
    }

    @Test
    void invalid_changes_are_rejected_with_etcd_errors() {
        ApiClient api = fresh.api();
        Member self = members(api).getFirst();
        String url = self.getPeerURLs(0);
        assertRejected(() -> remove(api, 7), NOT_FOUND);
        assertRejected(() -> update(api, 7, url), NOT_FOUND);
        assertRejected(() -> promote(api, 7), NOT_FOUND);
        assertRejected(
                () -> promote(api, self.getID()), "FAILED_PRECONDITION: etcdserver: can only promote a learner member");
        assertRejected(() -> add(api, false, url), "FAILED_PRECONDITION: etcdserver: Peer URLs already exists");
        for (String[] urls : new String[][] {{}, {"x"}, {"http://h"}, {"http://h:1/path"}, {"ftp://h:1"}}) {
            assertRejected(() -> add(api, false, urls), "INVALID_ARGUMENT: etcdserver: given member URLs are invalid");
        }
        assertRejected(
                () -> remove(api, self.getID()),
                "UNKNOWN: etcdserver: re-configuration failed due to not enough started members");
        assertThat(update(api, self.getID(), url)).containsExactly(self);
    }

    @Test
    void unstarted_voter_blocks_further_adds_but_not_writes() {
        ApiClient api = fresh.api();
        Member self = members(api).getFirst();
        Member voter = add(api, false, "http://127.0.0.1:1").getMember();
        assertRejected(
                () -> add(api, false, "http://127.0.0.1:2"),
                "UNKNOWN: etcdserver: re-configuration failed due to not enough started members");
        assertRejected(() -> add(api, true, "http://127.0.0.1:2"), "UNAVAILABLE: etcdserver: unhealthy cluster");
        if (fresh.kind().isNightjar()) { // etcd has lost its quorum at this point
            assertThat(api.put("k", "v")).isEqualTo(2);
            fresh.server().kill();
            fresh.server().start();
            assertThat(api.put("k", "v")).isEqualTo(3);
            assertThat(remove(api, voter.getID())).containsExactly(self);
        }
    }
}
