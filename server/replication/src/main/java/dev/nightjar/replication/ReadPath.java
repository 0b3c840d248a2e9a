/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.replication.proposal.ReadBarrier;
import java.util.concurrent.ExecutorService;

/**
 * What serves a client's read. A linearizable read waits at the barrier; all reads then use the store's published
 * state.
 *
 * @param executor runs reads that are too long for an event loop
 * @param coldExecutor runs small reads that are known to need the disk, whose backlog must not delay long reads
 */
public record ReadPath(
        ReadBarrier barrier,
        StoreReader store,
        ResponseBudget responseBudget,
        ExecutorService executor,
        ExecutorService coldExecutor) {}
