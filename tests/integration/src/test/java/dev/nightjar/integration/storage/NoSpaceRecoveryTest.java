/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static dev.nightjar.integration.storage.QuotaSupport.NO_SPACE;
import static dev.nightjar.integration.storage.QuotaSupport.TIMEOUT;
import static dev.nightjar.integration.storage.QuotaSupport.alarms;
import static dev.nightjar.integration.storage.QuotaSupport.awaitAlarm;
import static dev.nightjar.integration.storage.QuotaSupport.disarm;
import static dev.nightjar.integration.storage.QuotaSupport.put;
import static dev.nightjar.integration.storage.QuotaSupport.size;
import static dev.nightjar.integration.storage.QuotaSupport.status;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import io.grpc.StatusRuntimeException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The operator's procedure to recover from a NOSPACE alarm: delete, compact, defragment, disarm. */
@OnEveryServer
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class NoSpaceRecoveryTest {
    private static final long QUOTA_BYTES = 16 << 20;
    private static final int VALUE_BYTES = 1 << 20;

    @RegisterExtension
    final FreshServer fresh;

    NoSpaceRecoveryTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--quota-backend-bytes=" + QUOTA_BYTES).local();
    }

    @Test
    void writes_resume_after_space_is_freed_and_the_alarm_is_disarmed() {
        assumeTrue(fresh.kind() != ServerKind.ETCD_CLUSTER, "each of etcd's members has to be defragmented");
        int keys = fill();
        fresh.server().kill();
        fresh.server().start();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            StatusResponse full = status(api);
            assertThat(full.getDbSizeQuota()).isEqualTo(QUOTA_BYTES);
            assertThat(full.getErrorsList()).singleElement().asString().contains("memberID:", "alarm:NOSPACE");
            assertThatThrownBy(() -> put(api, "k", 0)).hasMessage(NO_SPACE);
            long revision = deleteAll(api);
            assertThat(revision).isEqualTo(keys + 2);
            CompactionRequest compaction = CompactionRequest.newBuilder()
                    .setRevision(revision)
                    .setPhysical(true)
                    .build();
            assertThat(api.kv().compact(compaction).getHeader().getRevision()).isEqualTo(revision);
            assertThat(api.maintenance()
                            .defragment(DefragmentRequest.getDefaultInstance())
                            .hasHeader())
                    .isFalse();
            Await.until("the store shrinks", TIMEOUT, () -> size(api) < QUOTA_BYTES / 4);
            StatusResponse empty = status(api);
            assertThat(empty.getDbSizeInUse()).isPositive().isLessThanOrEqualTo(empty.getDbSize());
            assertThatThrownBy(() -> put(api, "k", 0)).hasMessage(NO_SPACE);
            disarm(api);
            for (int i = 0; i < keys / 2; i++) {
                assertThat(put(api, "again" + i, VALUE_BYTES)).isEqualTo(revision + 1 + i);
            }
            assertThat(alarms(api)).isEmpty();
            assertThat(status(api).getErrorsList()).isEmpty();
        }
    }

    /** Puts keys until the quota is exceeded and returns the number stored. */
    private int fill() {
        int keys = 0;
        try {
            while (keys < 2 * QUOTA_BYTES / VALUE_BYTES) {
                put(fresh.api(), "fill" + keys, VALUE_BYTES);
                keys++;
            }
        } catch (StatusRuntimeException e) {
            assertThat(e).hasMessage(NO_SPACE);
        }
        awaitAlarm(fresh.api());
        // If the quota is exceeded only at apply time, etcd returns an error but still applies the put.
        return (int) fresh.api().revision() - 1;
    }

    private static long deleteAll(ApiClient api) {
        DeleteRangeRequest all = DeleteRangeRequest.newBuilder()
                .setKey(ApiClient.ZERO)
                .setRangeEnd(ApiClient.ZERO)
                .build();
        return api.kv().deleteRange(all).getHeader().getRevision();
    }
}
