/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

/** What {@link StandbyPolicy} reacts to. */
public sealed interface StandbyEvent {

    /** Time has passed, or the {@link LocalState} may have changed. */
    record Tick() implements StandbyEvent {}

    /** A request of an operator. The next one follows only after {@link StandbyAction.Respond}. */
    enum Request implements StandbyEvent {
        PROMOTE,
        FORCE,
        VERIFY
    }

    /** The running {@link StandbyAction.Follow} has loaded its snapshot, if it needed one, and copies changes from its watch. */
    record Streaming() implements StandbyEvent {}

    record Completed(StandbyAction.Operation operation, OperationResult result) implements StandbyEvent {}
}
