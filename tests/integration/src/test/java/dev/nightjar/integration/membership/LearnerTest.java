/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.v1.KeysGrpc;
import dev.nightjar.proto.v1.ListKeysRequest;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A learner rejects most requests, because it may lag arbitrarily far behind the leader. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(300)
@Tag("operations")
final class LearnerTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String NOT_SUPPORTED = "etcdserver: rpc not supported for learner";
    private static final RangeRequest KEY =
            RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("key")).build();

    private final Path directory;
    private final Cluster cluster;
    private final boolean isNightjar;

    LearnerTest(ServerKind kind) throws IOException {
        isNightjar = kind.isNightjar();
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 1);
    }

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    @Test
    void learner_rejects_most_requests_until_promoted() {
        cluster.api(0).put("key", "value");
        ApiClient api = cluster.api(cluster.addLearner());
        RangeRequest serializable = KEY.toBuilder().setSerializable(true).build();
        Await.until(
                "the key is replicated",
                TIMEOUT,
                () -> api.kv().range(serializable).getCount() == 1);
        long id = api.maintenance()
                .status(StatusRequest.getDefaultInstance())
                .getHeader()
                .getMemberId();
        assertThat(api.maintenance()
                        .snapshot(SnapshotRequest.getDefaultInstance())
                        .hasNext())
                .isTrue();
        for (ThrowingCallable call : List.<ThrowingCallable>of(
                () -> api.kv().range(KEY),
                () -> api.put("key", "value"),
                () -> api.grant(60),
                () -> api.cluster().memberList(MemberListRequest.getDefaultInstance()),
                () -> api.maintenance().hashKV(HashKVRequest.getDefaultInstance()),
                () -> api.maintenance().alarm(AlarmRequest.getDefaultInstance()))) {
            assertThatThrownBy(call).hasMessageEndingWith(NOT_SUPPORTED);
        }
        if (isNightjar) {
            KeysGrpc.KeysBlockingStub keys = KeysGrpc.newBlockingStub(api.channel());
            ListKeysRequest.Builder list = ListKeysRequest.newBuilder();
            assertThatThrownBy(() -> keys.listKeys(list.build())).hasMessageEndingWith(NOT_SUPPORTED);
            assertThat(keys.listKeys(list.setSerializable(true).build()).getEntriesCount())
                    .isOne();
        }
        try (WatchCall watch = WatchCall.open(api);
                KeepAliveCall renewals = KeepAliveCall.open(api)) {
            assertThat(watch.awaitEnd().getDescription()).isEqualTo(NOT_SUPPORTED);
            assertThat(renewals.awaitEnd().getDescription()).isEqualTo(NOT_SUPPORTED);
        }
        Await.until("the learner is promoted", TIMEOUT, () -> tryPromote(id));
        if (isNightjar) {
            assertThat(api.kv().range(KEY).getCount()).isOne();
            assertThat(api.grant(60)).isNotZero();
        } else {
            Await.until("the promoted member serves reads", TIMEOUT, () -> servesReads(api));
        }
    }

    private boolean tryPromote(long id) {
        try {
            var _ = cluster.api(0)
                    .cluster()
                    .memberPromote(MemberPromoteRequest.newBuilder().setID(id).build());
            return true;
        } catch (StatusRuntimeException e) {
            return false; // the leader does not consider the learner in sync yet
        }
    }

    /** An etcd learner may apply its own promotion after the promote call has returned. */
    private static boolean servesReads(ApiClient api) {
        try {
            return api.kv().range(KEY).getCount() == 1;
        } catch (StatusRuntimeException e) {
            return false;
        }
    }
}
