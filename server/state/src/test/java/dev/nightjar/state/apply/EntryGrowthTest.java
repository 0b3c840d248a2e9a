/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static dev.nightjar.state.apply.Requests.b;
import static dev.nightjar.state.apply.Requests.nested;
import static dev.nightjar.state.apply.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.state.ApiError;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class EntryGrowthTest {
    private static final int VALUE_BYTES = 60;
    private static final Result TOO_LARGE = new Result.Failed(ApiError.REQUEST_TOO_LARGE);

    @TempDir
    Path directory;

    private TestStateMachine state;

    /** Puts three keys, at revisions 2 to 4. The limit lets one entry rewrite or delete two of them. */
    @BeforeEach
    void open() throws IOException {
        state = new TestStateMachine(directory, 2 * VALUE_BYTES + 50);
        for (String key : List.of("a", "b", "c")) {
            state.apply(CommandType.PUT, put(key, "v".repeat(VALUE_BYTES)).build());
        }
    }

    @AfterEach
    void close() throws IOException {
        state.close();
    }

    private static DeleteRangeRequest deleteAll() {
        return DeleteRangeRequest.newBuilder()
                .setKey(b("a"))
                .setRangeEnd(b("z"))
                .build();
    }

    private static RequestOp op(DeleteRangeRequest request) {
        return RequestOp.newBuilder().setRequestDeleteRange(request).build();
    }

    private static DeleteRangeRequest delete(String key) {
        return DeleteRangeRequest.newBuilder().setKey(b(key)).build();
    }

    @Test
    void delete_of_too_many_keys_is_rejected_and_deletes_nothing() throws IOException {
        assertThat(state.apply(CommandType.DELETE_RANGE, deleteAll())).isEqualTo(TOO_LARGE);
        assertThat(state.store.publishedRevision()).isEqualTo(4);
        assertThat(version("a")).isEqualTo(1);
        assertThat(state.apply(CommandType.DELETE_RANGE, delete("a")))
                .isEqualTo(new Result.Deleted(5, 1, List.of(), 0));
        assertThat(state.apply(CommandType.DELETE_RANGE, deleteAll()))
                .isEqualTo(new Result.Deleted(6, 2, List.of(), 0));
        state.close();
        state = new TestStateMachine(directory);
        assertThat(state.store.keyCount()).isZero();
    }

    @Test
    void deletes_of_one_entry_share_the_limit() {
        assertThat(state.applyTogether(CommandType.DELETE_RANGE, delete("a"), delete("b"), delete("c")))
                .containsExactly(
                        new Result.Deleted(5, 1, List.of(), 0), new Result.Deleted(6, 1, List.of(), 0), TOO_LARGE);
        assertThat(version("c")).isEqualTo(1);
    }

    @Test
    void deletes_and_retained_values_of_a_transaction_share_the_limit() {
        assertThat(state.apply(
                        CommandType.TXN,
                        TxnRequest.newBuilder().addSuccess(op(deleteAll())).build()))
                .isEqualTo(TOO_LARGE);
        TxnRequest mixed = touchAll("a").toBuilder()
                .addSuccess(op(delete("b")))
                .addSuccess(nested(
                        TxnRequest.newBuilder().addSuccess(op(delete("c"))).build()))
                .build();
        assertThat(state.apply(CommandType.TXN, mixed)).isEqualTo(TOO_LARGE);
        assertThat(state.store.publishedRevision()).isEqualTo(4);
        assertThat(state.apply(
                        CommandType.TXN,
                        touchAll("a").toBuilder().addSuccess(op(delete("b"))).build()))
                .isInstanceOf(Result.Txn.class);
    }

    @Test
    void charge_for_a_delete_covers_the_bytes_written() {
        WriteTxn txn = state.store.begin();
        byte[] key = b("a").toByteArray();
        byte[] end = b("z").toByteArray();
        long charged = txn.deleteBytes(key, end, Long.MAX_VALUE);
        long before = state.store.uncommittedBytes();
        assertThat(before).isZero();
        assertThat(txn.delete(key, end).count()).isEqualTo(3);
        assertThat(state.store.uncommittedBytes()).isBetween(charged / 2, charged + 64);
        txn.end();
        state.commit();
    }

    private static PutRequest touch(String key) {
        return touchBuilder(key).build();
    }

    private static PutRequest.Builder touchBuilder(String key) {
        return put(key, "").setIgnoreValue(true);
    }

    private static TxnRequest touchAll(String... keys) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (String key : keys) {
            txn.addSuccess(Requests.op(touchBuilder(key)));
        }
        return txn.build();
    }

    private long version(String key) {
        return state.store
                .range(RangeQuery.of(b(key).toByteArray()))
                .kvs()
                .getFirst()
                .version();
    }

    @Test
    void puts_with_ignore_value_share_the_limit() {
        assertThat(state.applyTogether(CommandType.PUT, touch("a"), touch("b"), touch("c")))
                .containsExactly(new Result.Put(5, null), new Result.Put(6, null), TOO_LARGE);
        assertThat(version("c")).isEqualTo(1);
        assertThat(state.store.publishedRevision()).isEqualTo(6);
    }

    @Test
    void put_with_a_value_is_not_charged() {
        assertThat(state.applyTogether(
                        CommandType.PUT,
                        touch("a"),
                        touch("b"),
                        put("c", "w".repeat(VALUE_BYTES)).build(),
                        put("c", "w".repeat(VALUE_BYTES)).setIgnoreLease(true).build()))
                .doesNotContain(TOO_LARGE);
    }

    @Test
    void limit_resets_for_each_entry() {
        for (int i = 0; i < 10; i++) {
            assertThat(state.applyTogether(CommandType.PUT, touch("a"), touch("b")))
                    .doesNotContain(TOO_LARGE);
        }
        assertThat(version("a")).isEqualTo(11);
    }

    @Test
    void transaction_over_the_limit_changes_nothing() {
        assertThat(state.apply(CommandType.TXN, touchAll("a", "b", "c"))).isEqualTo(TOO_LARGE);
        assertThat(state.store.publishedRevision()).isEqualTo(4);
        assertThat(state.apply(CommandType.TXN, touchAll("a", "b"))).isInstanceOf(Result.Txn.class);
        assertThat(state.store.publishedRevision()).isEqualTo(5);
    }

    @Test
    void nested_transactions_are_charged() {
        TxnRequest request =
                touchAll("a", "b").toBuilder().addSuccess(nested(touchAll("c"))).build();
        assertThat(state.apply(CommandType.TXN, request)).isEqualTo(TOO_LARGE);
        assertThat(state.store.publishedRevision()).isEqualTo(4);
    }

    @Test
    void rejected_transaction_is_not_charged() {
        List<Result> results =
                state.applyTogether(CommandType.TXN, touchAll("a", "b", "c"), touchAll("a", "b"), touchAll("c"));
        assertThat(results.get(0)).isEqualTo(TOO_LARGE);
        assertThat(results.get(1)).isInstanceOf(Result.Txn.class);
        assertThat(results.get(2)).isEqualTo(TOO_LARGE);
    }

    @Test
    void limit_admits_the_largest_default_transaction() {
        assertThat(KvApplier.MAX_ENTRY_GROWTH_BYTES).isGreaterThan(128L * 3 * 512 * 1024);
    }
}
