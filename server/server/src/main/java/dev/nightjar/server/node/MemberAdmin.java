/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.consensus.MemberId;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Maintenance operations on this member, which are not replicated. Thread-safe. */
public interface MemberAdmin {
    /** Reclaims disk space; calls back with null or the failure, on one of the node's threads. */
    void defragment(Consumer<@Nullable Exception> callback);

    /** Transfers leadership to another voter; completes when this member follows it. */
    CompletableFuture<Void> transferLeadership(MemberId target);

    /** Returns the quota as the API reports it: -1 if there is none. */
    long reportedQuotaBytes();

    Executor hashExecutor();

    /** Returns whether the member is shutting down, so that long tasks can abort. */
    boolean isClosing();
}
