/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * A member's files: the layout and locking of the data directory, its initialization and restore, the reserve for a
 * full disk, and the checks that the files belong together.
 *
 * <p>Start at {@link dev.nightjar.bootstrap.datadir.DataDirectory} for the layout and
 * {@link dev.nightjar.bootstrap.datadir.NodeFiles} for startup.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bootstrap.datadir;
