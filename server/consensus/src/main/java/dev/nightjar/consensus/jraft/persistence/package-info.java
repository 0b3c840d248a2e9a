/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Implements JRaft's storage interfaces: the log, the vote file, and snapshots, including their download from the
 * leader.
 *
 * <p>Start reading at {@link dev.nightjar.consensus.jraft.persistence.LogStorageAdapter} and
 * {@link dev.nightjar.consensus.jraft.persistence.SnapshotDirectory}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.consensus.jraft.persistence;
