/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Background work that bounds the size of the store and the Raft log: compaction, segment merges, Raft snapshots and
 * defragmentation.
 *
 * <p>Start at {@link dev.nightjar.node.maintenance.StoreMaintenance}. Depends on {@code node.admission},
 * {@code node.proposal} and {@code node.datadir}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.node.maintenance;
