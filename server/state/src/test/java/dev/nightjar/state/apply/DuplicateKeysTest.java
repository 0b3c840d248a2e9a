/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static dev.nightjar.state.apply.Requests.deleteOp;
import static dev.nightjar.state.apply.Requests.nested;
import static dev.nightjar.state.apply.Requests.putOp;
import static dev.nightjar.state.apply.Requests.rangeOp;
import static dev.nightjar.state.apply.Requests.txn;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.state.ApiError;
import java.util.List;
import org.junit.jupiter.api.Test;

final class DuplicateKeysTest {

    private static void assertRejected(TxnRequest request) {
        assertThat(RequestChecks.checkDuplicateKeys(request)).isEqualTo(ApiError.DUPLICATE_KEY);
    }

    private static void assertAccepted(TxnRequest request) {
        assertThat(RequestChecks.checkDuplicateKeys(request)).isNull();
    }

    private static RequestOp then(RequestOp... ops) {
        return nested(List.of(ops), List.of());
    }

    private static RequestOp orElse(RequestOp... ops) {
        return nested(List.of(), List.of(ops));
    }

    @Test
    void two_puts_of_one_key_conflict() {
        assertRejected(txn(putOp("a"), putOp("a")));
        assertAccepted(txn(putOp("a"), putOp("b")));
    }

    @Test
    void put_conflicts_with_a_covering_delete_in_either_order() {
        assertRejected(txn(putOp("a"), deleteOp("a", "")));
        assertRejected(txn(deleteOp("a", ""), putOp("a")));
        assertRejected(txn(putOp("z"), deleteOp("a", "\0")));
        assertRejected(txn(deleteOp("a", "\0"), putOp("z")));
        assertRejected(txn(putOp("b"), deleteOp("a", "c")));
        assertAccepted(txn(putOp("c"), deleteOp("a", "c")));
        assertAccepted(txn(putOp("a"), deleteOp("b", "\0")));
    }

    @Test
    void failure_branch_is_checked_separately() {
        assertRejected(txn(List.of(), List.of(putOp("a"), putOp("a"))));
        assertAccepted(txn(List.of(putOp("a")), List.of(putOp("a"))));
    }

    @Test
    void nested_puts_conflict_with_the_enclosing_transaction() {
        assertRejected(txn(putOp("a"), then(putOp("a"))));
        assertRejected(txn(then(putOp("a")), putOp("a")));
        assertRejected(txn(putOp("a"), orElse(putOp("a"))));
        assertRejected(txn(deleteOp("a", ""), then(putOp("a"))));
        assertRejected(txn(then(putOp("a")), deleteOp("a", "")));
    }

    @Test
    void nested_deletes_conflict_with_puts_of_the_enclosing_transaction() {
        assertRejected(txn(then(deleteOp("a", "c")), putOp("b")));
        assertRejected(txn(putOp("b"), then(deleteOp("a", "c"))));
    }

    @Test
    void sibling_transactions_cannot_change_the_same_key() {
        assertRejected(txn(then(putOp("a")), then(putOp("a"))));
        assertRejected(txn(then(deleteOp("a", "")), then(putOp("a"))));
        assertRejected(txn(then(putOp("a")), then(deleteOp("a", ""))));
    }

    @Test
    void branches_of_one_nested_transaction_do_not_conflict() {
        assertAccepted(txn(nested(List.of(putOp("a")), List.of(putOp("a")))));
        assertAccepted(txn(nested(List.of(putOp("a")), List.of(deleteOp("a", "")))));
    }

    @Test
    void overlapping_deletes_and_reads_do_not_conflict() {
        assertAccepted(txn(deleteOp("a", "c"), deleteOp("b", "d"), deleteOp("a", "c")));
        assertAccepted(txn(putOp("a"), rangeOp("a", ""), rangeOp("a", "\0")));
    }

    @Test
    void deeply_nested_conflict_is_found() {
        TxnRequest deep = txn(putOp("k"));
        for (int level = 0; level < 10; level++) {
            deep = txn(nested(deep));
        }
        assertAccepted(deep);
        assertRejected(deep.toBuilder().addSuccess(putOp("k")).build());
    }
}
