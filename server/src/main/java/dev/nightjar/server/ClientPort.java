/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.api.etcdserverpb.AuthGrpc;
import dev.nightjar.api.etcdserverpb.ClusterGrpc;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.LeaseGrpc;
import dev.nightjar.api.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.health.HealthGrpc;
import dev.nightjar.api.v3electionpb.ElectionGrpc;
import dev.nightjar.api.v3lockpb.LockGrpc;
import dev.nightjar.common.Throttle;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.gateway.Gateway;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.rpc.AuthService;
import dev.nightjar.server.rpc.Authority;
import dev.nightjar.server.rpc.CallInterceptor;
import dev.nightjar.server.rpc.ClusterService;
import dev.nightjar.server.rpc.ElectionService;
import dev.nightjar.server.rpc.HeaderWriter;
import dev.nightjar.server.rpc.HealthService;
import dev.nightjar.server.rpc.KvService;
import dev.nightjar.server.rpc.LeaseService;
import dev.nightjar.server.rpc.LockService;
import dev.nightjar.server.rpc.MaintenanceService;
import dev.nightjar.server.rpc.ReflectionService;
import dev.nightjar.server.rpc.RequestObserver;
import dev.nightjar.server.rpc.Services;
import dev.nightjar.server.rpc.SizeLimit;
import dev.nightjar.server.rpc.WatchServer;
import dev.nightjar.server.security.token.Passwords;
import dev.nightjar.server.security.token.Tokens;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.RequestBudget;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.inprocess.InProcessChannel;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.ListenException;
import io.grpc.MethodDescriptor;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServiceDescriptor;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The port for clients: what is served there and within which limits. Used by the thread that starts the server. */
final class ClientPort {
    /** File descriptors that are kept back for the server's own files. */
    private static final int OWN_DESCRIPTORS = 150;

    /** A request in JSON may have twice the size of its message, and is then converted to that message. */
    private static final int REQUEST_COPIES = 3;

    private static final String KEEP_ALIVE = LeaseGrpc.getLeaseKeepAliveMethod().getFullMethodName();

    private ClientPort() {}

    /**
     * What clients come to.
     *
     * @param grpc for gRPC, and for HTTP unless that is apart
     * @param http for HTTP alone; listens nowhere unless that was asked for
     * @param inProcess for callers in this JVM
     */
    record Opened(WireServer grpc, WireServer http, InProcessChannel inProcess) {}

    static Opened open(ServerConfig config, Node node, EventLoops loops, HeaderWriter headers, Outside outside)
            throws StartFailure {
        WireServer.Builder builder = WireServer.builder(loops)
                .limits(limits(config))
                .budget(outside.budget())
                .observer(outside.wire())
                .reusePort(config.reusePort());
        ServerConfig.Requests requests = config.requests();
        RequestObserver observer = outside.requests();
        Tokens tokens = outside.tokens();
        Authority authority =
                new Authority(node, tokens, config.client().tls().clients().certAuth());
        Passwords passwords = new Passwords(config.client().auth().bcryptCost(), SecureRandom::new, node.passwords());
        SizeLimit maxSize = new SizeLimit(node.identity().memberId().value(), requests.maxRequestBytes());
        KvService.Limits requestLimits = new KvService.Limits(maxSize, requests.maxTxnOps());
        LeaseService leases = new LeaseService(
                node, headers, authority, observer, config.raft().electionTimeout());
        Predicate<String> hasLeader = method -> method.equals(KEEP_ALIVE) ? node.canRenewLeases() : node.leaderKnown();
        CallInterceptor interceptor = new CallInterceptor(node::isLearner, hasLeader, outside.calls());
        long lookMillis = config.raft().electionTimeout().toMillis();
        var _ = loops.all()
                .getFirst()
                .scheduleWithFixedDelay(interceptor::monitorLeader, lookMillis, lookMillis, TimeUnit.MILLISECONDS);
        Map<String, RawHandler> handlers = new Services(
                        interceptor, authority, config.monitoring().slowRequestThreshold())
                .add(new KvService(node, headers, authority, observer, requestLimits))
                .add(new WatchServer(node, headers, observer))
                .add(leases)
                .add(new LockService(node, headers, leases, authority, maxSize))
                .add(new ElectionService(node, headers, leases, authority, maxSize))
                .add(new AuthService(node, headers, observer, tokens, passwords, maxSize))
                .add(new MaintenanceService(node, headers, Throttle.DEFAULT_MAX_DELAY))
                .add(new ClusterService(node, headers, config.cluster().changes(), InstantSource.system(), observer))
                .handlers();
        handlers.replaceAll(outside.tracing());
        handlers.forEach(builder::raw);
        Gateway json = config.http().gateway()
                ? new Gateway(
                        handlers, outside.wire(), requests.maxMessageBytes(), node.conversions(), authority::isEnabled)
                : null;
        HttpHandler pages = outside.http().apply(json);
        List<ServerUrl> httpUrls = config.http().listenUrls();
        builder.http(httpUrls.isEmpty() ? pages : HttpPort.ELSEWHERE);
        HealthService health = new HealthService(node::isLearner, () -> node.storageFault() == null);
        var _ = loops.all()
                .getFirst()
                .scheduleWithFixedDelay(health::refresh, lookMillis, lookMillis, TimeUnit.MILLISECONDS);
        builder.service(health.definition());
        if (config.client().grpc().reflection()) {
            ReflectionService.METHODS.forEach(method -> builder.rare(method, ClientPort::reflection));
        }
        List<ServerUrl> urls = config.client().listenUrls();
        ListenAddresses.places(urls).forEach(builder::listen);
        if (ServerUrl.firstSecure(urls) != null) {
            builder.tls(PortTls.forClients(config));
        }
        WireServer http = HttpPort.open(config, loops, httpUrls, pages, outside.budget());
        try {
            var inProcess =
                    new InProcessChannel(handlers, loops, outside.wire(), outside.budget(), requests.maxMessageBytes());
            return new Opened(builder.start(), http, inProcess);
        } catch (ListenException e) {
            http.stopListening();
            throw new StartFailure(String.valueOf(e.getMessage()), e);
        }
    }

    private static ServerMethodDefinition<?, ?> reflection() {
        List<ServiceDescriptor> services = List.of(
                KVGrpc.getServiceDescriptor(),
                WatchGrpc.getServiceDescriptor(),
                LeaseGrpc.getServiceDescriptor(),
                ClusterGrpc.getServiceDescriptor(),
                MaintenanceGrpc.getServiceDescriptor(),
                AuthGrpc.getServiceDescriptor(),
                ElectionGrpc.getServiceDescriptor(),
                LockGrpc.getServiceDescriptor(),
                HealthGrpc.getServiceDescriptor());
        return ReflectionService.of(services).getMethods().iterator().next();
    }

    /**
     * What the port reports to and what it serves besides gRPC.
     *
     * @param wire counts connections, calls and messages
     * @param calls counts calls by kind and client version
     * @param requests is told how long requests took
     * @param http makes what serves everything but gRPC, given who serves the paths of the JSON gateway, if anybody
     *     does
     * @param tokens of users
     * @param tracing wraps the handlers of methods, which it is given with their names
     * @param budget limits the memory of connections, calls and requests
     */
    record Outside(
            WireObserver wire,
            CallInterceptor.Counter calls,
            RequestObserver requests,
            Function<@Nullable HttpHandler, HttpHandler> http,
            Tokens tokens,
            BiFunction<String, RawHandler, RawHandler> tracing,
            RequestBudget budget) {}

    /** Methods whose calls last until the client ends them. */
    static final Set<String> ENDLESS = Set.of(
            WatchGrpc.getWatchMethod().getFullMethodName(),
            KEEP_ALIVE,
            ElectionGrpc.getObserveMethod().getFullMethodName(),
            HealthGrpc.getWatchMethod().getFullMethodName(),
            ReflectionService.METHODS.getFirst(),
            ReflectionService.METHODS.getLast());

    /** The methods that are served, for their metrics. */
    static List<MethodDescriptor<?, ?>> methods() {
        return List.of(
                KVGrpc.getRangeMethod(),
                KVGrpc.getRangeStreamMethod(),
                KVGrpc.getPutMethod(),
                KVGrpc.getDeleteRangeMethod(),
                KVGrpc.getTxnMethod(),
                KVGrpc.getCompactMethod(),
                WatchGrpc.getWatchMethod(),
                LeaseGrpc.getLeaseGrantMethod(),
                LeaseGrpc.getLeaseRevokeMethod(),
                LeaseGrpc.getLeaseKeepAliveMethod(),
                LeaseGrpc.getLeaseTimeToLiveMethod(),
                LeaseGrpc.getLeaseLeasesMethod(),
                LockGrpc.getLockMethod(),
                LockGrpc.getUnlockMethod(),
                ElectionGrpc.getCampaignMethod(),
                ElectionGrpc.getProclaimMethod(),
                ElectionGrpc.getLeaderMethod(),
                ElectionGrpc.getObserveMethod(),
                ElectionGrpc.getResignMethod(),
                AuthGrpc.getAuthEnableMethod(),
                AuthGrpc.getAuthDisableMethod(),
                AuthGrpc.getAuthStatusMethod(),
                AuthGrpc.getAuthenticateMethod(),
                AuthGrpc.getUserAddMethod(),
                AuthGrpc.getUserGetMethod(),
                AuthGrpc.getUserListMethod(),
                AuthGrpc.getUserDeleteMethod(),
                AuthGrpc.getUserChangePasswordMethod(),
                AuthGrpc.getUserGrantRoleMethod(),
                AuthGrpc.getUserRevokeRoleMethod(),
                AuthGrpc.getRoleAddMethod(),
                AuthGrpc.getRoleGetMethod(),
                AuthGrpc.getRoleListMethod(),
                AuthGrpc.getRoleDeleteMethod(),
                AuthGrpc.getRoleGrantPermissionMethod(),
                AuthGrpc.getRoleRevokePermissionMethod(),
                MaintenanceGrpc.getStatusMethod(),
                MaintenanceGrpc.getAlarmMethod(),
                MaintenanceGrpc.getHashMethod(),
                MaintenanceGrpc.getHashKVMethod(),
                MaintenanceGrpc.getDefragmentMethod(),
                MaintenanceGrpc.getMoveLeaderMethod(),
                MaintenanceGrpc.getDowngradeMethod(),
                MaintenanceGrpc.getSnapshotMethod(),
                ClusterGrpc.getMemberListMethod(),
                ClusterGrpc.getMemberAddMethod(),
                ClusterGrpc.getMemberRemoveMethod(),
                ClusterGrpc.getMemberUpdateMethod(),
                ClusterGrpc.getMemberPromoteMethod(),
                HealthGrpc.getCheckMethod(),
                HealthGrpc.getWatchMethod());
    }

    /** Returns the budget that all ports for clients and monitoring share, and publishes its metrics. */
    static RequestBudget budget(ServerConfig config, Metrics metrics) {
        RequestBudget budget =
                RequestBudget.ofHeap((long) REQUEST_COPIES * config.requests().maxMessageBytes());
        metrics.requestBudgetUsed.follow(budget::usedBytes);
        metrics.requestBudgetLimit.follow(budget::limitBytes);
        metrics.requestBudgetRejections.follow(budget::rejections);
        return budget;
    }

    static WireLimits limits(ServerConfig config) {
        WireLimits defaults = WireLimits.defaults();
        ServerConfig.Grpc grpc = config.client().grpc();
        return new WireLimits(
                config.requests().maxMessageBytes(),
                defaults.maxHeaderListBytes(),
                grpc.maxConcurrentStreams(),
                Math.max(1, DescriptorLimit.get() - OWN_DESCRIPTORS),
                grpc.keepaliveMinTime(),
                grpc.keepaliveInterval(),
                grpc.keepaliveTimeout(),
                defaults.streamQueueBytes(),
                grpc.maxUnreadBytes());
    }
}
