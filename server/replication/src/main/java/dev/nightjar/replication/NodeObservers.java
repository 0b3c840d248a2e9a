/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.consensus.LogObserver;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.state.apply.Applier.ApplyObserver;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.watch.WatchObserver;

/** The receivers of a node's metrics. */
public record NodeObservers(
        LogObserver log,
        WatchObserver watch,
        MaintenanceObserver maintenance,
        ApplyObserver apply,
        LoginListener logins,
        AutomaticActionObserver automaticActions) {}
