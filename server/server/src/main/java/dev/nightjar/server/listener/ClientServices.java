/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.gateway.Gateway;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.health.HealthGrpc;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.HistoryGrpc;
import dev.nightjar.proto.v1.KeysGrpc;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.proto.v3electionpb.ElectionGrpc;
import dev.nightjar.proto.v3lockpb.LockGrpc;
import dev.nightjar.replication.Node;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.replication.WritePath;
import dev.nightjar.replication.standby.StandbyRouter;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.metrics.RequestMetrics;
import dev.nightjar.services.Authenticator;
import dev.nightjar.services.CallInterceptor;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.RequestPipeline;
import dev.nightjar.services.RequestSizeLimit;
import dev.nightjar.services.StandbyInterceptor;
import dev.nightjar.services.admin.ClusterServer;
import dev.nightjar.services.admin.DiagnosisServer;
import dev.nightjar.services.admin.HealthService;
import dev.nightjar.services.admin.HistoryServer;
import dev.nightjar.services.admin.MaintenanceServer;
import dev.nightjar.services.admin.ReflectionService;
import dev.nightjar.services.admin.StandbyServer;
import dev.nightjar.services.admin.UsageServer;
import dev.nightjar.services.admin.WatcherListServer;
import dev.nightjar.services.audit.AuditLog;
import dev.nightjar.services.auth.AuthServer;
import dev.nightjar.services.auth.PasswordHasher;
import dev.nightjar.services.kv.KeysServer;
import dev.nightjar.services.kv.KvServer;
import dev.nightjar.services.lease.ElectionServer;
import dev.nightjar.services.lease.LeaseServer;
import dev.nightjar.services.lease.LockQueue;
import dev.nightjar.services.lease.LockServer;
import dev.nightjar.services.subscribe.SubscriptionServer;
import dev.nightjar.services.token.TokenProvider;
import dev.nightjar.services.watch.WatchServer;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.cluster.StandbyRegistry;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.inprocess.InProcessChannel;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.server.WireServer;
import io.grpc.MethodDescriptor;
import io.grpc.ServiceDescriptor;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Creates the gRPC services and the JSON gateway of a member, which all client listeners share. */
public final class ClientServices {

    private static final String KEEP_ALIVE = LeaseGrpc.getLeaseKeepAliveMethod().getFullMethodName();

    /** Methods whose calls last until the client ends them. */
    static final Set<String> LONG_LIVED_METHODS = Set.of(
            WatchGrpc.getWatchMethod().getFullMethodName(),
            SubscriptionGrpc.getSubscribeMethod().getFullMethodName(),
            KEEP_ALIVE,
            ElectionGrpc.getObserveMethod().getFullMethodName(),
            HealthGrpc.getWatchMethod().getFullMethodName(),
            ReflectionService.METHODS.getFirst(),
            ReflectionService.METHODS.getLast());

    private final ServerConfig config;
    private final InFlightCalls calls;
    private final Map<String, RawHandler> handlers;

    /** Health and reflection, which are served on the client ports only, and are neither decorated nor audited. */
    private final Map<String, RawHandler> standardHandlers;

    private final HealthService health;
    private final @Nullable HttpHandler gateway;

    /**
     * @param rootToken see {@link Authenticator}
     * @param timer runs the periodic leader and health checks until it shuts down
     * @param decorator wraps the handler of each method, given the method's full name
     */
    public ClientServices(
            ServerConfig config,
            Node node,
            TokenProvider tokens,
            @Nullable String rootToken,
            Metrics metrics,
            InFlightCalls calls,
            ScheduledExecutorService timer,
            BiFunction<String, RawHandler, RawHandler> decorator,
            @Nullable AuditLog auditLog,
            StandbyRouter standby) {
        this.config = config;
        this.calls = calls;
        RaftStatus raft = node.raft;
        WritePath writes = node.replication.writes;
        long memberId = raft.identity().memberId().value();
        ServerConfig.Requests requests = config.requests();
        ReadPath reads = node.replication.reads;
        WatchShards shards = node.state.watchShards;
        Registries registries = node.state.registries;
        Supplier<AuthView> authView = registries.auth()::view;
        HeaderWriter headers = new HeaderWriter(raft.identity().clusterId(), memberId, raft::term);
        RequestObserver observer = new RequestMetrics(
                metrics, node.state.counts, config.monitoring().slowApplyThreshold());
        boolean certAuth = config.client().tls().verification().certAuth();
        Authenticator authenticator = new Authenticator(registries, raft, reads.barrier(), tokens, certAuth, rootToken);
        var passwords = new PasswordHasher(config.client().auth().bcryptCost(), SecureRandom::new);
        RequestSizeLimit sizeLimit = new RequestSizeLimit(memberId, requests.maxRequestBytes());
        Duration electionTimeout = config.raft().electionTimeout();
        long quotaBytes = node.settings.reportedQuotaBytes();
        Duration maxDelay = config.maxThrottleDelay();
        LeaseServer leases = new LeaseServer(
                reads, raft, registries, node.replication.leaseRouter, headers, observer, electionTimeout);
        LockQueue locks = new LockQueue(reads, writes, shards, authView, leases);
        RequestPipeline pipeline = new RequestPipeline(
                writes,
                node.replication.quota,
                node.replication.stateLimit,
                reads.barrier(),
                authenticator,
                sizeLimit,
                observer);
        Predicate<String> hasLeader = method -> hasLeader(method, raft, registries.standby());
        CallInterceptor interceptor =
                new CallInterceptor(raft::isOrdinaryLearner, raft::isCorrupt, hasLeader, metrics::recordClientRequest);

        Duration slowThreshold = config.monitoring().slowRequestThreshold();
        handlers = new MethodRegistry(interceptor, authenticator, pipeline, node.state.retentionLimiter, slowThreshold)
                .auditTo(auditLog)
                .add(new KvServer(reads, writes, raft, headers, observer, sizeLimit, requests.maxTxnOps()))
                .add(new WatchServer(shards, headers, observer))
                .add(new SubscriptionServer(
                        reads, shards, registries, observer, requests.maxRequestBytes(), MinReadRate.DEFAULT))
                .add(leases)
                .add(new LockServer(node.state.store, headers, locks))
                .add(new ElectionServer(reads, shards, headers, locks))
                .add(new AuthServer(reads, authView, headers, tokens, passwords, node.threads.passwords))
                .add(new MaintenanceServer(
                        node.maintenance.defragmenter,
                        node.replication.consensus,
                        quotaBytes,
                        node.threads.hashes,
                        node.maintenance::isClosing,
                        node.maintenance.observer,
                        reads,
                        raft,
                        registries,
                        headers,
                        maxDelay))
                .add(new ClusterServer(
                        node.membership.cluster,
                        registries.members(),
                        raft,
                        headers,
                        config.cluster(),
                        InstantSource.system(),
                        observer))
                .add(new WatcherListServer(memberId, node.state.watchShards::stats, node.threads.scrapes))
                .add(new UsageServer(memberId, node.state.store, node.pool, quotaBytes, reads.executor(), maxDelay))
                .add(new DiagnosisServer(memberId, node.replication.diagnosis))
                .add(new HistoryServer(reads, maxDelay))
                .add(new KeysServer(reads, raft))
                .add(new StandbyServer(standby))
                .handlers();
        handlers.replaceAll(new StandbyInterceptor(registries.standby())::intercept);
        handlers.replaceAll(decorator);
        health = new HealthService(raft::isOrdinaryLearner, () -> raft.storageFault() == null);
        standardHandlers = newStandardHandlers(
                new MethodRegistry(interceptor, authenticator, pipeline, node.state.retentionLimiter, slowThreshold));
        gateway = config.http().gateway()
                ? new Gateway(
                        handlers,
                        calls,
                        requests.maxMessageBytes(),
                        requests.maxTxnOps(),
                        node.threads.json,
                        authenticator::isEnabled)
                : null;

        long periodMillis = electionTimeout.toMillis();
        var _ = timer.scheduleWithFixedDelay(
                interceptor::monitorLeader, periodMillis, periodMillis, TimeUnit.MILLISECONDS);
        var _ = timer.scheduleWithFixedDelay(health::refresh, periodMillis, periodMillis, TimeUnit.MILLISECONDS);
    }

    /**
     * Clients require a leader so that their streams do not go stale. Streams also go stale on a standby that has lost
     * its source, so that counts as having no leader.
     */
    private static boolean hasLeader(String method, RaftStatus raft, StandbyRegistry standby) {
        if (method.equals(KEEP_ALIVE)) {
            return raft.canRenewLeases();
        }
        return raft.hasLeader() && !(standby.isSourceLost() && LONG_LIVED_METHODS.contains(method));
    }

    private Map<String, RawHandler> newStandardHandlers(MethodRegistry registry) {
        registry.add(health);
        if (config.client().grpc().reflection()) {
            registry.add(new ReflectionService(descriptors()));
        }
        return registry.handlers();
    }

    /** Returns the methods of all services except reflection. */
    public static List<MethodDescriptor<?, ?>> methods() {
        List<MethodDescriptor<?, ?>> methods = new ArrayList<>();
        descriptors().forEach(service -> methods.addAll(service.getMethods()));
        return methods;
    }

    private static List<ServiceDescriptor> descriptors() {
        return List.of(
                KVGrpc.getServiceDescriptor(),
                WatchGrpc.getServiceDescriptor(),
                LeaseGrpc.getServiceDescriptor(),
                ClusterGrpc.getServiceDescriptor(),
                MaintenanceGrpc.getServiceDescriptor(),
                AuthGrpc.getServiceDescriptor(),
                ElectionGrpc.getServiceDescriptor(),
                LockGrpc.getServiceDescriptor(),
                AdminGrpc.getServiceDescriptor(),
                SubscriptionGrpc.getServiceDescriptor(),
                HistoryGrpc.getServiceDescriptor(),
                KeysGrpc.getServiceDescriptor(),
                HealthGrpc.getServiceDescriptor());
    }

    /** Returns the JSON gateway, or null if it is disabled. */
    public @Nullable HttpHandler gateway() {
        return gateway;
    }

    InFlightCalls calls() {
        return calls;
    }

    void onListening() {
        health.onListening();
    }

    void register(WireServer.Builder builder) {
        builder.observer(calls);
        handlers.forEach(builder::addMethod);
        standardHandlers.forEach(builder::addMethod);
    }

    InProcessChannel newInProcessChannel(EventLoops loops, ResourcePool pool) {
        return new InProcessChannel(
                handlers,
                loops,
                calls,
                pool,
                config.requests().maxMessageBytes(),
                config.budget().inProcessResponseBytes());
    }
}
