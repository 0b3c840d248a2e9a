/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import dev.nightjar.ctl.command.KeySpool;

/** The keys of some ranges at one revision, in key order. They are held by the client, and can be read once. */
record Snapshot(long clusterId, long revision, KeySpool keys) implements AutoCloseable {
    @Override
    public void close() {
        keys.close();
    }
}
