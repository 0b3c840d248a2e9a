/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The key that records the state of an item of a {@link WorkQueue}. It ends in the item's ID, and its value is
 * {@code FAILURES LOSSES [REASON]}. A change of state deletes one ticket and creates another, in one transaction.
 *
 * @param failures how often a handler has thrown
 * @param losses how often a worker has disappeared with the item
 * @param reason why a dead letter is one
 */
record Ticket(KeyValue stored, String id, int failures, int losses, String reason) {
    private static final Pattern KEY = Pattern.compile(".*/([0-9a-f]{32})", Pattern.DOTALL);
    private static final Pattern VALUE = Pattern.compile("([0-9]{1,9}) ([0-9]{1,9}) ?(.*)", Pattern.DOTALL);

    /** Returns an empty optional for a key that is not a ticket. */
    static Optional<Ticket> parse(KeyValue stored) {
        Matcher key = KEY.matcher(stored.key().toString());
        Matcher value = VALUE.matcher(stored.value().toString());
        return key.matches() && value.matches()
                ? Optional.of(new Ticket(
                        stored,
                        key.group(1),
                        Integer.parseInt(value.group(1)),
                        Integer.parseInt(value.group(2)),
                        value.group(3)))
                : Optional.empty();
    }

    /** Returns the write of a ticket without failures. */
    static Op.Put create(String key) {
        return Op.put(key, "0 0");
    }

    Compare guard() {
        return Compare.unchanged(stored);
    }

    Ticket afterFailure() {
        return new Ticket(stored, id, failures + 1, losses, "");
    }

    Ticket afterLoss() {
        return new Ticket(stored, id, failures, losses + 1, "");
    }

    Ticket withReason(String text) {
        return new Ticket(stored, id, failures, losses, text);
    }

    /** Returns a transaction that deletes this ticket, unless it has changed. */
    Op.Txn deletion() {
        return Op.when(guard()).then(Op.delete(KeyRange.of(stored.key())));
    }

    Op.Txn moveTo(String key) {
        return deletion().then(Op.put(key, (failures + " " + losses + " " + reason).stripTrailing()));
    }
}
