/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.standby;

import dev.nightjar.bootstrap.datadir.DiskReserve;
import dev.nightjar.bootstrap.memory.MemoryPools;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.formats.snapshot.StateSize;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.WritePath;
import dev.nightjar.standby.HostCluster;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The member as a standby sees it. Thread-safe. */
public record StandbyHost(
        StoreReader store,
        Registries registries,
        RaftStatus raft,
        WritePath writes,
        long quotaBytes,
        ResourceBudget budget,
        DiskReserve disk,
        Path directory,
        String etcdVersion,
        LongSupplier clock)
        implements HostCluster {

    /**
     * Besides the downloaded file, a snapshot needs disk space three times: in the Raft log, as a staged file, and in
     * the store.
     */
    private static final int SNAPSHOT_COPIES = 3;

    @Override
    public long clusterId() {
        return raft.identity().clusterId();
    }

    @Override
    public long leaderTerm() {
        return raft.leaderTerm() == registries.lessor().leaderTerm() ? raft.leaderTerm() : 0;
    }

    @Override
    public CompletableFuture<Result> propose(long term, CommandType type, byte[] body) {
        CompletableFuture<Result> result = new CompletableFuture<>();
        writes.submitAsLeader(term, type, body, result::complete);
        return result;
    }

    @Override
    public @Nullable String checkCapacity() {
        if (!registries.alarms().all().isEmpty()) {
            return "the standby has an active alarm";
        }
        if (store.sizeInUseBytes() >= quotaBytes) {
            return "the standby has reached --quota-backend-bytes";
        }
        return disk.isInUse()
                ? "the standby's disk is full"
                : raft.stateLimit().errors().isEmpty() ? null : "the standby has reached its memory limit";
    }

    @Override
    public @Nullable String checkCapacity(long bytes, StateSize state) {
        if (bytes >= quotaBytes) {
            return "it has " + bytes + " bytes, more than --quota-backend-bytes";
        }
        if (disk.sampledUsableBytes() / SNAPSHOT_COPIES < bytes) {
            return "loading it needs " + Math.ceilDiv((SNAPSHOT_COPIES + 1) * bytes, 1 << 20)
                    + " MiB of free disk space";
        }
        return new MemoryPools(budget).checkImport(state);
    }

    @Override
    public long millis() {
        return clock.getAsLong();
    }
}
