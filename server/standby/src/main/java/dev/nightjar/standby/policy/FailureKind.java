/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

/** What to do about a failure of the standby. */
public enum FailureKind {
    /** The next attempt may succeed. A command that was proposed may still take effect. */
    TRANSIENT,
    /** The failure persists until something else changes, so an immediate retry is pointless. */
    REFUSED,
    /** The source's history has diverged from the standby's data, so following must stop permanently. */
    DIVERGED
}
