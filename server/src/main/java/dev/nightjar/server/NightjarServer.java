/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.server.bootstrap.Bootstrap;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.FeatureGates;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.http.AccessRules;
import dev.nightjar.server.http.DebugPages;
import dev.nightjar.server.http.HashPage;
import dev.nightjar.server.http.HttpFrontend;
import dev.nightjar.server.http.MonitoringPages;
import dev.nightjar.server.http.PeerFrontend;
import dev.nightjar.server.metrics.GrpcMetrics;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.Node.NodeObservers;
import dev.nightjar.server.node.NodeSettings;
import dev.nightjar.server.node.datadir.MemberDisk;
import dev.nightjar.server.node.datadir.MemberLostException;
import dev.nightjar.server.node.datadir.MemberRemovedException;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import dev.nightjar.server.peer.PeerConnections;
import dev.nightjar.server.peer.PeerNetwork;
import dev.nightjar.server.rpc.HeaderWriter;
import dev.nightjar.server.security.token.Tokens;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.RequestBudget;
import dev.nightjar.wire.inprocess.InProcessChannel;
import dev.nightjar.wire.server.WireServer;
import io.netty.channel.EventLoop;
import java.net.SocketAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A server: starts with {@link #start}, serves until {@link #close}. Any thread, but not one of the server's own.
 *
 * <pre>{@code
 * ServerConfig config = ServerConfig.of(Map.of(
 *         "data-dir", directory.toString(),
 *         "listen-client-urls", "http://127.0.0.1:0",
 *         "advertise-client-urls", "http://127.0.0.1:0",
 *         "listen-peer-urls", "http://127.0.0.1:0"));
 * try (NightjarServer server = NightjarServer.start(config)) {
 *     SocketAddress address = server.clientAddresses().getFirst();
 *     ...
 * }
 * }</pre>
 */
public final class NightjarServer implements AutoCloseable {
    /** How often tokens that have run out are forgotten, and changed keys read. */
    private static final Duration TOKEN_CARE = Duration.ofSeconds(1);

    private final ServerConfig config;
    private final EventLoops loops;
    private final Node node;
    private final Ports ports;

    /** Whether the server is closed or being closed. */
    private final AtomicBoolean closing = new AtomicBoolean();

    private final CompletableFuture<Void> closed = new CompletableFuture<>();

    private NightjarServer(ServerConfig config, EventLoops loops, Node node, Ports ports) {
        this.config = config;
        this.loops = loops;
        this.node = node;
        this.ports = ports;
    }

    /**
     * Where the server listens.
     *
     * @param metrics for monitoring alone
     * @param calls those of the clients
     * @param traces of these
     */
    private record Ports(
            ClientPort.Opened clients, WireServer metrics, CallsUnderWay calls, Traces traces, PeerPort peers) {}

    /**
     * Loads what every server needs and what takes a while, on a thread of its own: for a program that has something
     * else to do before it starts one. It need not.
     */
    public static void prepare() {
        Lifecycle.preload();
    }

    /**
     * Starts a server and waits until it serves.
     *
     * @throws StartFailure if it cannot; nothing runs then
     */
    public static NightjarServer start(ServerConfig config) throws StartFailure {
        return Lifecycle.start(() -> open(config, new Metrics(), Surroundings.REAL), Long.MAX_VALUE);
    }

    /**
     * Starts a server that shows its figures in {@code metrics}, and waits until it serves.
     *
     * @throws StartFailure if it cannot; nothing runs then
     */
    public static NightjarServer start(ServerConfig config, Metrics metrics) throws StartFailure {
        return start(config, metrics, Surroundings.REAL);
    }

    /**
     * Starts a server in surroundings that somebody has made for it, and waits until it serves.
     *
     * @throws StartFailure if it cannot; nothing runs then
     */
    public static NightjarServer start(ServerConfig config, Metrics metrics, Surroundings surroundings)
            throws StartFailure {
        return Lifecycle.start(() -> open(config, metrics, surroundings), Long.MAX_VALUE);
    }

    /**
     * Starts a server and waits until it serves, but no longer than a timeout.
     *
     * @throws StartFailure if it cannot; nothing runs then
     */
    public static NightjarServer start(ServerConfig config, Duration timeout) throws StartFailure {
        return Lifecycle.start(
                () -> open(config, new Metrics(), Surroundings.REAL), TimeUnit.NANOSECONDS.convert(timeout));
    }

    private static NightjarServer open(ServerConfig config, Metrics metrics, Surroundings surroundings)
            throws StartFailure {
        HttpPort.check(config);
        ListenAddresses.requireFree(config);
        Tokens tokens = tokens(config);
        Bootstrap bootstrap = NewMember.prepare(config);
        if (speaksTls(config)) {
            PortTls.prepare();
        }
        EventLoops loops = surroundings.loops().get();
        Deque<Runnable> undo = new ArrayDeque<>(List.of(loops::close));
        try {
            SlowApplies slow = new SlowApplies(config.monitoring().slowApplyThreshold(), metrics.slowApplies::inc);
            MemberAddresses addresses =
                    new MemberAddresses(bootstrap.members(), config.peer().advertiseUrls());
            PeerConnections network =
                    PeerPort.connections(config, bootstrap.identity(), addresses, loops, metrics.network);
            undo.push(network::close);
            LogMetrics log = new LogMetrics(metrics);
            Node node = startNode(
                    MemberSettings.of(config, bootstrap),
                    loops.all(),
                    surroundings.network().apply(bootstrap.identity().memberId(), network),
                    surroundings.disk(),
                    observers(metrics, log, slow, tokens));
            undo.push(node::close);
            addresses.follow(node.members(), node::needs);
            allowPeersUnlessForced(config, bootstrap, addresses, node);
            node.every(TOKEN_CARE, tokens::maintain);
            startScrubber(config, node, metrics, log);
            MemberChecks checks = new MemberChecks(config, node);
            PeerPort peers = PeerPort.open(config, loops, peerPages(node, checks), network);
            undo.push(peers::close);
            checks.begin();
            showFigures(metrics, config, node);
            CallsUnderWay calls = new CallsUnderWay(
                    new GrpcMetrics(
                            metrics, ClientPort.methods(), config.monitoring().extensiveMetrics()),
                    ClientPort.ENDLESS);
            MonitoringPages monitoring = new MonitoringPages(new NodeHealth(node), metrics, node.scrapes());
            RequestBudget budget = ClientPort.budget(config, metrics);
            WireServer metricsPort = HttpPort.open(config, loops, config.http().metricsUrls(), monitoring, budget);
            undo.push(metricsPort::stopListening);
            awaitPublished(node, config.client().advertiseUrls());
            addresses.connectWith(node.handshake());
            HeaderWriter headers = new HeaderWriter(
                    node.identity().clusterId(), node.identity().memberId().value(), node::term);
            Traces traces = Traces.start(config.monitoring().tracing());
            undo.push(traces::close);
            ClientPort.Opened clients = ClientPort.open(
                    config,
                    node,
                    loops,
                    headers,
                    new ClientPort.Outside(
                            calls,
                            metrics::clientRequest,
                            new RequestMetrics(metrics, node.counts(), slow),
                            clientPages(config.http(), node, monitoring),
                            tokens,
                            (method, handler) ->
                                    traces.of(method, surroundings.interceptor().apply(method, handler)),
                            budget));
            StartDefragmentation.begin(node, config.storage().defragThresholdMegabytes());
            undo.clear();
            return new NightjarServer(config, loops, node, new Ports(clients, metricsPort, calls, traces, peers))
                    .advertiseBoundPorts();
        } finally {
            rollBack(undo);
        }
    }

    /** Port 0 is resolved only when the client port opens, which is after the member has published itself. */
    private NightjarServer advertiseBoundPorts() throws StartFailure {
        List<ServerUrl> configured = config.client().advertiseUrls();
        List<ServerUrl> resolved = ListenAddresses.advertised(configured, clientUrls());
        Deque<Runnable> undo = new ArrayDeque<>(List.of(this::abort));
        try {
            if (!resolved.equals(configured)) {
                awaitPublished(node, resolved);
            }
            undo.clear();
            return this;
        } finally {
            rollBack(undo);
        }
    }

    private static void rollBack(Deque<Runnable> undo) {
        if (!undo.isEmpty()) {
            Lifecycle.stop(() -> undo.forEach(Runnable::run));
        }
    }

    /** A forced member needs no peers, and must not hear from the old ones before it has removed them. */
    private static void allowPeersUnlessForced(
            ServerConfig config, Bootstrap bootstrap, MemberAddresses addresses, Node node) {
        if (!config.cluster().forceNew() || !bootstrap.members().isEmpty()) {
            addresses.connectWith(node.handshake());
        }
    }

    private static boolean speaksTls(ServerConfig config) {
        return Stream.of(
                        config.client().listenUrls(),
                        config.peer().listenUrls(),
                        config.http().listenUrls(),
                        config.http().metricsUrls())
                .anyMatch(urls -> ServerUrl.firstSecure(urls) != null);
    }

    private static void startScrubber(ServerConfig config, Node node, Metrics metrics, LogMetrics log) {
        Scrubber scrubber = new Scrubber(node.store(), node.maintenanceThread(), metrics, InstantSource.system());
        scrubber.start(config.storage().scrubInterval());
        log.onSnapshotRejected(scrubber::requestPass); // the follower may have found a corrupt file
    }

    private static NodeObservers observers(Metrics metrics, LogMetrics log, SlowApplies slow, Tokens tokens) {
        return new NodeObservers(
                log,
                new WatchMetrics(metrics),
                new MaintenanceMetrics(metrics, InstantSource.system()),
                new ApplyMetrics(metrics, slow),
                tokens);
    }

    private static void showFigures(Metrics metrics, ServerConfig config, Node node) {
        NodeMetrics.show(metrics, node);
        FeatureGates.stages()
                .forEach((name, stage) ->
                        metrics.feature(name, stage, config.features().isOn(name)));
    }

    private static Tokens tokens(ServerConfig config) throws StartFailure {
        try {
            return Tokens.open(config.client().auth(), SecureRandom::new, System::nanoTime, InstantSource.system());
        } catch (ConfigException e) {
            throw new StartFailure(String.valueOf(e.getMessage()), e);
        }
    }

    private static Node startNode(
            NodeSettings settings, List<EventLoop> loops, PeerNetwork network, MemberDisk disk, NodeObservers observers)
            throws StartFailure {
        try {
            return Node.start(settings, loops, network, disk, observers);
        } catch (UnusableFilesException e) {
            throw new StartFailure(String.valueOf(e.getMessage()), e);
        }
    }

    private static HttpHandler peerPages(Node node, MemberChecks checks) {
        String clusterId = Long.toHexString(node.identity().clusterId());
        return new HashPage(
                clusterId,
                node.store()::publishedRevision,
                checks::hash,
                new PeerFrontend(
                        node.members()::all, clusterId, node.registries().version()::full));
    }

    /** What answers clients' HTTP, given who serves the JSON gateway. */
    private static Function<@Nullable HttpHandler, HttpHandler> clientPages(
            ServerConfig.Http config, Node node, MonitoringPages monitoring) {
        DebugPages debug = new DebugPages(
                () -> NodeVariables.of(node),
                config.debugEndpoints() ? new WatcherListing(node::surveyWatches, node.scrapes()) : null,
                node.scrapes());
        return gateway -> new AccessRules(
                config.corsOrigins(),
                config.hosts(),
                new HttpFrontend(new NodeHealth(node)::clusterVersion, monitoring, debug, gateway));
    }

    /** A member serves once it has told all others its name and addresses, which needs a leader and a quorum. */
    private static void awaitPublished(Node node, List<ServerUrl> clientUrls) throws StartFailure {
        try {
            CompletableFuture.anyOf(node.publishSelf(ServerUrl.texts(clientUrls)), node.stopped())
                    .get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartFailure("interrupted while waiting for a leader", e);
        } catch (ExecutionException e) {
            if (!node.stopped().isDone()) {
                throw new StartFailure("cannot join the cluster: " + e.getMessage(), e);
            }
        }
        // A stop also fails the publication, so only this tells the two outcomes apart.
        if (node.stopped().isDone()) {
            Throwable reason = node.stopped().join();
            String message = String.valueOf(reason.getMessage());
            boolean explained = reason instanceof MemberRemovedException || reason instanceof MemberLostException;
            throw new StartFailure(explained ? message : "the log failed: " + message);
        }
    }

    /** Where clients are served, with the real ports. */
    public List<SocketAddress> clientAddresses() {
        return ports.clients().grpc().addresses();
    }

    /** Returns a channel to all services, for callers in this JVM. Its calls fail once the server closes. */
    public InProcessChannel inProcess() {
        return ports.clients().inProcess();
    }

    /** Returns the oldest revision that this member can still read; 0 or less before the first compaction. */
    public long compactedRevision() {
        return node.store().compactedRevision();
    }

    /** This member's id in its text form. */
    public String memberId() {
        return node.identity().memberId().toString();
    }

    /** The term in which this member leads its cluster, as far as it knows; 0 if it does not. */
    public long leadingTerm() {
        ConsensusStatus status = node.status();
        return status.leading() ? status.term() : 0;
    }

    /** Where clients are served, as URLs, with the real ports. */
    public List<ServerUrl> clientUrls() {
        return ListenAddresses.bound(config.client().listenUrls(), clientAddresses());
    }

    /** Where members are served, as URLs, with the real ports. */
    public List<ServerUrl> peerUrls() {
        return ports.peers().urls();
    }

    /** Where clients are served HTTP alone, with the real ports; empty unless that was asked for. */
    public List<ServerUrl> httpUrls() {
        return ListenAddresses.bound(
                config.http().listenUrls(), ports.clients().http().addresses());
    }

    /** Where metrics and health are served alone, with the real ports; empty unless that was asked for. */
    public List<ServerUrl> metricsUrls() {
        return ListenAddresses.bound(
                config.http().metricsUrls(), ports.metrics().addresses());
    }

    /** Returns the fault injection points that no network client can reach. */
    public FaultHooks faultHooks() {
        return new FaultHooks(node, loops.all());
    }

    /** Completes when the server cannot go on, with the reason: it has to be closed. */
    public CompletableFuture<Throwable> stopped() {
        return node.stopped();
    }

    /**
     * Stops: the port is closed, calls under way may end for as long as a request may take (watches, which do not end
     * by themselves, are cut off once nothing else is under way), then the log and the store are closed. Waits for all
     * that; the second call only waits.
     */
    @Override
    public void close() {
        // Not multipliedBy: it asks BigDecimal, which takes 30 ms when it is first used.
        Duration election = config.raft().electionTimeout();
        Duration grace = Duration.ofSeconds(5).plus(election).plus(election);
        List<WireServer> clients =
                List.of(ports.clients().grpc(), ports.clients().http());
        close(() -> PortDrain.close(clients, ports.calls(), loops.all().getFirst(), grace), node::handOver);
    }

    /** Stops without waiting for anybody's calls, and does not hand over leadership: nearly as if it had crashed. */
    public void abort() {
        close(
                () -> {
                    ports.clients().grpc().shutdown(Duration.ZERO).join();
                    ports.clients().http().shutdown(Duration.ZERO).join();
                },
                () -> {});
    }

    private void close(Runnable leaveClients, Runnable leaveMembers) {
        if (!closing.compareAndSet(false, true)) {
            closed.join();
            return;
        }
        try {
            Lifecycle.stop(() -> {
                node.stopWaiting();
                inProcess().close();
                leaveClients.run();
                ports.metrics().shutdown(Duration.ZERO).join();
                ports.traces().close();
                leaveMembers.run();
                closeRest();
            });
        } finally {
            closed.complete(null);
        }
    }

    private void closeRest() {
        ports.peers().close();
        node.close();
        ports.peers().connections().close();
        loops.close();
    }
}
