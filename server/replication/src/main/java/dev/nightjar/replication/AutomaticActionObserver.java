/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.apply.Result;
import org.jspecify.annotations.Nullable;

/** Receives the results of what a member does without a client's request. Called on any thread; must not block. */
public interface AutomaticActionObserver {
    AutomaticActionObserver NONE = new AutomaticActionObserver() {};

    /** A command that this member proposed, such as a compaction or an alarm, has been applied or has failed. */
    default void onCommand(CommandType type, byte[] body, Result result) {}

    /** A defragmentation has ended; {@code failure} is null if it succeeded. */
    default void onDefragmented(@Nullable Exception failure) {}

    /**
     * Called when a member that joins automatically has been added or promoted, or its old membership entry has been
     * removed.
     */
    default void onMembershipChanged(MemberChange change) {}
}
