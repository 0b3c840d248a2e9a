/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.replication.Watchdog.StorageFault;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The member state that the health endpoints check. Implementations are thread-safe and do not block. */
public interface HealthSource {

    /** Returns the active alarm types by their API names, such as {@code NOSPACE}. */
    Set<String> alarms();

    /** Returns the reason why the member cannot write, or null if it can. */
    @Nullable
    StorageFault storageFault();

    /** Returns whether the cluster rejects all puts for lack of memory. */
    boolean isIndexFull();

    boolean hasLeader();

    boolean isLearner();

    /** Reads one key locally. Completes with null on success, otherwise with the error text. */
    CompletableFuture<@Nullable String> serializableRead();

    /** Like {@link #serializableRead}, but requires a quorum and open client ports. */
    CompletableFuture<@Nullable String> linearizableRead();
}
