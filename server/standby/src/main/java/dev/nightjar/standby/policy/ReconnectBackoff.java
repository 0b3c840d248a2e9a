/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static dev.nightjar.standby.policy.Millis.MINUTE;
import static dev.nightjar.standby.policy.Millis.NEVER;
import static dev.nightjar.standby.policy.Millis.SECOND;

import dev.nightjar.standby.policy.OperationResult.Unreachable;

/** Counts recent failures, and returns the delay before the next attempt to connect or to watch. */
final class ReconnectBackoff {

    /** Backoffs are reset after this long without a failure. */
    static final long STABLE_AFTER = 10 * SECOND;

    private final SourceHealth health;

    private long stableSince = NEVER;
    private int connectFailures;
    private int interruptions;
    private int refusals;

    ReconnectBackoff(SourceHealth health) {
        this.health = health;
    }

    void onConnected(LocalState local) {
        connectFailures = 0;
        stableSince = health.mayCopy(local) ? NEVER : local.now();
    }

    void onStreaming(LocalState local) {
        stableSince = local.now();
    }

    /** Counts an attempt to connect that has found no usable member. */
    long countUnreachable(Unreachable result, LocalState local) {
        if (SourceAddresses.hasResponded(result.addresses())) {
            return result.error().kind() == FailureKind.TRANSIENT
                    ? Math.max(SECOND / 2, countInterruption(local))
                    : countRefusal(local);
        }
        if (local.isPromoted()) {
            interruptions = 0;
            return SECOND; // a source that returns accepts writes until it is fenced
        }
        return SourceCosts.backoff(SECOND / 2, connectFailures++, 5 * SECOND);
    }

    /** Counts the failure of an open connection. */
    long countDisconnect(FailureKind kind, LocalState local) {
        long delay = countInterruption(local);
        return kind == FailureKind.TRANSIENT ? delay : countRefusal(local);
    }

    /** Counts a failure after which the next attempt costs the source a login and a comparison. */
    long countInterruption(LocalState local) {
        if (stableSince != NEVER && local.now() - stableSince >= STABLE_AFTER) {
            interruptions = 0;
            refusals = 0;
        }
        stableSince = NEVER;
        return SourceCosts.backoff(SECOND / 8, interruptions++, health.mayCopy(local) ? 2 * MINUTE : 5 * SECOND);
    }

    /** Counts a failure that is likely to repeat, such as a wrong password. */
    long countRefusal(LocalState local) {
        return SourceCosts.backoff(SECOND, refusals++, local.isPromoted() ? 30 * SECOND : 5 * MINUTE);
    }
}
