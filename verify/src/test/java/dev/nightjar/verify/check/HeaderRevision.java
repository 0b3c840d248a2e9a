/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.check;

import dev.nightjar.api.mvccpb.Event;
import java.util.ArrayList;
import java.util.List;

/**
 * A client may resume after the header revision of an event response: it is at least the revision of the last event,
 * covers no event that is still to be delivered, and rises from one event response to the next. Stateless.
 */
final class HeaderRevision implements WatchRule {
    @Override
    public List<String> violations(WatchLog log, History history) {
        List<String> violations = new ArrayList<>();
        long previous = 0;
        for (Delivery.Events response : log.batches()) {
            long header = response.headerRevision();
            if (header < response.lastRevision()) {
                violations.add("header %d is below its last event at %d".formatted(header, response.lastRevision()));
            }
            if (header <= previous) {
                violations.add("header %d after header %d".formatted(header, previous));
            }
            List<Event> covered = history.between(response.lastRevision() + 1, header, log.interest());
            if (!covered.isEmpty()) {
                violations.add(
                        "header %d covers the undelivered %s".formatted(header, WireText.of(covered.getFirst())));
            }
            previous = header;
        }
        return violations;
    }
}
