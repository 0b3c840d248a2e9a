/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static dev.nightjar.integration.storage.QuotaSupport.NO_SPACE;
import static dev.nightjar.integration.storage.QuotaSupport.alarms;
import static dev.nightjar.integration.storage.QuotaSupport.awaitAlarm;
import static dev.nightjar.integration.storage.QuotaSupport.disarm;
import static dev.nightjar.integration.storage.QuotaSupport.put;
import static dev.nightjar.integration.storage.QuotaSupport.size;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.HashRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.StatusRuntimeException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Which requests are rejected when the store reaches its quota. */
@OnEveryServer(ClusterSize.ONE_AND_THREE)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class QuotaTest {
    private static final long QUOTA_BYTES = 8 << 20;
    private static final int FILL_VALUE_BYTES = 256 << 10;
    /** Bytes that a put is charged in addition to its key and value. */
    private static final int PUT_OVERHEAD_BYTES = 256;

    @RegisterExtension
    final FreshServer fresh;

    QuotaTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--quota-backend-bytes=" + QUOTA_BYTES).local();
    }

    /** Puts keys until the store is close to its quota and returns their number. */
    private int fill(ApiClient api) {
        int keys = 0;
        while (size(api) + 3 * FILL_VALUE_BYTES < QUOTA_BYTES) {
            put(api, "fill" + keys, FILL_VALUE_BYTES);
            keys++;
            commitBackend(api);
        }
        return keys;
    }

    /** etcd updates the database size only when it commits its backend; the Hash RPC forces a commit. */
    private void commitBackend(ApiClient api) {
        if (fresh.kind().isEtcd()) {
            var _ = api.maintenance().hash(HashRequest.getDefaultInstance());
        }
    }

    @Test
    void quota_is_enforced_to_the_byte() {
        ApiClient api = fresh.api();
        fill(api);
        int oversizedBytes = (int) (QUOTA_BYTES - size(api)) - PUT_OVERHEAD_BYTES - 1;
        assertThatThrownBy(() -> put(api, "k", oversizedBytes)).hasMessage(NO_SPACE);
        awaitAlarm(api);
        // Once the alarm is raised, puts are rejected regardless of size.
        assertThatThrownBy(() -> put(api, "k", 0)).hasMessage(NO_SPACE);
        disarm(api);
        commitBackend(api);
        int maxValueBytes = (int) (QUOTA_BYTES - size(api)) - PUT_OVERHEAD_BYTES - 2;
        // A transaction is charged for its larger branch, including nested transactions.
        assertThatThrownBy(() -> api.kv().txn(splitPutTxn(maxValueBytes + 1 - PUT_OVERHEAD_BYTES - 1)))
                .hasMessage(NO_SPACE);
        awaitAlarm(api);
        disarm(api);
        commitBackend(api);
        int remainingBytes = (int) (QUOTA_BYTES - size(api)) - PUT_OVERHEAD_BYTES - 2;
        assertThat(api.kv()
                        .txn(splitPutTxn(remainingBytes - PUT_OVERHEAD_BYTES - 1))
                        .getSucceeded())
                .isTrue();
    }

    /**
     * Returns a transaction whose untaken branch has two puts, one of them nested, with {@code bytes} of values in
     * total.
     */
    private static TxnRequest splitPutTxn(int bytes) {
        RequestOp first = op("x", bytes / 2);
        RequestOp second = op("y", bytes - bytes / 2);
        return TxnRequest.newBuilder()
                .addSuccess(op("z", 0))
                .addFailure(first)
                .addFailure(RequestOp.newBuilder()
                        .setRequestTxn(TxnRequest.newBuilder().addSuccess(second)))
                .build();
    }

    private static RequestOp op(String key, int valueSize) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setValue(ByteString.copyFrom(new byte[valueSize])))
                .build();
    }

    @Test
    void quota_is_checked_before_request_validation() {
        ApiClient api = fresh.api();
        fill(api);
        int freeBytes = (int) (QUOTA_BYTES - size(api));
        PutRequest noKey = PutRequest.newBuilder()
                .setValue(ByteString.copyFrom(new byte[freeBytes]))
                .build();
        assertThatThrownBy(() -> api.kv().put(noKey)).hasMessage(NO_SPACE);
        TxnRequest duplicatePuts = TxnRequest.newBuilder()
                .addSuccess(op("k", freeBytes / 2))
                .addSuccess(op("k", freeBytes / 2))
                .build();
        assertThatThrownBy(() -> api.kv().txn(duplicatePuts)).hasMessage(NO_SPACE);
    }

    @Test
    void nested_puts_count_towards_the_quota() {
        ApiClient api = fresh.api();
        int accepted = 0;
        try {
            while (accepted < 3 * QUOTA_BYTES / (1 << 20)) {
                TxnRequest.Builder inner = TxnRequest.newBuilder();
                for (int i = 0; i < 10; i++) {
                    inner.addSuccess(op("n" + accepted + "." + i, 100 << 10));
                }
                var _ = api.kv()
                        .txn(TxnRequest.newBuilder()
                                .addSuccess(RequestOp.newBuilder().setRequestTxn(inner))
                                .build());
                accepted++;
                commitBackend(api);
            }
        } catch (StatusRuntimeException e) {
            assertThat(e).hasMessage(NO_SPACE);
        }
        assertThat(accepted).isBetween(4, 8);
        // etcd's file grows by whole pages and by copy-on-write.
        assertThat(size(api)).isLessThan(fresh.kind().isEtcd() ? QUOTA_BYTES + (1 << 20) : QUOTA_BYTES);
    }

    @Test
    void alarm_survives_a_restart_and_rejects_only_requests_that_add_data() {
        int keys = fill(fresh.api());
        assertThatThrownBy(() -> put(fresh.api(), "k", 3 * FILL_VALUE_BYTES)).hasMessage(NO_SPACE);
        awaitAlarm(fresh.api());
        fresh.server().kill();
        fresh.server().start();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            assertThat(alarms(api)).hasSize(1);
            assertThatThrownBy(() -> put(api, "k", 0)).hasMessage(NO_SPACE);
            assertThat(count(api)).isEqualTo(keys);
            assertThat(api.delete("fill0").getDeleted()).isEqualTo(1);
            api.compact(api.revision());
            assertThat(count(api)).isEqualTo(keys - 1);
            disarm(api);
            assertThat(put(api, "k", 0)).isEqualTo(keys + 3);
            // The alarm is cleared, but the store is still nearly full.
            assertThatThrownBy(() -> put(api, "k", 4 * FILL_VALUE_BYTES)).hasMessage(NO_SPACE);
            awaitAlarm(api);
        }
    }

    private static long count(ApiClient api) {
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(ApiClient.ZERO)
                        .setRangeEnd(ApiClient.ZERO)
                        .setCountOnly(true)
                        .build())
                .getCount();
    }
}
