/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import dev.nightjar.mvcc.changes.ChangeHistory;
import dev.nightjar.watch.source.EventHistory;

/** An in-memory history that can run an action, such as a burst of writes, in the middle of a read. */
final class InterceptingHistory extends EventHistory {
    private int changesLeft;
    private Runnable action = () -> {};

    InterceptingHistory(long limitBytes, long trimmedBytes, long revision) {
        super(limitBytes, trimmedBytes, revision);
    }

    /** Runs an action once, before the n-th change that is read from now on. */
    void before(int changes, Runnable newAction) {
        changesLeft = changes;
        action = newAction;
    }

    @Override
    public long read(long fromRevision, long toRevision, ChangeHistory.Visitor visitor) {
        return super.read(fromRevision, toRevision, change -> {
            if (--changesLeft == 0) {
                action.run();
            }
            return visitor.visit(change);
        });
    }
}
