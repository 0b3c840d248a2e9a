/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.base.Supervisor;

/** How the parts of a subscription end or restart it. Called on the call's event loop. */
interface SubscriptionControl {
    /** Returns whether data that has already been read may be sent, and otherwise ends the call. */
    boolean checkPermission();

    /**
     * Drops the snapshot, the watcher and the pin, and starts again once the call is writable.
     *
     * @param historyLost whether a new snapshot is needed even if the last response can be resumed after
     */
    void restart(boolean historyLost);

    /** Ends the call because of an unexpected failure. */
    void abort(Throwable cause);

    /** Runs a task, and aborts the call if it throws. */
    default void run(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            abort(e);
        }
    }
}
