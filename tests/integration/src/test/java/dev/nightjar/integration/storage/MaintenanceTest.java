/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest.AlarmAction;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.HashRequest;
import dev.nightjar.proto.etcdserverpb.HashResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** The Status and Hash RPCs, and auto-compaction. */
@OnEveryServer
class MaintenanceTest {
    private final ServerKind kind;

    MaintenanceTest(ServerKind kind) {
        this.kind = kind;
    }

    private void withServer(List<String> flags, Consumer<ServerUnderTest> test) throws Exception {
        Path directory = FreshServer.newDirectory();
        try (ServerUnderTest server = kind.newServer(directory, flags)) {
            server.start();
            test.accept(server);
        }
        FreshServer.deleteTree(directory);
    }

    /** OpenShift's restore script derives its revision bump from the Raft index. */
    @Test
    void raft_index_is_not_below_the_revision_after_concurrent_writes() throws Exception {
        withServer(List.of(), server -> {
            try (ApiClient api = new ApiClient(server.endpoint())) {
                long revision = api.putConcurrently(2000, i -> ApiClient.putRequest("k" + i, ByteString.EMPTY));
                StatusResponse status = QuotaSupport.status(api);
                assertThat(status.getRaftAppliedIndex()).isBetween(revision, status.getRaftIndex());
                for (String metric : List.of("applied", "committed")) {
                    assertThat(ServerHttp.metric(server, "etcd_server_proposals_" + metric + "_total"))
                            .isGreaterThanOrEqualTo((double) status.getRaftAppliedIndex());
                }
            }
        });
    }

    @Test
    void status_reports_all_fields_of_a_healthy_member() throws Exception {
        withServer(List.of("--quota-backend-bytes=-1"), server -> {
            try (ApiClient api = new ApiClient(server.endpoint())) {
                long revision = api.put("a", "1");
                StatusResponse status = QuotaSupport.status(api);
                assertThat(status.getHeader().getRevision()).isEqualTo(revision);
                assertThat(status.getHeader().getClusterId()).isNotZero();
                assertThat(status.getLeader()).isNotZero();
                assertThat(status.getLeader() != status.getHeader().getMemberId())
                        .isEqualTo(kind.isCluster());
                assertThat(status.getRaftTerm())
                        .isEqualTo(status.getHeader().getRaftTerm())
                        .isPositive();
                assertThat(status.getRaftAppliedIndex()).isPositive().isLessThanOrEqualTo(status.getRaftIndex());
                assertThat(status.getVersion()).isEqualTo("3.7.3");
                assertThat(status.getStorageVersion()).isEqualTo("3.7.0");
                assertThat(status.getDbSize()).isPositive();
                assertThat(status.getDbSizeInUse()).isPositive().isLessThanOrEqualTo(status.getDbSize());
                assertThat(status.getDbSizeQuota()).isEqualTo(-1);
                assertThat(status.getErrorsList()).isEmpty();
                assertThat(status.getIsLearner()).isFalse();
                assertThat(status.hasDowngradeInfo()).isTrue();
                assertThat(status.getDowngradeInfo().getEnabled()).isFalse();
            }
        });
    }

    @Test
    void hash_changes_only_with_writes_and_alarms() throws Exception {
        withServer(List.of(), server -> {
            try (ApiClient api = new ApiClient(server.endpoint())) {
                long revision = api.put("a", "1");
                HashResponse first = hash(api);
                assertThat(first.getHeader().getRevision()).isEqualTo(revision);
                assertThat(hash(api).getHash()).isEqualTo(first.getHash());
                var _ = api.put("a", "1");
                assertThat(hash(api).getHash()).isNotEqualTo(first.getHash());
                int before = hash(api).getHash();
                var _ = api.maintenance()
                        .alarm(AlarmRequest.newBuilder()
                                .setAction(AlarmAction.ACTIVATE)
                                .setMemberID(7)
                                .setAlarm(AlarmType.NOSPACE)
                                .build());
                assertThat(hash(api).getHash()).isNotEqualTo(before);
            }
        });
    }

    private static HashResponse hash(ApiClient api) {
        return api.maintenance().hash(HashRequest.getDefaultInstance());
    }

    @Test
    void periodic_auto_compaction_removes_history() throws Exception {
        withServer(List.of("--auto-compaction-mode=periodic", "--auto-compaction-retention=1s"), server -> {
            try (ApiClient api = new ApiClient(server.endpoint())) {
                var _ = api.put("a", "1");
                var _ = api.put("a", "2");
                var _ = api.put("a", "3");
                Await.until("revision 2 is compacted", Duration.ofSeconds(60), () -> isCompacted(api));
                assertThat(api.kv()
                                .range(RangeRequest.newBuilder()
                                        .setKey(ByteString.copyFromUtf8("a"))
                                        .build())
                                .getKvs(0)
                                .getValue())
                        .isEqualTo(ByteString.copyFromUtf8("3"));
                if (!kind.isCluster()) { // only the leader logs this
                    String line = server.output().await("completed auto periodic compaction", Duration.ofSeconds(60));
                    assertThat(line).contains("\"compact-period\":\"1s\"", "\"took\":\"");
                    var _ = server.output().await("finished scheduled compaction", Duration.ofSeconds(60));
                }
            }
        });
    }

    private static boolean isCompacted(ApiClient api) {
        try {
            var _ = api.kv()
                    .range(RangeRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("a"))
                            .setRevision(2)
                            .build());
            return false;
        } catch (StatusRuntimeException e) {
            assertThat(e).hasMessage("OUT_OF_RANGE: etcdserver: mvcc: required revision has been compacted");
            return true;
        }
    }
}
