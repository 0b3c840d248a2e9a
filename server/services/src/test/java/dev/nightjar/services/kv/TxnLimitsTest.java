/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.ReadEstimate;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.replication.testing.TestStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class TxnLimitsTest {
    private static final int MAX_OPS = 128;
    private static final int KEYS = 5000;

    private MvccStore store;
    private TxnLimits limits;

    /** Many keys under "a", as many deleted ones under "d", and one large value at "v". */
    @BeforeEach
    void fill(@TempDir Path directory) throws IOException {
        store = TestStore.open(directory);
        limits = new TxnLimits(MAX_OPS, new ReadEstimate(store));
        write(txn -> {
            for (int i = 0; i < KEYS; i++) {
                txn.put(bytes("a" + i), ByteBuffer.allocate(1), 0);
                txn.put(bytes("d" + i), ByteBuffer.allocate(1), 0);
            }
            txn.put(bytes("v"), ByteBuffer.allocate(1 << 20), 0);
        });
        write(txn -> assertThat(txn.delete(bytes("d"), bytes("e")).count()).isEqualTo(KEYS));
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    private void write(Consumer<WriteTxn> changes) {
        WriteTxn txn = store.begin();
        changes.accept(txn);
        txn.end();
        var _ = store.commit(store.appliedIndex() + 1, 1);
        store.publish();
    }

    private static ByteString key(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static byte[] bytes(String text) {
        return key(text).toByteArray();
    }

    private static RequestOp read(String from, String end) {
        return RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder().setKey(key(from)).setRangeEnd(key(end)))
                .build();
    }

    private static RequestOp delete(String from, String end) {
        return RequestOp.newBuilder()
                .setRequestDeleteRange(
                        DeleteRangeRequest.newBuilder().setKey(key(from)).setRangeEnd(key(end)))
                .build();
    }

    private static RequestOp touch(String name) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder().setKey(key(name)).setIgnoreValue(true))
                .build();
    }

    private static Compare compare(String from, String end) {
        return Compare.newBuilder().setKey(key(from)).setRangeEnd(key(end)).build();
    }

    private static RequestOp nested(TxnRequest.Builder txn) {
        return RequestOp.newBuilder().setRequestTxn(txn).build();
    }

    /** Returns a transaction that repeats the operation, each time in a nested transaction. */
    private static TxnRequest times(int count, RequestOp op) {
        return TxnRequest.newBuilder()
                .addAllSuccess(Collections.nCopies(
                        count, nested(TxnRequest.newBuilder().addSuccess(op))))
                .build();
    }

    @Test
    void flat_transaction_at_the_operation_limit_passes_regardless_of_range_size() {
        TxnRequest flat = TxnRequest.newBuilder()
                .addAllCompare(Collections.nCopies(MAX_OPS, compare("a", "z")))
                .addAllSuccess(Collections.nCopies(MAX_OPS, read("a", "z")))
                .addAllFailure(Collections.nCopies(MAX_OPS, touch("v")))
                .build();

        assertThat(limits.isExceededBy(flat)).isFalse();
        for (int maxOps : new int[] {MAX_OPS, 100_000, Integer.MAX_VALUE / 3}) {
            assertThat(new TxnLimits(maxOps, new ReadEstimate(store)).maxTotalOps())
                    .isGreaterThanOrEqualTo(3 * maxOps);
        }
    }

    @Test
    void nesting_cannot_multiply_bulk_operations_on_large_data() {
        RequestOp rangeCompare = nested(TxnRequest.newBuilder().addCompare(compare("a", "b")));
        RequestOp byValue = RequestOp.newBuilder()
                .setRequestRange(
                        read("v", "w").getRequestRange().toBuilder().setSortTarget(RangeRequest.SortTarget.VALUE))
                .build();

        for (RequestOp op : List.of(rangeCompare, read("a", "b"), delete("d", "e"), touch("v"), byValue)) {
            assertThat(limits.isExceededBy(times(MAX_OPS, op))).as("%s", op).isFalse();
            assertThat(limits.isExceededBy(times(MAX_OPS + 1, op))).as("%s", op).isTrue();
        }
    }

    @Test
    void many_operations_on_small_data_pass() {
        assertThat(limits.isExceededBy(times(5000, read("v", "")))).isFalse();
        assertThat(limits.isExceededBy(times(TxnLimits.MAX_BULK_OPS, touch("a1"))))
                .isFalse();
        assertThat(limits.isExceededBy(times(TxnLimits.MAX_BULK_OPS, read("a10", "a11"))))
                .isFalse();
        assertThat(limits.isExceededBy(times(TxnLimits.MAX_BULK_OPS + 1, read("x", "y"))))
                .isTrue();
    }

    @Test
    void estimating_a_response_does_not_scan_all_deleted_keys() {
        ReadEstimate estimate = new ReadEstimate(store);

        assertThat(estimate.valueBytes(RangeQuery.range(bytes("a"), bytes("z")).withLimit(1)))
                .isBetween(1L, 100L);
        assertThat(estimate.valueBytes(RangeQuery.range(bytes("d"), bytes("z")).withLimit(1)))
                .isEqualTo(Integer.MAX_VALUE);
    }
}
