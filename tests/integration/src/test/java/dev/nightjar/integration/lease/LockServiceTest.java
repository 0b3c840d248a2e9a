/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v3electionpb.CampaignRequest;
import dev.nightjar.proto.v3electionpb.CampaignResponse;
import dev.nightjar.proto.v3electionpb.LeaderRequest;
import dev.nightjar.proto.v3electionpb.LeaderResponse;
import dev.nightjar.proto.v3electionpb.ProclaimRequest;
import dev.nightjar.proto.v3electionpb.ResignRequest;
import dev.nightjar.proto.v3lockpb.LockRequest;
import dev.nightjar.proto.v3lockpb.LockResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@OnEveryServer(ClusterSize.ONE_AND_THREE)
class LockServiceTest {
    private static final ByteString NAME = ByteString.copyFromUtf8("n");
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @RegisterExtension
    final FreshServer fresh;

    LockServiceTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private static ListenableFuture<LockResponse> lock(ApiClient api) {
        return api.asyncLock().lock(LockRequest.newBuilder().setName(NAME).build());
    }

    private static List<KeyValue> queue(ApiClient api) {
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("n/"))
                        .setRangeEnd(ByteString.copyFromUtf8("n0"))
                        .build())
                .getKvsList();
    }

    private static void awaitQueue(ApiClient api, int length) {
        Await.until(
                "a lock queue of length " + length, TIMEOUT, () -> queue(api).size() == length);
    }

    @Test
    void lock_is_granted_in_fifo_order() {
        List<ListenableFuture<LockResponse>> calls = new ArrayList<>();
        for (int i = 1; i <= 5; i++) {
            calls.add(lock(fresh.api()));
            awaitQueue(fresh.api(), i);
        }
        for (int i = 0; i < calls.size(); i++) {
            LockResponse held = Futures.getUnchecked(calls.get(i));
            assertThat(calls.subList(i + 1, calls.size())).noneMatch(ListenableFuture::isDone);
            var _ = fresh.api().delete(held.getKey().toStringUtf8());
        }
        assertThat(queue(fresh.api())).isEmpty();
    }

    @Test
    void canceled_waiter_leaves_the_queue() {
        LockResponse held = Futures.getUnchecked(lock(fresh.api()));
        ListenableFuture<LockResponse> canceledWaiter = lock(fresh.api());
        awaitQueue(fresh.api(), 2);
        ListenableFuture<LockResponse> waiter = lock(fresh.api());
        awaitQueue(fresh.api(), 3);
        assertThat(canceledWaiter.cancel(true)).isTrue();
        awaitQueue(fresh.api(), 2);
        var _ = fresh.api().delete(held.getKey().toStringUtf8());
        assertThat(Futures.getUnchecked(waiter).getKey())
                .isEqualTo(queue(fresh.api()).getFirst().getKey());
    }

    /**
     * The waiter's auth revision is by then too old to delete its key. On etcd the key remains until its lease expires.
     */
    @Test
    void canceled_waiter_leaves_the_queue_after_an_auth_change() {
        ApiClient root = Accounts.enable(fresh.api());
        var _ = Futures.getUnchecked(lock(root));
        ListenableFuture<LockResponse> canceledWaiter = lock(root);
        awaitQueue(root, 2);
        Accounts.addUser(root, "another");
        assertThat(canceledWaiter.cancel(true)).isTrue();
        if (fresh.kind().isNightjar()) {
            awaitQueue(root, 1);
        }
    }

    @Test
    void observer_receives_every_leader_and_proclaimed_value() {
        Iterator<LeaderResponse> observed = fresh.api()
                .election()
                .observe(LeaderRequest.newBuilder().setName(NAME).build());
        CampaignResponse first = campaign("one");
        assertThat(nextValue(observed)).isEqualTo("one");
        var _ = fresh.api()
                .election()
                .proclaim(ProclaimRequest.newBuilder()
                        .setLeader(first.getLeader())
                        .setValue(ByteString.copyFromUtf8("two"))
                        .build());
        assertThat(nextValue(observed)).isEqualTo("two");
        var _ = fresh.api()
                .election()
                .resign(ResignRequest.newBuilder().setLeader(first.getLeader()).build());
        var _ = campaign("three");
        assertThat(nextValue(observed)).isEqualTo("three");
    }

    @Test
    void proclaim_without_a_lease_keeps_the_leader_key_leased() {
        CampaignResponse elected = campaign("one");
        var _ = fresh.api()
                .election()
                .proclaim(ProclaimRequest.newBuilder()
                        .setLeader(elected.getLeader().toBuilder().clearLease())
                        .setValue(ByteString.copyFromUtf8("two"))
                        .build());
        KeyValue leader = queue(fresh.api()).getFirst();
        assertThat(leader.getValue().toStringUtf8()).isEqualTo("two");
        assertThat(leader.getLease()).isNotZero();
    }

    private CampaignResponse campaign(String value) {
        return fresh.api()
                .election()
                .campaign(CampaignRequest.newBuilder()
                        .setName(NAME)
                        .setValue(ByteString.copyFromUtf8(value))
                        .build());
    }

    private static String nextValue(Iterator<LeaderResponse> observed) {
        return observed.next().getKv().getValue().toStringUtf8();
    }
}
