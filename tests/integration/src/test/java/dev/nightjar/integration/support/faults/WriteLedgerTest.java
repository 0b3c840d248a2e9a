/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.check.Operation;
import dev.nightjar.proto.mvccpb.Event;
import java.util.List;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Test;

class WriteLedgerTest {
    private final WriteLedger ledger = new WriteLedger();
    private final History history = new History();

    private static List<Operation> put(String value) {
        return List.of(Operation.put("k", value));
    }

    private static List<Event> noEvents(long revision) {
        return List.of();
    }

    /** Returns the events that a watch would observe if {@code value} were put at the next revision. */
    private LongFunction<List<Event>> observedPut(String value) {
        List<Event> events = history.preview(put(value));
        return _ -> events;
    }

    @Test
    void acknowledged_writes_are_applied_in_revision_order() {
        ledger.recordAcknowledged(3, put("b"));
        ledger.recordAcknowledged(2, put("a"));
        ledger.applyTo(history, 3, WriteLedgerTest::noEvents);
        assertThat(history.revision()).isEqualTo(3);
        assertThat(history.at(3).getFirst().getPrevKv().getValue().toStringUtf8())
                .isEqualTo("a");
    }

    @Test
    void write_acknowledged_beyond_the_store_revision_is_reported_as_lost() {
        ledger.recordAcknowledged(2, put("a"));
        ledger.recordAcknowledged(3, put("b"));
        assertThatThrownBy(() -> ledger.applyTo(history, 2, WriteLedgerTest::noEvents))
                .hasMessageContaining("lost");
    }

    @Test
    void two_writes_acknowledged_at_one_revision_are_reported() {
        ledger.recordAcknowledged(2, put("a"));
        ledger.recordAcknowledged(2, put("b"));
        assertThatThrownBy(() -> ledger.applyTo(history, 2, WriteLedgerTest::noEvents))
                .hasMessageContaining("acknowledged for");
    }

    @Test
    void indeterminate_write_can_explain_a_revision() {
        ledger.recordIndeterminate(put("a"));
        ledger.recordIndeterminate(put("b"));
        ledger.applyTo(history, 2, observedPut("b"));
        assertThat(history.at(2).getFirst().getKv().getValue().toStringUtf8()).isEqualTo("b");
    }

    @Test
    void indeterminate_writes_with_long_values_of_equal_length_are_told_apart() {
        String padding = "x".repeat(1000);
        ledger.recordIndeterminate(put(padding + "a"));
        ledger.recordIndeterminate(put(padding + "b"));
        ledger.applyTo(history, 2, observedPut(padding + "b"));
        assertThat(history.at(2).getFirst().getKv().getValue().toStringUtf8()).endsWith("b");
    }

    @Test
    void indeterminate_write_is_applied_at_most_once() {
        ledger.recordIndeterminate(put("a"));
        ledger.applyTo(history, 2, observedPut("a"));
        assertThatThrownBy(() -> ledger.applyTo(history, 3, observedPut("a"))).hasMessageContaining("matches no write");
    }

    @Test
    void revision_without_a_matching_write_is_reported() {
        ledger.recordIndeterminate(put("a"));
        assertThatThrownBy(() -> ledger.applyTo(history, 2, observedPut("c"))).hasMessageContaining("matches no write");
        assertThatThrownBy(() -> ledger.applyTo(history, 2, WriteLedgerTest::noEvents))
                .hasMessageContaining("matches no write");
    }
}
