/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.services.ResponseSize;
import dev.nightjar.wire.memory.CallAccount;
import java.util.Collections;
import org.junit.jupiter.api.Test;

final class ResponseEstimatorTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");
    private static final ByteString END = ByteString.copyFromUtf8("l");
    private static final long LARGE = ResponseEstimator.LARGE_BYTES;
    private static final long SORT = 3 * LARGE;
    private static final long VALUE = 50_000;

    private static RequestOp range(ByteString end, long limit) {
        return RequestOp.newBuilder()
                .setRequestRange(
                        RangeRequest.newBuilder().setKey(KEY).setRangeEnd(end).setLimit(limit))
                .build();
    }

    private static RequestOp put(boolean previous) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder().setKey(KEY).setPrevKv(previous))
                .build();
    }

    private static DeleteRangeRequest delete(ByteString end, boolean previous) {
        return DeleteRangeRequest.newBuilder()
                .setKey(KEY)
                .setRangeEnd(end)
                .setPrevKv(previous)
                .build();
    }

    private static ResponseEstimator estimator() {
        return new ResponseEstimator(query -> VALUE, query -> SORT);
    }

    private static long bytes(RequestOp op, int count) {
        TxnRequest success = TxnRequest.newBuilder()
                .addAllSuccess(Collections.nCopies(count, op))
                .build();
        TxnRequest failure = TxnRequest.newBuilder()
                .addAllFailure(Collections.nCopies(count, op))
                .build();
        assertThat(estimator().estimate(failure)).isEqualTo(estimator().estimate(success));
        ResponseSize expected = estimator().estimate(success);
        return expected.maxBytes();
    }

    @Test
    void few_keys_count_with_their_size() {
        assertThat(bytes(range(ByteString.EMPTY, 0), 1)).isEqualTo(VALUE);
        assertThat(bytes(range(ByteString.EMPTY, 0), 2)).isEqualTo(2 * VALUE);
        assertThat(bytes(range(END, ResponseEstimator.MAX_LOOKUP_KEYS), 3)).isEqualTo(3 * VALUE);
    }

    @Test
    void ranges_without_a_small_limit_are_large() {
        assertThat(bytes(range(END, 0), 1)).isEqualTo(LARGE);
        assertThat(bytes(range(END, ResponseEstimator.MAX_LOOKUP_KEYS + 1), 1)).isEqualTo(LARGE);
        assertThat(bytes(range(END, Long.MAX_VALUE), 2)).isEqualTo(LARGE);
    }

    @Test
    void count_only_range_is_small() {
        RequestOp count = RequestOp.newBuilder()
                .setRequestRange(
                        RangeRequest.newBuilder().setKey(KEY).setRangeEnd(END).setCountOnly(true))
                .build();
        assertThat(bytes(count, 100)).isZero();
    }

    @Test
    void writes_count_only_with_prev_kv() {
        assertThat(bytes(put(false), 100)).isZero();
        assertThat(bytes(put(true), 100)).isEqualTo(LARGE);
        RequestOp delete =
                RequestOp.newBuilder().setRequestDeleteRange(delete(END, true)).build();
        assertThat(bytes(delete, 1)).isEqualTo(LARGE);
        assertThat(estimator().estimate(delete(END, false)).maxBytes()).isZero();
        assertThat(estimator().estimate(delete(ByteString.EMPTY, true)).maxBytes())
                .isEqualTo(VALUE);
        assertThat(estimator().estimate(delete(END, true)).maxBytes()).isEqualTo(LARGE);
    }

    @Test
    void nested_transactions_are_included() {
        TxnRequest inner = TxnRequest.newBuilder().addFailure(range(END, 0)).build();
        assertThat(bytes(RequestOp.newBuilder().setRequestTxn(inner).build(), 1))
                .isEqualTo(LARGE);
    }

    @Test
    void sort_memory_is_that_of_one_range() {
        RequestOp sorted = RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder()
                        .setKey(KEY)
                        .setRangeEnd(END)
                        .setSortOrder(RangeRequest.SortOrder.DESCEND)
                        .setSortTarget(RangeRequest.SortTarget.MOD))
                .build();
        TxnRequest twice =
                TxnRequest.newBuilder().addSuccess(sorted).addSuccess(sorted).build();
        assertThat(estimator().estimate(twice)).isEqualTo(ResponseSize.chunked(CallAccount.SMALL_BYTES, LARGE, SORT));
    }

    @Test
    void request_beyond_the_lookup_limit_is_large() {
        assertThat(ofEmptyValues(ResponseEstimator.MAX_LOOKUPS)).isZero();
        assertThat(ofEmptyValues(ResponseEstimator.MAX_LOOKUPS + 1)).isEqualTo(LARGE);
    }

    private static long ofEmptyValues(int reads) {
        TxnRequest inner = TxnRequest.newBuilder()
                .addAllFailure(Collections.nCopies(reads, range(ByteString.EMPTY, 0)))
                .build();
        TxnRequest outer = TxnRequest.newBuilder()
                .addSuccess(RequestOp.newBuilder().setRequestTxn(inner))
                .build();
        return new ResponseEstimator(query -> 0, query -> 0).estimate(outer).maxBytes();
    }
}
