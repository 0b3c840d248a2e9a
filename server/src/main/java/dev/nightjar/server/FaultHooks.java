/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.LeaseCommand;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.lease.Lease;
import dev.nightjar.core.lease.Lessor;
import dev.nightjar.server.node.Node;
import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Faults that tests inject into a running server. They are reachable only from the same JVM. Thread-safe. */
public final class FaultHooks {
    private final Node node;
    private final List<EventLoop> loops;

    FaultHooks(Node node, List<EventLoop> loops) {
        this.node = node;
        this.loops = loops;
    }

    /** Returns the time on the lease clock; see {@link Lessor#millis}. */
    public long leaseClockMillis() {
        return node.registries().lessor().millis();
    }

    /**
     * Moves the lease clock forward to the given time and commits that time, so that later leaders continue from it.
     *
     * @return completes with false if this member is not the leader; the call can then be repeated on another one
     */
    public CompletableFuture<Boolean> advanceLeaseClockTo(long millis) {
        Lessor lessor = node.registries().lessor();
        long term = lessor.leaderTerm();
        if (term == 0) {
            return CompletableFuture.completedFuture(false);
        }
        lessor.advanceClockTo(millis);
        CompletableFuture<Boolean> committed = new CompletableFuture<>();
        node.submitAsLeader(
                term,
                CommandType.LEASE_CLOCK,
                new LeaseCommand(0, 0, Lessor.NO_TIME).encode(),
                result -> committed.complete(!(result instanceof Result.Failed) && lessor.millis() >= millis));
        return committed;
    }

    /** Returns the ids of the leases whose deadline has passed but which have not been removed yet. For the leader. */
    public List<Long> overdueLeases() {
        Lessor lessor = node.registries().lessor();
        return lessor.all().stream()
                .filter(lease -> lessor.remainingMillis(lease) <= 0)
                .map(Lease::id)
                .toList();
    }

    /** Finds out whether the watchers that keep up have been sent all events up to a revision. */
    public CompletableFuture<Boolean> hasDispatched(long revision) {
        return loops.stream()
                .map(loop ->
                        CompletableFuture.supplyAsync(() -> node.shardOf(loop).hasDispatched(revision), loop))
                .reduce((first, second) -> first.thenCombine(second, Boolean::logicalAnd))
                .orElseThrow();
    }

    /**
     * Cancels all watchers of this member with the revision of the last compaction. A real compaction rarely does that,
     * because the watch engine keeps recent history for watchers that lag.
     */
    public CompletableFuture<Void> cancelWatchersAsCompacted() {
        return CompletableFuture.allOf(loops.stream()
                .map(loop -> CompletableFuture.runAsync(node.shardOf(loop)::cancelAllAsCompacted, loop))
                .toArray(CompletableFuture[]::new));
    }
}
