/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.node.maintenance.Defragmenter;
import dev.nightjar.node.maintenance.MaintenanceObserver;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;

/**
 * What runs the maintenance operations on this member, which are not replicated.
 *
 * @param reportedQuotaBytes the quota as the API reports it: -1 if there is none
 * @param closing whether the member is shutting down, so that long tasks can abort
 */
public record MemberAdmin(
        Defragmenter defragmenter,
        Consensus consensus,
        long reportedQuotaBytes,
        Executor hashExecutor,
        BooleanSupplier closing,
        MaintenanceObserver observer) {}
