/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Transaction and delete responses that are too large to materialize in a 256 MiB heap must arrive complete, while
 * other clients are still served.
 */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class LargeResponseTest {
    /** As heap objects, the deleted key-values would fill half of the heap. */
    private static final int KEYS = Integer.getInteger("nightjar.integration.keys", 300_000);

    private static final int LARGE_VALUES = 8;
    private static final int LARGE_VALUE_BYTES = 1_400_000;
    /** Each response holds eight large values, 11 MB in total. */
    private static final int PARALLEL_READS = 50;

    @RegisterExtension
    final FreshServer fresh;

    LargeResponseTest(ServerKind kind) {
        fresh = new FreshServer(kind, "-Xmx256m", ManyKeys.MAX_TXN_OPS_FLAG);
    }

    private static ByteString key(String key) {
        return ByteString.copyFromUtf8(key);
    }

    private static RequestOp range(String from, String end) {
        return RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder().setKey(key(from)).setRangeEnd(key(end)))
                .build();
    }

    private static void assertContainsAllKeys(List<KeyValue> kvs) {
        assertThat(kvs).hasSize(KEYS);
        for (int i = 0; i < KEYS; i++) {
            if (!kvs.get(i).getKey().equals(ManyKeys.key(i))
                    || !kvs.get(i).getValue().equals(ManyKeys.VALUE)) {
                throw new AssertionError("unexpected key-value at index " + i + ": "
                        + kvs.get(i).getKey().toStringUtf8());
            }
        }
    }

    @Test
    void large_delete_returns_all_previous_values() throws Exception {
        ManyKeys.write(fresh.api(), KEYS);
        try (var _ = new Bystander(new ApiClient(fresh.server().endpoint()))) {
            DeleteRangeResponse response = fresh.api()
                    .kv()
                    .deleteRange(ManyKeys.deleteRequest().setPrevKv(true).build());
            assertThat(response.getDeleted()).isEqualTo(KEYS);
            assertContainsAllKeys(response.getPrevKvsList());
        }
        assertThat(fresh.api().revision()).isGreaterThan(1);
    }

    @Test
    void transaction_returns_a_large_range_between_two_writes() throws Exception {
        ManyKeys.write(fresh.api(), KEYS);
        try (var _ = new Bystander(new ApiClient(fresh.server().endpoint()))) {
            TxnResponse response = fresh.api()
                    .kv()
                    .txn(TxnRequest.newBuilder()
                            .addSuccess(RequestOp.newBuilder()
                                    .setRequestPut(PutRequest.newBuilder().setKey(key("k/9"))))
                            .addSuccess(range("k/", "k/9"))
                            .addSuccess(RequestOp.newBuilder()
                                    .setRequestPut(PutRequest.newBuilder().setKey(key("k/8"))))
                            .build());
            assertContainsAllKeys(response.getResponses(1).getResponseRange().getKvsList());
        }
    }

    @Test
    void concurrent_large_reads_are_queued_and_all_complete() throws Exception {
        TxnRequest.Builder reads = TxnRequest.newBuilder();
        for (int i = 0; i < LARGE_VALUES; i++) {
            fresh.api().put(key("large" + i), ByteString.copyFrom(new byte[LARGE_VALUE_BYTES]));
            reads.addSuccess(range("large" + i, ""));
        }
        List<Future<TxnResponse>> calls = new ArrayList<>();
        for (int i = 0; i < PARALLEL_READS; i++) {
            calls.add(
                    fresh.api().asyncKv().withDeadlineAfter(5, TimeUnit.MINUTES).txn(reads.build()));
        }
        // Remove each future so that checked responses can be garbage collected.
        while (!calls.isEmpty()) {
            TxnResponse response = calls.removeFirst().get();
            assertThat(response.getResponsesList())
                    .hasSize(LARGE_VALUES)
                    .allMatch(op -> op.getResponseRange().getKvs(0).getValue().size() == LARGE_VALUE_BYTES);
        }
    }
}
