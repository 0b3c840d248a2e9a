/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Request limits with non-default flag values. */
@OnEveryServer
class KvFlagsTest {
    private static final int MAX_REQUEST_BYTES = 10 << 20;
    private static final int MAX_TXN_OPS = 4;
    private static final int MAX_CONCURRENT_STREAMS = 2;

    @RegisterExtension
    final FreshServer fresh;

    KvFlagsTest(ServerKind kind) {
        fresh = new FreshServer(
                        kind,
                        "--max-request-bytes=" + MAX_REQUEST_BYTES,
                        "--max-txn-ops=" + MAX_TXN_OPS,
                        "--max-concurrent-streams=" + MAX_CONCURRENT_STREAMS)
                .local();
    }

    @Test
    void max_request_bytes_covers_the_whole_request() {
        assertThatThrownBy(() -> put(MAX_REQUEST_BYTES))
                .hasMessage("INVALID_ARGUMENT: etcdserver: request is too large");
        assertThat(put(MAX_REQUEST_BYTES - 1024)).isEqualTo(2);
        assertThat(fresh.api()
                        .kv()
                        .range(RangeRequest.newBuilder().setKey(key("k")).build())
                        .getKvs(0)
                        .getValue()
                        .size())
                .isEqualTo(MAX_REQUEST_BYTES - 1024);
    }

    @Test
    void max_txn_ops_is_enforced() {
        assertThat(fresh.api().kv().txn(puts(MAX_TXN_OPS)).getSucceeded()).isTrue();
        assertThatThrownBy(() -> fresh.api().kv().txn(puts(MAX_TXN_OPS + 1)))
                .hasMessage("INVALID_ARGUMENT: etcdserver: too many operations in txn request");
    }

    /** Each level subtracts its operation count from the limit for the levels nested in it. */
    @Test
    void nested_transactions_get_the_remainder_of_max_txn_ops() {
        assertThat(fresh.api().kv().txn(nested(3, puts(1))).getSucceeded()).isTrue();
        assertThatThrownBy(() -> fresh.api().kv().txn(nested(4, puts(1))))
                .hasMessage("INVALID_ARGUMENT: etcdserver: too many operations in txn request");
        assertThat(fresh.api()
                        .kv()
                        .txn(nested(4, TxnRequest.getDefaultInstance()))
                        .getSucceeded())
                .isTrue();
        assertThat(fresh.api().kv().txn(nested(1, nested(1, puts(2)))).getSucceeded())
                .isTrue();
        assertThatThrownBy(() -> fresh.api().kv().txn(nested(1, nested(1, puts(3)))))
                .hasMessage("INVALID_ARGUMENT: etcdserver: too many operations in txn request");
    }

    /** The server advertises the limit, and the client queues further calls. */
    @Test
    void max_concurrent_streams_applies_per_connection() {
        RangeRequest range = RangeRequest.newBuilder().setKey(key("k")).build();
        try (WatchCall first = WatchCall.open(fresh.api());
                WatchCall second = WatchCall.open(fresh.api());
                ApiClient other = new ApiClient(fresh.server().endpoint())) {
            var _ = first.createAndAwait(WatchCall.key("k"));
            var _ = second.createAndAwait(WatchCall.key("k"));
            ListenableFuture<RangeResponse> third = fresh.api().asyncKv().range(range);
            for (int i = 0; i < 100; i++) {
                assertThat(other.revision()).isEqualTo(1);
                assertThat(third.isDone()).isFalse();
            }
        }
    }

    /** Returns a transaction with {@code width} nested transactions: {@code inner} last, the others empty. */
    private static TxnRequest nested(int width, TxnRequest inner) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 1; i < width; i++) {
            txn.addSuccess(RequestOp.newBuilder().setRequestTxn(TxnRequest.getDefaultInstance()));
        }
        return txn.addSuccess(RequestOp.newBuilder().setRequestTxn(inner)).build();
    }

    private static TxnRequest puts(int count) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < count; i++) {
            txn.addSuccess(
                    RequestOp.newBuilder().setRequestPut(PutRequest.newBuilder().setKey(key("k" + i))));
        }
        return txn.build();
    }

    private long put(int valueSize) {
        return fresh.api().put(key("k"), ByteString.copyFrom(new byte[valueSize]));
    }

    private static ByteString key(String key) {
        return ByteString.copyFromUtf8(key);
    }
}
