/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static dev.nightjar.state.apply.Requests.b;
import static dev.nightjar.state.apply.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.MessageLite;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ResponseBudgetTest {
    private static final int VALUE_BYTES = 1000;

    /** Enough for one copy of both keys. */
    private static final long LIMIT = 2 * (VALUE_BYTES + ResponseBudget.Reservation.KEY_VALUE_OVERHEAD_BYTES + 50);

    @TempDir
    Path directory;

    private TestStateMachine state;

    /** Puts two keys, at revisions 2 and 3. */
    @BeforeEach
    void open() throws IOException {
        state = new TestStateMachine(directory, KvApplier.MAX_ENTRY_GROWTH_BYTES, new ResponseBudget(LIMIT));
        for (String key : List.of("a", "b")) {
            state.apply(CommandType.PUT, put(key, "v".repeat(VALUE_BYTES)).build());
        }
    }

    @AfterEach
    void close() throws IOException {
        state.close();
    }

    private static RequestOp all() {
        return RequestOp.newBuilder().setRequestRange(allKeys()).build();
    }

    private static RangeRequest.Builder allKeys() {
        return RangeRequest.newBuilder().setKey(b("a")).setRangeEnd(b("z"));
    }

    private static RequestOp putC() {
        return RequestOp.newBuilder().setRequestPut(put("c", "new")).build();
    }

    private static TxnRequest txn(RequestOp... ops) {
        return TxnRequest.newBuilder().addAllSuccess(List.of(ops)).build();
    }

    @Test
    void reads_beyond_the_budget_are_deferred() {
        Result result = state.apply(CommandType.TXN, txn(all(), all(), putC()));
        assertThat(result.reservedBytes()).isPositive().isEqualTo(state.budget.usedBytes());
        TxnResponse response = Responses.txn(result);
        assertThat(response.getResponses(1).getResponseRange())
                .isEqualTo(response.getResponses(0).getResponseRange());
        assertThat(response.getResponses(1).getResponseRange().getKvsCount()).isEqualTo(2);
        assertThat(state.store.keyCount()).isEqualTo(3);
    }

    @Test
    void results_hold_memory_until_it_is_released() {
        Result first = state.apply(CommandType.TXN, txn(all(), putC()));
        assertThat(first).isInstanceOf(Result.Txn.class);
        assertThat(first.reservedBytes()).isPositive().isEqualTo(state.budget.usedBytes());
        PutRequest overwrite = put("a", "x").setPrevKv(true).build();
        Result deferred = state.apply(CommandType.PUT, overwrite);
        assertThat(deferred).isInstanceOf(Result.Deferred.class);
        assertThat(deferred.reservedBytes()).isZero();
        state.budget.release(first.reservedBytes());
        assertThat(state.apply(CommandType.PUT, overwrite)).isInstanceOf(Result.Put.class);
    }

    @Test
    void commands_of_one_entry_share_the_budget() {
        MessageLite read = txn(all(), putC());
        List<Result> results = state.applyTogether(CommandType.TXN, read, read);
        assertThat(results.getFirst()).isInstanceOf(Result.Txn.class);
        assertThat(results.getLast()).isInstanceOf(Result.Deferred.class);
        assertThat(state.budget.usedBytes()).isEqualTo(results.getFirst().reservedBytes());
    }

    @Test
    void keys_only_reads_are_not_charged_for_values() {
        RequestOp keys = RequestOp.newBuilder()
                .setRequestRange(allKeys().setKeysOnly(true))
                .build();
        assertThat(TxnReader.read(state.store, txn(keys, keys, keys), state.budget))
                .isInstanceOf(Result.Txn.class);
        assertThat(TxnReader.read(state.store, txn(all(), all()), state.budget)).isInstanceOf(Result.Deferred.class);
    }

    @Test
    void replay_copies_nothing() {
        state.replay(CommandType.TXN, txn(all(), all(), all(), putC()));
        assertThat(state.store.keyCount()).isEqualTo(3);
        assertThat(state.budget.usedBytes()).isZero();
    }
}
