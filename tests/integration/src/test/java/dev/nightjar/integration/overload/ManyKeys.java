/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

/**
 * Writes a range of many keys with the same value. Uses large transactions, so the server needs
 * {@link #MAX_TXN_OPS_FLAG}.
 */
final class ManyKeys {
    static final int KEYS_PER_TXN = 10_000;
    private static final int MAX_IN_FLIGHT = 4;

    static final String MAX_TXN_OPS_FLAG = "--max-txn-ops=" + KEYS_PER_TXN;
    static final String PREFIX = "k/";
    static final ByteString VALUE = ByteString.copyFromUtf8("v".repeat(100));

    private ManyKeys() {}

    static ByteString key(int number) {
        return ByteString.copyFromUtf8("%s%08d".formatted(PREFIX, number));
    }

    static ByteString rangeStart() {
        return ByteString.copyFromUtf8(PREFIX);
    }

    static ByteString rangeEnd() {
        return ApiClient.prefixEnd(rangeStart());
    }

    static DeleteRangeRequest.Builder deleteRequest() {
        return DeleteRangeRequest.newBuilder().setKey(rangeStart()).setRangeEnd(rangeEnd());
    }

    static void write(ApiClient api, int count) throws ExecutionException, InterruptedException {
        List<Future<TxnResponse>> inFlight = new ArrayList<>();
        for (int first = 0; first < count; first += KEYS_PER_TXN) {
            TxnRequest.Builder txn = TxnRequest.newBuilder();
            for (int i = first; i < Math.min(count, first + KEYS_PER_TXN); i++) {
                txn.addSuccess(RequestOp.newBuilder()
                        .setRequestPut(PutRequest.newBuilder().setKey(key(i)).setValue(VALUE)));
            }
            inFlight.add(api.asyncKv().txn(txn.build()));
            if (inFlight.size() == MAX_IN_FLIGHT) {
                var _ = inFlight.removeFirst().get();
            }
        }
        for (Future<TxnResponse> pending : inFlight) {
            var _ = pending.get();
        }
    }

    /** Writes long keys, and asserts that they are rejected for lack of memory before they take 128 MiB. */
    static void writeUntilOutOfMemory(ApiClient api, int keyBytes, long lease) {
        ByteString padding = ByteString.copyFrom(new byte[keyBytes]);
        int keysPerTxn = Math.min(128, (256 << 10) / keyBytes);
        assertThatThrownBy(() -> {
                    for (int next = 0; (long) next * keyBytes < 128 << 20; ) {
                        TxnRequest.Builder txn = TxnRequest.newBuilder();
                        for (int i = 0; i < keysPerTxn; i++) {
                            txn.addSuccess(RequestOp.newBuilder()
                                    .setRequestPut(PutRequest.newBuilder()
                                            .setKey(key(next++).concat(padding))
                                            .setLease(lease)));
                        }
                        var _ = api.kv().txn(txn.build());
                    }
                })
                .hasMessageContaining("RESOURCE_EXHAUSTED")
                .hasMessageContaining("memory");
    }
}
