/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static dev.nightjar.state.apply.Requests.b;
import static dev.nightjar.state.apply.Requests.compare;
import static dev.nightjar.state.apply.Requests.deleteOp;
import static dev.nightjar.state.apply.Requests.nested;
import static dev.nightjar.state.apply.Requests.op;
import static dev.nightjar.state.apply.Requests.put;
import static dev.nightjar.state.apply.Requests.putOp;
import static dev.nightjar.state.apply.Requests.range;
import static dev.nightjar.state.apply.Requests.rangeOp;
import static dev.nightjar.state.apply.Requests.txn;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.management.ThreadMXBean;
import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Log entries are cheap to check and apply. Measures allocation, which unlike time does not depend on the machine. */
@Tag("full")
final class ApplyCostTest {
    private static final int MB = 1 << 20;

    private TestStateMachine state;

    @BeforeEach
    void open(@TempDir Path directory) throws IOException {
        state = new TestStateMachine(directory);
        var _ = state.apply(CommandType.PUT, put("large", "v".repeat(MB)).build());
    }

    @AfterEach
    void close() throws IOException {
        state.close();
    }

    private static long allocatedBy(Runnable work) {
        var threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long before = threads.getCurrentThreadAllocatedBytes();
        work.run();
        return threads.getCurrentThreadAllocatedBytes() - before;
    }

    private static List<RequestOp> ops(int count, IntFunction<RequestOp> op) {
        return IntStream.range(0, count).mapToObj(op).toList();
    }

    @Test
    void entry_with_unknown_fields_is_applied_and_logged() {
        ByteString groups = b(("{".repeat(50) + "|".repeat(50)).repeat(15_000));
        byte[] body = txn(putOp("k")).toByteString().concat(groups).toByteArray();

        long allocated = allocatedBy(() -> {
            assertThat(state.applyWithoutCommit(CommandType.TXN, body)).isInstanceOf(Result.Txn.class);
            assertThat(RequestText.ofCommand(CommandType.TXN, body))
                    .hasToString("txn:{success:{request_put:{key:\"k\" value_size:1}}}");
        });
        state.commit();

        assertThat(allocated).isLessThan(20L * MB);
        assertThat(state.store.range(RangeQuery.of(b("k").toByteArray())).count())
                .isOne();
    }

    @Test
    void compares_and_keys_only_reads_do_not_copy_the_value() {
        Compare greater = compare("large", Compare.CompareTarget.VALUE, Compare.CompareResult.GREATER)
                .setValue(b("v"))
                .build();
        TxnRequest request = TxnRequest.newBuilder()
                .addAllCompare(Collections.nCopies(128, greater))
                .addAllSuccess(ops(128, _ -> op(range("large", "").setKeysOnly(true))))
                .build();

        long allocated = allocatedBy(() -> assertThat(state.apply(CommandType.TXN, request))
                .isInstanceOfSatisfying(
                        Result.Txn.class,
                        result -> assertThat(result.response().getResponsesCount())
                                .isEqualTo(128)));

        assertThat(allocated).isLessThan(20L * MB);
    }

    @Test
    void large_values_are_not_sorted_on_the_apply_thread() {
        RequestOp sorted = op(range("a", "z").setKeysOnly(true).setSortTarget(RangeRequest.SortTarget.VALUE));

        Result result = state.apply(CommandType.TXN, txn(sorted));

        assertThat(result).isInstanceOf(Result.Deferred.class);
        result.discard();
    }

    @Test
    void deferred_reads_do_not_each_scan_all_writes() {
        RequestOp writes = nested(ops(4000, i -> putOp("k" + i)), List.of());
        RequestOp reads = nested(ops(4000, i -> rangeOp("k" + i, "")), List.of());
        Result.Deferred result = (Result.Deferred) state.apply(CommandType.TXN, txn(writes, reads));

        long allocated = allocatedBy(() -> {
            try (ChunkedRead read = result.response().measure(ResponseBudget.UNLIMITED)) {
                assertThat(read.bytes()).isPositive();
            }
        });

        assertThat(allocated).isLessThan(50L * MB);
    }

    @Test
    void check_for_duplicate_keys_is_not_quadratic() {
        TxnRequest request = txn(ops(40_000, i -> i % 2 == 0 ? deleteOp("d" + i, "") : putOp("p" + i)), List.of());
        for (int level = 0; level < 120; level++) {
            request = txn(putOp("level" + level), nested(request));
        }
        TxnRequest deep = request;

        assertThat(allocatedBy(
                        () -> assertThat(RequestChecks.checkDuplicateKeys(deep)).isNull()))
                .isLessThan(100L * MB);
    }
}
