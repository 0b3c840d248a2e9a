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
import static dev.nightjar.state.apply.Requests.rangeOp;
import static dev.nightjar.state.apply.Requests.txn;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.mvcc.ReadView;
import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.Compare.CompareResult;
import dev.nightjar.proto.etcdserverpb.Compare.CompareTarget;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortOrder;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortTarget;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
final class DeferredResponseTest {
    /** More keys than a cursor caches addresses for. */
    private static final int KEY_COUNT = RangeCursor.MAX_BUFFERED_KEYS + 500;

    @TempDir
    Path directory;

    private TestStateMachine state;

    /** Puts k00000, k00001 and so on at revision 2. */
    @BeforeEach
    void open() throws IOException {
        state = new TestStateMachine(directory);
        state.apply(CommandType.TXN, putAll("v"));
    }

    @AfterEach
    void close() throws IOException {
        state.close();
    }

    private static String key(int number) {
        return "k%05d".formatted(number);
    }

    private static TxnRequest putAll(String value) {
        return txn(
                IntStream.range(0, KEY_COUNT)
                        .mapToObj(i -> op(put(key(i), value + i)))
                        .toList(),
                List.of());
    }

    private Result run(TxnRequest request) {
        return state.apply(CommandType.TXN, request);
    }

    private static RangeResponse range(TxnResponse response, int operation) {
        return response.getResponses(operation).getResponseRange();
    }

    private static List<String> keys(List<KeyValue> kvs) {
        return kvs.stream().map(kv -> kv.getKey().toStringUtf8()).toList();
    }

    private static List<String> keysWhere(Predicate<Integer> filter) {
        return IntStream.range(0, KEY_COUNT)
                .boxed()
                .filter(filter)
                .map(DeferredResponseTest::key)
                .toList();
    }

    private static DeleteRangeRequest deleteAll() {
        return DeleteRangeRequest.newBuilder()
                .setKey(b("k"))
                .setRangeEnd(b("l"))
                .setPrevKv(true)
                .build();
    }

    /** Overwrites all keys and compacts, so that only open views retain the old values. */
    private void overwriteAndCompact() {
        run(putAll("new"));
        state.apply(
                CommandType.COMPACTION,
                CompactionRequest.newBuilder()
                        .setRevision(state.store.publishedRevision())
                        .build());
        compact();
    }

    private boolean compact() {
        while (state.store.compaction().compactIndexStep(Long.MAX_VALUE)) {
            assertThat(state.store.compactedRevision()).isPositive();
        }
        return state.store.compaction().indexCompactedRevision() == state.store.compactedRevision();
    }

    @Test
    void previous_values_of_a_large_delete_are_deferred() throws IOException {
        Result.Deferred result = (Result.Deferred) state.apply(CommandType.DELETE_RANGE, deleteAll());
        assertThat(result.revision()).isEqualTo(3);
        assertThat(state.store.keyCount()).isZero();
        overwriteAndCompact();
        DeleteRangeResponse response = DeleteRangeResponse.parseFrom(Responses.bytes(result, 1000));
        assertThat(response.getDeleted()).isEqualTo(KEY_COUNT);
        assertThat(keys(response.getPrevKvsList())).isEqualTo(keysWhere(i -> true));
        assertThat(response.getPrevKvs(7).getValue()).isEqualTo(b("v7"));
        assertThat(response.getPrevKvs(7).getModRevision()).isEqualTo(2);
        assertThat(compact()).isTrue();
    }

    @Test
    void deferred_response_blocks_compaction_until_it_is_discarded() {
        Result result = state.apply(CommandType.DELETE_RANGE, deleteAll());
        overwriteAndCompact();
        assertThat(compact()).isFalse();
        result.discard();
        assertThat(compact()).isTrue();
    }

    @Test
    void unfinished_read_reports_that_it_blocks_compaction() {
        Result.Deferred result = (Result.Deferred) state.apply(CommandType.DELETE_RANGE, deleteAll());
        try (ChunkedRead read = result.response().measure(state.budget)) {
            assertThat(read.retention()).isEqualTo(Retention.NONE);
            overwriteAndCompact();
            assertThat(read.retention()).isNotEqualTo(Retention.NONE);
        }
        assertThat(compact()).isTrue();
    }

    @Test
    void view_can_be_duplicated_after_compaction_has_passed_it() {
        try (ReadView other = duplicateViewAfterCompaction()) {
            assertThat(compact()).isFalse();
            assertThat(other.range(RangeQuery.of(b(key(7)).toByteArray()).atRevision(2))
                            .kvs()
                            .getFirst()
                            .modRevision())
                    .isEqualTo(2);
        }
        assertThat(compact()).isTrue();
    }

    private ReadView duplicateViewAfterCompaction() {
        try (ReadView view = state.store.view(0)) {
            overwriteAndCompact();
            assertThatThrownBy(() -> view.from(1)).isInstanceOf(RevisionCompactedException.class);
            return view.from(2);
        }
    }

    @Test
    void large_previous_value_of_a_put_is_deferred() throws IOException {
        String large = "x".repeat(ResponseBudget.Reservation.MAX_BYTES);
        state.apply(CommandType.PUT, put("large", large).build());
        Result.Deferred result = (Result.Deferred) state.apply(
                CommandType.PUT, put("large", "small").setPrevKv(true).build());
        overwriteAndCompact();
        PutResponse response = PutResponse.parseFrom(Responses.bytes(result, 77));
        assertThat(response.getPrevKv().getValue().toStringUtf8()).isEqualTo(large);
        assertThat(response.getPrevKv().getVersion()).isEqualTo(1);
    }

    @Test
    void deferred_ranges_see_only_the_preceding_writes() {
        RequestOp delete = deleteOp(key(100), key(200));
        Result result = run(txn(
                rangeOp("k", "l"),
                op(put(key(5), "five")),
                rangeOp("k", "l"),
                delete,
                rangeOp("k", "l"),
                op(put("ka", "last")),
                rangeOp("k", "l")));
        assertThat(result).isInstanceOf(Result.Deferred.class);
        overwriteAndCompact();
        TxnResponse response = Responses.txn(result);
        assertThat(range(response, 0).getKvs(5).getValue()).isEqualTo(b("v5"));
        assertThat(range(response, 0).getHeader().getRevision()).isEqualTo(2);
        assertThat(keys(range(response, 0).getKvsList())).isEqualTo(keysWhere(i -> true));
        assertThat(range(response, 2).getKvs(5).getValue()).isEqualTo(b("five"));
        assertThat(range(response, 2).getHeader().getRevision()).isEqualTo(3);
        assertThat(keys(range(response, 2).getKvsList())).isEqualTo(keysWhere(i -> true));
        List<String> remaining = keysWhere(i -> i < 100 || i >= 200);
        assertThat(keys(range(response, 4).getKvsList())).isEqualTo(remaining);
        assertThat(range(response, 4).getCount()).isEqualTo(remaining.size());
        List<String> last = new ArrayList<>(remaining);
        last.add("ka");
        assertThat(keys(range(response, 6).getKvsList())).isEqualTo(last);
        assertThat(compact()).isTrue();
    }

    @Test
    void overlapping_deletes_return_each_key_once() {
        RequestOp first = RequestOp.newBuilder()
                .setRequestDeleteRange(deleteAll().toBuilder().setRangeEnd(b(key(300))))
                .build();
        RequestOp second =
                RequestOp.newBuilder().setRequestDeleteRange(deleteAll()).build();
        TxnResponse response = Responses.txn(run(txn(first, rangeOp("k", "l"), second)));
        assertThat(keys(response.getResponses(0).getResponseDeleteRange().getPrevKvsList()))
                .isEqualTo(keysWhere(i -> i < 300));
        assertThat(keys(range(response, 1).getKvsList())).isEqualTo(keysWhere(i -> i >= 300));
        assertThat(keys(response.getResponses(2).getResponseDeleteRange().getPrevKvsList()))
                .isEqualTo(keysWhere(i -> i >= 300));
    }

    @Test
    void nested_responses_and_range_options_survive_deferral() {
        RequestOp sorted = op(Requests.range("k", "l")
                .setLimit(100)
                .setKeysOnly(true)
                .setSortOrder(SortOrder.DESCEND)
                .setSortTarget(SortTarget.KEY));
        RequestOp filtered = op(Requests.range("k", "l").setMinModRevision(3).setLimit(1));
        TxnRequest inner = txn(
                putOp(key(10)),
                putOp(key(11)),
                sorted,
                filtered,
                op(Requests.range("k", "l").setCountOnly(true)));
        TxnResponse outer = Responses.txn(run(txn(rangeOp("x", ""), nested(inner), rangeOp(key(11), ""))));
        assertThat(range(outer, 0).getCount()).isZero();
        assertThat(range(outer, 2).getCount()).isEqualTo(1);
        TxnResponse response = outer.getResponses(1).getResponseTxn();
        assertThat(outer.getResponses(1).getResponseTxn().hasHeader()).isTrue();
        assertThat(keys(range(response, 2).getKvsList()))
                .isEqualTo(keysWhere(i -> i >= KEY_COUNT - 100).reversed());
        assertThat(range(response, 2).getKvs(0).getValue()).isEmpty();
        assertThat(range(response, 2).getMore()).isTrue();
        assertThat(keys(range(response, 3).getKvsList())).containsExactly(key(10));
        assertThat(range(response, 3).getMore()).isTrue();
        assertThat(range(response, 3).getCount()).isEqualTo(KEY_COUNT);
        assertThat(range(response, 4).getCount()).isEqualTo(KEY_COUNT);
    }

    @Test
    void deferred_read_at_an_old_revision_survives_compaction() {
        run(putAll("second"));
        Result written = run(txn(op(Requests.range("k", "l").setRevision(2)), putOp("z"), rangeOp("k", "l")));
        Result read = TxnReader.read(
                state.store, txn(rangeOp("k", "l"), op(Requests.range("k", "l").setRevision(2))), state.budget);
        overwriteAndCompact();
        TxnResponse response = Responses.txn(written);
        assertThat(range(response, 0).getKvs(9).getValue()).isEqualTo(b("v9"));
        assertThat(range(response, 2).getKvs(9).getValue()).isEqualTo(b("second9"));
        TxnResponse readOnly = Responses.txn(read);
        assertThat(range(readOnly, 0).getKvs(9).getValue()).isEqualTo(b("second9"));
        assertThat(range(readOnly, 1).getKvs(9).getValue()).isEqualTo(b("v9"));
        assertThat(compact()).isTrue();
    }

    @Test
    void compare_over_many_keys_fails_if_one_differs() {
        run(txn(op(put(key(3), "other"))));
        TxnRequest request = TxnRequest.newBuilder()
                .addCompare(compare("k", CompareTarget.MOD, CompareResult.EQUAL)
                        .setRangeEnd(b("l"))
                        .setModRevision(2))
                .addFailure(putOp("z"))
                .build();
        assertThat(Responses.txn(run(request)).getSucceeded()).isFalse();
        run(putAll("again"));
        assertThat(Responses.txn(TxnReader.read(
                                state.store,
                                request.toBuilder()
                                        .setCompare(
                                                0,
                                                request.getCompare(0).toBuilder()
                                                        .setModRevision(5))
                                        .clearFailure()
                                        .build(),
                                state.budget))
                        .getSucceeded())
                .isTrue();
    }

    @Test
    void replay_leaves_no_view_open() {
        state.replay(CommandType.TXN, txn(rangeOp("k", "l"), putOp("z")));
        state.replay(CommandType.DELETE_RANGE, deleteAll());
        overwriteAndCompact();
        assertThat(compact()).isTrue();
    }
}
