/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Drops compacted history, on the maintenance thread. Start at {@link dev.nightjar.mvcc.compaction.Compaction}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.compaction;
