/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import dev.nightjar.integration.support.check.WatchRule.HeaderRevision;
import dev.nightjar.integration.support.check.WatchRule.PreviousValue;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** Sets of {@link WatchRule}s that check watch logs against a {@link History}. */
public enum WatchChecks {
    /** All rules. */
    ALL(WatchRule.ALL),

    /**
     * The rules that etcd satisfies. It violates {@code HeaderRevision} for a watcher that is more than 1,000 revisions
     * behind, and its created response can have the revision of an event that follows. It also omits previous values
     * from the events that are queued while a watch is being created or canceled.
     */
    ETCD(WatchRule.ALL.stream()
            .filter(rule -> !(rule instanceof HeaderRevision))
            .map(rule -> rule instanceof PreviousValue ? new PreviousValue(false) : rule)
            .toList());

    /** Limits the failure message, because a faulty watch tends to cause a violation for every event. */
    private static final int MAX_REPORTED_VIOLATIONS = 20;

    @SuppressWarnings("ImmutableEnumChecker") // an unmodifiable list of stateless rules
    private final List<WatchRule> rules;

    WatchChecks(List<WatchRule> rules) {
        this.rules = rules;
    }

    /** Returns the violations of one watch, each prefixed with the name of its rule. */
    public List<String> violations(WatchLog log, History history) {
        List<String> found = new ArrayList<>();
        WatchLog checked = this == ETCD ? log.createdBeforeFirstEvent() : log;
        for (WatchRule rule : rules) {
            for (String violation : rule.violations(checked, history)) {
                found.add(rule.getClass().getSimpleName() + ": " + violation);
            }
        }
        return found;
    }

    /** Fails if any of the streams or their watches has a violation. */
    public void assertNoViolations(Collection<StreamLog> streams, History history) {
        List<String> found = new ArrayList<>();
        for (StreamLog stream : streams) {
            found.addAll(stream.violations());
            for (WatchLog log : stream.watches()) {
                for (String violation : violations(log, history)) {
                    found.add(violation + " -- watch of " + describe(log));
                }
            }
        }
        if (!found.isEmpty()) {
            throw new AssertionError(found.size() + " violations:\n"
                    + String.join("\n", found.subList(0, Math.min(MAX_REPORTED_VIOLATIONS, found.size()))));
        }
    }

    private static String describe(WatchLog log) {
        return log.request().toString().strip().replaceAll("\\s+", " ");
    }
}
