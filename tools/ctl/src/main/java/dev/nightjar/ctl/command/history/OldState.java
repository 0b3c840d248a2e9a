/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.ctl.connection.Connection;
import org.jspecify.annotations.Nullable;

/**
 * The state that {@code diff} starts from and {@code revert} returns to.
 *
 * @param history the source of the snapshot
 * @param copy the connection to the copy that has this state; null if the live cluster has it
 */
record OldState(
        Snapshot snapshot, RangeHistory history, @Nullable Connection copy) implements AutoCloseable {

    long revision() {
        return snapshot.revision();
    }

    @Override
    public void close() {
        snapshot.close();
        if (copy != null) {
            copy.close();
        }
    }
}
