/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.base.Throttle;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.peer.PeerNetwork;
import dev.nightjar.replication.maintenance.CompactionSettings;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.state.apply.Applier.ApplyObserver;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.watch.WatchObserver;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Default collaborators for tests that start a {@link Node} or one of its components. */
public final class TestNodes {
    public static final NodeObservers NO_OBSERVERS = new NodeObservers(
            LogObserver.NONE,
            WatchObserver.NONE,
            MaintenanceObserver.NONE,
            ApplyObserver.NONE,
            LoginListener.NONE,
            AutomaticActionObserver.NONE);

    public static final CompactionSettings DEFAULT_COMPACTION =
            new CompactionSettings(CompactionSettings.Mode.PERIODIC, 0, 0, Duration.ZERO, Throttle.DEFAULT_MAX_DELAY);

    private TestNodes() {}

    /** Returns a network on which every request fails, for a member without peers. */
    public static PeerNetwork noNetwork() {
        return new PeerNetwork() {
            @Override
            public CompletableFuture<ByteBuffer> send(
                    MemberId target, PeerChannel channel, ByteBuffer request, Duration timeout) {
                return CompletableFuture.failedFuture(new PeerException(
                        PeerException.Reason.UNREACHABLE, "no network: cannot reach " + target, null));
            }

            @Override
            public void serve(PeerChannel channel, PeerHandler handler) {}

            @Override
            public long connectedSinceNanos(MemberId member) {
                return 0;
            }

            @Override
            public void close() {}
        };
    }
}
