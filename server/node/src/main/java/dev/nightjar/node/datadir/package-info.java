/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * A member's files: the layout and locking of the data directory, its initialization and restore, the reserve for a
 * full disk, and the checks that the files belong together.
 *
 * <p>Start at {@link dev.nightjar.node.datadir.DataDirectory} for the layout and
 * {@link dev.nightjar.node.datadir.NodeFiles} for startup. Depends on {@code node.handshake}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.node.datadir;
