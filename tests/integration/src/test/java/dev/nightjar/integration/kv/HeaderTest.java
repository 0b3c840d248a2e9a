/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Cluster ID, member ID, Raft term and revision in response headers. */
@OnEveryServer(ClusterSize.ONE_AND_THREE)
class HeaderTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    @RegisterExtension
    final FreshServer fresh;

    HeaderTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void headers_carry_the_cluster_id_member_id_and_term() {
        StatusResponse status = status(fresh.api());
        MemberListResponse members = fresh.api().cluster().memberList(MemberListRequest.getDefaultInstance());
        assertThat(status.getHeader().getClusterId())
                .isNotZero()
                .isEqualTo(members.getHeader().getClusterId());
        assertThat(status.getHeader().getMemberId())
                .isIn(members.getMembersList().stream().map(Member::getID).toList())
                .isEqualTo(members.getHeader().getMemberId());
        assertThat(status.getRaftTerm()).isPositive();
        assertThat(members.getHeader().getRevision()).isZero();
        List<ResponseHeader> headers = headers(fresh.api());
        assertThat(headers).extracting(ResponseHeader::getRevision).containsExactly(2L, 2L, 2L, 3L, 4L, 4L, 4L, 4L, 4L);
        for (ResponseHeader header : headers) {
            assertThat(header)
                    .isEqualTo(status.getHeader().toBuilder()
                            .setRevision(header.getRevision())
                            .build());
            assertThat(header.getRaftTerm()).isEqualTo(status.getRaftTerm());
        }
    }

    /** Sends one request of each type to a store at revision 1 and returns the response headers in order. */
    private static List<ResponseHeader> headers(ApiClient api) {
        RangeRequest range = RangeRequest.newBuilder().setKey(KEY).build();
        PutRequest put = PutRequest.newBuilder().setKey(KEY).build();
        List<ResponseHeader> headers = new ArrayList<>();
        headers.add(api.kv().put(put).getHeader());
        headers.add(api.kv().range(range).getHeader());
        headers.add(api.kv().rangeStream(range).next().getRangeResponse().getHeader());
        headers.add(api.kv()
                .deleteRange(DeleteRangeRequest.newBuilder().setKey(KEY).build())
                .getHeader());
        headers.add(api.kv()
                .txn(TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestPut(put))
                        .build())
                .getHeader());
        headers.add(api.kv()
                .txn(TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestRange(range))
                        .build())
                .getHeader());
        headers.add(api.kv()
                .compact(CompactionRequest.newBuilder().setRevision(3).build())
                .getHeader());
        headers.add(api.maintenance().alarm(AlarmRequest.getDefaultInstance()).getHeader());
        headers.add(status(api).getHeader());
        return headers;
    }

    @Test
    void restart_changes_at_most_the_term_and_raises_it_on_a_single_member() {
        ResponseHeader before = fresh.api()
                .kv()
                .put(PutRequest.newBuilder().setKey(KEY).build())
                .getHeader();
        fresh.server().kill();
        fresh.server().start();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            ResponseHeader after = api.kv()
                    .range(RangeRequest.newBuilder().setKey(KEY).build())
                    .getHeader();
            assertThat(after.getRaftTerm())
                    .isGreaterThanOrEqualTo(before.getRaftTerm() + (fresh.kind().isCluster() ? 0 : 1));
            assertThat(after.toBuilder().setRaftTerm(before.getRaftTerm()).build())
                    .isEqualTo(before);
        }
    }

    private static StatusResponse status(ApiClient api) {
        return api.maintenance().status(StatusRequest.getDefaultInstance());
    }
}
