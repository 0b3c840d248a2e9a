/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Read-only transactions bypass the Raft log and can be cancelled at any time. */
@OnEveryServer
class ReadOnlyTxnTest {
    private static final int CLIENTS = 4;
    private static final int CALLS_PER_CLIENT = 1000;

    @RegisterExtension
    final FreshServer fresh;

    ReadOnlyTxnTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private static ByteString key(String key) {
        return ByteString.copyFromUtf8(key);
    }

    private static RequestOp range(long revision, boolean serializable) {
        return RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder()
                        .setKey(key("a"))
                        .setRangeEnd(key("z"))
                        .setRevision(revision)
                        .setSerializable(serializable))
                .build();
    }

    private long appliedIndex() {
        return fresh.api()
                .maintenance()
                .status(StatusRequest.getDefaultInstance())
                .getRaftAppliedIndex();
    }

    /** Sends the request {@code times} times and returns how far the applied index advanced. */
    private long entriesApplied(int times, TxnRequest request) {
        long before = appliedIndex();
        for (int i = 0; i < times; i++) {
            var _ = fresh.api().kv().txn(request);
        }
        return appliedIndex() - before;
    }

    @Test
    void read_only_transactions_bypass_the_raft_log() {
        for (int i = 0; i < 5; i++) {
            fresh.api().put("k" + i, "v");
        }
        Compare exists = Compare.newBuilder()
                .setKey(key("k0"))
                .setTarget(Compare.CompareTarget.VERSION)
                .setResult(Compare.CompareResult.GREATER)
                .build();
        assertThat(entriesApplied(
                        10, TxnRequest.newBuilder().addSuccess(range(0, false)).build()))
                .isZero();
        assertThat(entriesApplied(
                        10, TxnRequest.newBuilder().addSuccess(range(0, true)).build()))
                .isZero();
        assertThat(entriesApplied(10, TxnRequest.newBuilder().addCompare(exists).build()))
                .isZero();
        assertThat(entriesApplied(10, TxnRequest.getDefaultInstance())).isZero();
        assertThat(entriesApplied(
                        10,
                        TxnRequest.newBuilder()
                                .addCompare(exists)
                                .addSuccess(range(0, false))
                                .addFailure(range(0, true))
                                .build()))
                .isZero();
    }

    @Test
    void transactions_that_might_write_are_logged_even_if_they_change_nothing() {
        fresh.api().put("k", "v");
        RequestOp nested = RequestOp.newBuilder()
                .setRequestTxn(TxnRequest.newBuilder().addSuccess(range(0, false)))
                .build();
        RequestOp delete = RequestOp.newBuilder()
                .setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(key("none")))
                .build();
        for (TxnRequest request : List.of(
                TxnRequest.newBuilder().addSuccess(nested).build(),
                TxnRequest.newBuilder()
                        .addSuccess(range(0, false))
                        .addFailure(delete)
                        .build())) {
            assertThat(entriesApplied(10, request)).isEqualTo(10);
        }
        assertThat(fresh.api().revision()).isEqualTo(2);
    }

    /** Most calls have a deadline below two milliseconds. Those that complete must be correct. */
    @Test
    void expired_reads_do_not_affect_other_requests() throws Exception {
        for (int i = 0; i < 100; i++) {
            fresh.api().put("k" + i, "v");
        }
        fresh.api().compact(50);
        List<String> outcomes = new ArrayList<>();
        try (ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
            List<Future<List<String>>> running = new ArrayList<>();
            for (int i = 0; i < CLIENTS; i++) {
                int client = i;
                running.add(threads.submit(() -> runReads(client)));
            }
            for (Future<List<String>> client : running) {
                outcomes.addAll(client.get());
            }
        }
        assertThat(outcomes)
                .contains(expected(0), expected(49), expected(60), expected(1000))
                .anyMatch(outcome -> outcome.startsWith("DEADLINE_EXCEEDED"));
        assertThat(fresh.api().put("k", "still here")).isEqualTo(102);
        TxnResponse last = fresh.api()
                .kv()
                .txn(TxnRequest.newBuilder().addSuccess(range(0, false)).build());
        assertThat(last.getResponses(0).getResponseRange().getCount()).isEqualTo(101);
    }

    private List<String> runReads(int client) {
        List<String> outcomes = new ArrayList<>();
        for (int i = 0; i < CALLS_PER_CLIENT; i++) {
            long revision = List.of(0L, 49L, 60L, 1000L).get((client + i) % 4);
            long timeoutMicros = i % 21 == 20 ? TimeUnit.SECONDS.toMicros(ApiClient.TIMEOUT_SECONDS) : i % 21 * 100L;
            KVGrpc.KVBlockingStub kv = fresh.api().kv().withDeadlineAfter(timeoutMicros, TimeUnit.MICROSECONDS);
            String outcome = i % 5 == 0 ? range(kv, revision) : txn(kv, revision, i % 3 == 0);
            if (!outcome.startsWith("DEADLINE_EXCEEDED")) {
                assertThat(outcome).isEqualTo(expected(revision));
            }
            outcomes.add(outcome);
        }
        return outcomes;
    }

    private static String expected(long revision) {
        return switch ((int) revision) {
            case 0 -> "100 keys";
            case 60 -> "59 keys";
            case 49 -> "OUT_OF_RANGE: etcdserver: mvcc: required revision has been compacted";
            default -> "OUT_OF_RANGE: etcdserver: mvcc: required revision is a future revision";
        };
    }

    private static String range(KVGrpc.KVBlockingStub kv, long revision) {
        try {
            return kv.range(range(revision, false).getRequestRange()).getCount() + " keys";
        } catch (StatusRuntimeException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private static String txn(KVGrpc.KVBlockingStub kv, long revision, boolean serializable) {
        try {
            TxnResponse response = kv.txn(TxnRequest.newBuilder()
                    .addSuccess(range(0, serializable))
                    .addSuccess(range(revision, serializable))
                    .build());
            return response.getResponses(1).getResponseRange().getCount() + " keys";
        } catch (StatusRuntimeException e) {
            return String.valueOf(e.getMessage());
        }
    }
}
