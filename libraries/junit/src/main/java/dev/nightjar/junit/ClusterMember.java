/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import dev.nightjar.junit.internal.LazyBackend;
import java.net.URI;
import java.util.List;

/**
 * One server of a {@link NightjarCluster}. It keeps its endpoint and its data across restarts. Thread-safe.
 *
 * <p>Every method returns once it has taken effect, and does nothing if the member is already in the requested state.
 * No method waits for an election that it triggers; use {@link NightjarCluster#leader} for that.
 */
public final class ClusterMember {
    private final LazyBackend backend;
    private final int index;

    ClusterMember(LazyBackend backend, int index) {
        this.backend = backend;
        this.index = index;
    }

    /** Returns the position in {@link NightjarCluster#members} and {@link NightjarCluster#endpoints}. */
    public int index() {
        return index;
    }

    /** Returns the name in etcd's member list: {@code m0}, {@code m1} and so on. */
    public String name() {
        return "m" + index;
    }

    /** Returns the URL at which the other members reach this one, as configured at the start. */
    public URI peerUrl() {
        return URI.create(backend.get().peerUrls().get(index));
    }

    /** Returns the client URL. */
    public URI endpoint() {
        return URI.create(backend.get().endpoints().get(index));
    }

    /** Returns whether the member has started and has not stopped since. A paused member is running. */
    public boolean isRunning() {
        return backend.get().isRunning(index);
    }

    /** Stops the member gracefully: running requests finish, and a leader transfers its leadership. */
    public void stop() {
        backend.get().stop(index);
    }

    /** Simulates a power loss: connections break, and unsynced writes are lost. */
    public void kill() {
        backend.get().kill(index);
    }

    /**
     * Starts a member that is down, and waits until it is ready. If the member cannot reach a quorum, this returns
     * immediately, and the call that later restores the quorum waits for this member too.
     *
     * @throws dev.nightjar.StartException if the member cannot start
     */
    public void start() {
        backend.get().start(index);
    }

    /** Calls {@link #stop} and then {@link #start}. */
    public void restart() {
        stop();
        start();
    }

    /**
     * Freezes the member, as a long garbage collection does. Its connections stay open, but it responds to neither
     * clients nor other members until {@link #resume}.
     *
     * @throws IllegalStateException if the member is down
     */
    public void pause() {
        backend.get().pause(index);
    }

    /** Ends a {@link #pause}. If the member can reach a quorum, waits until it has caught up. */
    public void resume() {
        backend.get().resume(index);
    }

    /** Partitions the member from all others until {@link NightjarCluster#heal}. Clients can still connect to it. */
    public void isolate() {
        backend.get().partition(List.of(index));
    }

    /** Returns the {@link #name}. */
    @Override
    public String toString() {
        return name();
    }
}
