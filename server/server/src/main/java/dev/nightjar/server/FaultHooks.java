/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.replication.WritePath;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.AuthSnapshot;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import dev.nightjar.watch.WatchShard;
import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Fault injection for tests, reachable only from the server's JVM. Thread-safe. */
public final class FaultHooks {
    private final StoreReader store;
    private final Registries registries;
    private final WritePath writes;
    private final WatchShards shards;
    private final List<EventLoop> loops;

    FaultHooks(StoreReader store, Registries registries, WritePath writes, WatchShards shards, List<EventLoop> loops) {
        this.store = store;
        this.registries = registries;
        this.writes = writes;
        this.shards = shards;
        this.loops = loops;
    }

    /** Returns the newest revision on this member, also after it has stopped. */
    public long revision() {
        return store.publishedRevision();
    }

    /** Returns the users and roles on this member, with their password hashes. */
    public AuthSnapshot auth() {
        return registries.auth().view().snapshot();
    }

    /** Returns the time on the lease clock; see {@link Lessor#millis}. */
    public long leaseClockMillis() {
        return registries.lessor().millis();
    }

    /**
     * Advances the lease clock and commits the new time, so that later leaders continue from it.
     *
     * @return completes with false if this member is not the leader; the caller may then retry on another member
     */
    public CompletableFuture<Boolean> advanceLeaseClockTo(long millis) {
        Lessor lessor = registries.lessor();
        long term = lessor.leaderTerm();
        if (term == 0) {
            return CompletableFuture.completedFuture(false);
        }
        lessor.advanceClockTo(millis);
        CompletableFuture<Boolean> committed = new CompletableFuture<>();
        writes.submitAsLeader(
                term,
                CommandType.LEASE_CLOCK,
                new LeaseCommand(0, 0, Lessor.NO_TIME).encode(),
                result -> committed.complete(!(result instanceof Result.Failed) && lessor.millis() >= millis));
        return committed;
    }

    /** Returns the IDs of leases that have expired but have not been revoked yet. Meaningful only on the leader. */
    public List<Long> overdueLeases() {
        Lessor lessor = registries.lessor();
        return lessor.all().stream()
                .filter(lease -> lease.deadline() <= lessor.millis())
                .map(Lease::id)
                .toList();
    }

    /** Checks whether all events up to a revision have been dispatched to the synced watchers. */
    public CompletableFuture<Boolean> hasDispatched(long revision) {
        return loops.stream()
                .map(eventLoop -> CompletableFuture.supplyAsync(
                        () -> shards.get(eventLoop).hasDispatched(revision), eventLoop))
                .reduce((first, second) -> first.thenCombine(second, Boolean::logicalAnd))
                .orElseThrow();
    }

    /**
     * Cancels all watchers on this member as compacted. A real compaction rarely does so, because recent history is
     * retained for lagging watchers.
     */
    public CompletableFuture<Void> cancelWatchersAsCompacted() {
        return onShards(WatchShard::cancelAllAsCompacted);
    }

    /** Gives up the history that is retained for lagging watchers, as a full disk would. */
    public CompletableFuture<Void> dropRetainedHistory() {
        return onShards(WatchShard::dropRetainedHistory);
    }

    private CompletableFuture<Void> onShards(Consumer<WatchShard> action) {
        return CompletableFuture.allOf(loops.stream()
                .map(eventLoop -> CompletableFuture.runAsync(() -> action.accept(shards.get(eventLoop)), eventLoop))
                .toArray(CompletableFuture[]::new));
    }
}
