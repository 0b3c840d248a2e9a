/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import dev.nightjar.api.etcdserverpb.AlarmMember;
import dev.nightjar.api.etcdserverpb.AlarmType;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.Watchdog.StorageFault;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A node as the health pages see it. Any thread. */
public final class NodeHealth implements HealthSource {
    /** A key that nobody can write: reading it touches everything that a read needs. */
    private static final byte[] EMPTY_KEY = {0};

    /** A waiting check keeps its HTTP request in memory, even after the client has gone. */
    private static final int MAX_WAITING_READS = 128;

    private final Node node;
    private final Semaphore waitingReads = new Semaphore(MAX_WAITING_READS);

    /** Reported while too many checks wait, so that a flood cannot make a healthy member look unready. */
    private volatile @Nullable ApiError lastReadError;

    public NodeHealth(Node node) {
        this.node = node;
    }

    @Override
    public Set<String> alarms() {
        if (node.store().corruption().isDone()) {
            return Set.of(AlarmType.CORRUPT.name()); // of this member only, which is about to stop
        }
        return node.alarms().all().stream()
                .map(AlarmMember::getAlarm)
                .map(Enum::name)
                .collect(Collectors.toSet());
    }

    @Override
    public @Nullable StorageFault storageFault() {
        return node.storageFault();
    }

    @Override
    public boolean leaderKnown() {
        return node.leaderKnown();
    }

    @Override
    public boolean learner() {
        return node.isLearner();
    }

    @Override
    public CompletableFuture<@Nullable String> serializableRead() {
        node.store().range(RangeQuery.of(EMPTY_KEY));
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<@Nullable String> linearizableRead() {
        StorageFault fault = node.storageFault();
        if (fault != null) {
            return CompletableFuture.completedFuture(fault.reason()); // the read could wait until it times out
        }
        if (!waitingReads.tryAcquire()) {
            return CompletableFuture.completedFuture(text(node.leaderKnown() ? lastReadError : ApiError.NO_LEADER));
        }
        CompletableFuture<@Nullable String> done = new CompletableFuture<>();
        node.afterReadBarrier(Runnable::run, error -> {
            lastReadError = error;
            waitingReads.release();
            done.complete(text(error));
        });
        return done;
    }

    private static @Nullable String text(@Nullable ApiError error) {
        return error == null ? null : error.text();
    }
}
