/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.server.node.maintenance.CompactionWaiters.CompactionWaiter;
import dev.nightjar.server.node.maintenance.StateGrowth;
import dev.nightjar.server.node.maintenance.StoreMaintenance;
import dev.nightjar.server.node.maintenance.StoreQuota;
import dev.nightjar.server.node.proposal.PendingWrite;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Admits the writes of clients and proposes them to the Raft log. Thread-safe. */
public interface WritePath {
    /** See {@link StoreQuota#requestSpace}. */
    StoreQuota.@Nullable SpaceRequest requestSpace(long costBytes);

    /** Proposes a write. Must be called on the write's event loop. */
    default void submit(PendingWrite write) {
        submit(write, StateGrowth.NONE);
    }

    /** Proposes a write, or fails it if the members have no memory for what it may add. */
    void submit(PendingWrite write, StateGrowth growth);

    /** See {@link StoreMaintenance#newCompactionWaiter}. */
    @Nullable
    CompactionWaiter newCompactionWaiter(Executor eventLoop);
}
