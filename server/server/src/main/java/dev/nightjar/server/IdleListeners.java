/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.IdlePorts;
import dev.nightjar.bootstrap.memory.MemoryPools;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.peer.PeerConnections;
import dev.nightjar.replication.HealthSource;
import dev.nightjar.replication.Watchdog.StorageFault;
import dev.nightjar.server.http.AccessController;
import dev.nightjar.server.http.CleanPathHandler;
import dev.nightjar.server.http.MonitoringHandler;
import dev.nightjar.server.listener.ClientListener;
import dev.nightjar.server.listener.PeerListener;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.ListenException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Serves the peer port and {@code --listen-metrics-urls} for a member that has no cluster. */
record IdleListeners(ServerConfig config, Metrics metrics) implements IdlePorts {
    @Override
    public Runnable openPeerPort(EventLoops loops, HttpHandler handler, Consumer<List<ServerUrl>> onCaller)
            throws ConfigException, ListenException {
        return PeerListener.open(
                config, loops, handler, port -> PeerConnections.registerCallerLog(port, onCaller), newPool())::close;
    }

    @Override
    public Runnable openMonitoring(Supplier<String> reason) throws ConfigException, ListenException {
        EventLoops loops = EventLoops.create(1);
        // Scrapes can run on the event loop, which has nothing urgent to do.
        HttpHandler handler =
                new CleanPathHandler(new MonitoringHandler(new IdleHealth(reason), metrics, Runnable::run));
        try {
            WireServer server = ClientListener.openMetrics(
                    config, loops, newPool(), AccessController.sameOriginOnly(config, handler));
            return () -> Supervisor.runAll(server::stopListening, loops::close);
        } catch (ConfigException | ListenException | RuntimeException e) {
            loops.close();
            throw e;
        }
    }

    private ResourcePool newPool() {
        return new MemoryPools(config.budget()).newPeerPool();
    }

    /** Live, because a restart would not help the member, but not ready. */
    private record IdleHealth(Supplier<String> reason) implements HealthSource {
        @Override
        public Set<String> alarms() {
            return Set.of();
        }

        @Override
        public @Nullable StorageFault storageFault() {
            return null;
        }

        @Override
        public boolean isIndexFull() {
            return false;
        }

        @Override
        public boolean hasLeader() {
            return false;
        }

        @Override
        public boolean isLearner() {
            return false;
        }

        @Override
        public CompletableFuture<@Nullable String> serializableRead() {
            return CompletableFuture.completedFuture(null);
        }

        @Override
        public CompletableFuture<@Nullable String> linearizableRead() {
            return CompletableFuture.completedFuture(reason.get());
        }
    }
}
