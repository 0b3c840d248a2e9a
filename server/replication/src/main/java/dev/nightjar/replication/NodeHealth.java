/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.replication.Watchdog.StorageFault;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Registries;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The {@link HealthSource} of a running node. Thread-safe. */
public final class NodeHealth implements HealthSource {
    /** An arbitrary key; it is only counted, because an event loop must not wait for its value. */
    private static final byte[] PROBE_KEY = {0};

    /** Bounds memory: a waiting check retains its HTTP request even after the client has disconnected. */
    private static final int MAX_WAITING_READS = 128;

    private final RaftStatus raft;
    private final ReadPath reads;
    private final Registries registries;
    private final CommitMonitor commits;
    private final Semaphore waitingReads = new Semaphore(MAX_WAITING_READS);

    /** Reported while the limit is reached, so that a flood of checks cannot make a healthy member look unready. */
    private volatile @Nullable String lastReadError;

    /** Why the client ports are closed, or null while they are open. The metrics ports are open for longer. */
    private volatile CompletableFuture<@Nullable String> clientPortError =
            CompletableFuture.completedFuture("the member does not serve clients yet");

    public NodeHealth(RaftStatus raft, ReadPath reads, Registries registries, CommitMonitor commits) {
        this.raft = raft;
        this.reads = reads;
        this.registries = registries;
        this.commits = commits;
    }

    /** Makes checks wait for {@link #onClientPortsOpen}, because they can arrive on a client port before that call. */
    public void onClientPortsOpening() {
        clientPortError = new CompletableFuture<>();
    }

    /** Lets checks pass. Must follow {@link #onClientPortsOpening}. */
    public void onClientPortsOpen() {
        clientPortError.complete(null);
    }

    /** Fails all later checks that require a quorum. */
    public void onClientPortsClosing() {
        clientPortError = CompletableFuture.completedFuture(ApiError.STOPPED.text());
    }

    @Override
    public Set<String> alarms() {
        if (reads.store().corruption().isDone()) {
            return Set.of(AlarmType.CORRUPT.name()); // local corruption; the member is about to stop
        }
        return registries.alarms().all().stream()
                .map(AlarmMember::getAlarm)
                .map(Enum::name)
                .collect(Collectors.toSet());
    }

    @Override
    public @Nullable StorageFault storageFault() {
        return raft.storageFault();
    }

    @Override
    public boolean isIndexFull() {
        return raft.stateLimit().isIndexFull();
    }

    @Override
    public boolean hasLeader() {
        return raft.hasLeader();
    }

    @Override
    public boolean isLearner() {
        return raft.isOrdinaryLearner();
    }

    @Override
    public CompletableFuture<@Nullable String> serializableRead() {
        reads.store().range(RangeQuery.of(PROBE_KEY).withCountOnly());
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<@Nullable String> linearizableRead() {
        return checkQuorum().thenCompose(this::orClientPortError);
    }

    private CompletableFuture<@Nullable String> orClientPortError(@Nullable String error) {
        if (error != null) {
            return CompletableFuture.completedFuture(error);
        }
        return clientPortError;
    }

    private CompletableFuture<@Nullable String> checkQuorum() {
        StorageFault fault = raft.storageFault();
        if (fault != null) {
            return CompletableFuture.completedFuture(fault.reason()); // a read could block until its timeout
        }
        if (registries.standby().isBootstrapping()) {
            return CompletableFuture.completedFuture(ApiError.STANDBY_BOOTSTRAPPING.text());
        }
        if (!waitingReads.tryAcquire()) {
            return CompletableFuture.completedFuture(raft.hasLeader() ? lastReadError : ApiError.NO_LEADER.text());
        }
        CompletableFuture<@Nullable String> barrier = new CompletableFuture<>();
        reads.barrier().await(Runnable::run, error -> barrier.complete(errorText(error)));
        return barrier.thenCombine(commits.check(), (readError, commitError) -> {
            String error = readError == null ? commitError : readError;
            lastReadError = error;
            waitingReads.release();
            return error;
        });
    }

    private static @Nullable String errorText(@Nullable ApiError error) {
        return error == null ? null : error.text();
    }
}
