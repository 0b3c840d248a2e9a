/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.LogObserver;
import dev.nightjar.core.apply.Applier.ApplyObserver;
import dev.nightjar.core.auth.LoginObserver;
import dev.nightjar.core.watch.WatchObserver;

/**
 * Who is told of a node's work.
 *
 * @param log of writes and syncs of the log
 * @param watch of streams, watchers and events
 * @param maintenance of the store's own work
 * @param apply of commands that were carried out
 * @param logins of users who log in, and of those who can no longer
 */
public record NodeObservers(
        LogObserver log,
        WatchObserver watch,
        MaintenanceObserver maintenance,
        ApplyObserver apply,
        LoginObserver logins) {
    /** Nobody. */
    public static final NodeObservers NONE = new NodeObservers(
            LogObserver.NONE, WatchObserver.NONE, MaintenanceObserver.NONE, ApplyObserver.NONE, LoginObserver.NONE);
}
