/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Background work that bounds the size of the store and the Raft log: compaction, segment merges, Raft snapshots and
 * defragmentation.
 *
 * <p>Start at {@link dev.nightjar.replication.maintenance.StoreMaintenance}. Depends on {@code replication.admission},
 * {@code replication.proposal} and {@code bootstrap.datadir}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.replication.maintenance;
