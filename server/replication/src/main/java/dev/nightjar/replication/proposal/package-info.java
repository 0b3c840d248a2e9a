/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The path of a write into the Raft log and of its result back to the caller, and the barrier for linearizable reads.
 * This corresponds to {@code processInternalRaftRequest} and {@code linearizableReadLoop} in etcd's
 * {@code v3_server.go}.
 *
 * <p>Start at {@link dev.nightjar.replication.proposal.Proposer}. For lease renewals and expiries, see
 * {@link dev.nightjar.replication.proposal.LeaseRouter} and {@link dev.nightjar.replication.proposal.LeaseProposer}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.replication.proposal;
