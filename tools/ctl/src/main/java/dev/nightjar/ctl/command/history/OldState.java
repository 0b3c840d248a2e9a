/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.ctl.connection.Connection;
import org.jspecify.annotations.Nullable;

/**
 * The state that {@code diff} starts from and {@code revert} returns to. Its keys can be read once.
 *
 * @param copy the connection to the copy that {@code revision} refers to; null if it refers to the live cluster
 */
record OldState(
        long revision, RangeHistory.Keys keys, @Nullable Connection copy) implements AutoCloseable {

    @Override
    public void close() {
        if (copy != null) {
            copy.close();
        }
    }
}
