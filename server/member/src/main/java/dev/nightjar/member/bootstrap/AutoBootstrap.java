/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.member.bootstrap;

import dev.nightjar.base.Supervisor;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.member.bootstrap.JoinClient.Empty;
import dev.nightjar.member.bootstrap.JoinClient.PeerState;
import dev.nightjar.member.bootstrap.JoinClient.Quorum;
import dev.nightjar.member.bootstrap.JoinClient.Unavailable;
import dev.nightjar.member.http.AccessController;
import dev.nightjar.member.http.CleanPathHandler;
import dev.nightjar.member.http.MonitoringHandler;
import dev.nightjar.member.listener.ClientListener;
import dev.nightjar.member.listener.PeerListener;
import dev.nightjar.member.metrics.Metrics;
import dev.nightjar.node.HealthSource;
import dev.nightjar.node.Watchdog.StorageFault;
import dev.nightjar.node.datadir.Identity;
import dev.nightjar.node.datadir.MemberInitializer;
import dev.nightjar.node.datadir.UnusableFilesException;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.server.WireServer.ListenException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resolves the {@link Bootstrap} of a member with {@code --initial-cluster-state=auto}. Used once, on the startup thread.
 *
 * <p>An empty member probes its peers until they have a quorum, and then asks the leader's {@link JoinHandler} for a new
 * ID. If all initial members are empty, the first by name bootstraps a cluster of its own, which the others join. No other
 * member ever does, so the members need not agree on anything, and a backup is restored only once. {@link AutoPromotion} continues once
 * the node runs.
 *
 * <p>No progress is stored. A member that is killed before it has written its new ID is still empty, and replaces that
 * entry too.
 *
 * <p>Until this is closed, an empty member serves its peers' probes and the health checks.
 */
public final class AutoBootstrap implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AutoBootstrap.class);
    private static final Duration RETRY_DELAY = Duration.ofMillis(500);

    private final ServerConfig config;
    private final Metrics metrics;
    private final InitialCluster initial;
    private final String name;
    private final String nonce = UUID.randomUUID().toString();
    private final EventLoops loops = EventLoops.create(1);
    private final JoinClient client;
    private final EmptyHealth health = new EmptyHealth();
    private final WaitLog waitLog = new WaitLog("this member is empty and waits for its cluster");
    private final Deque<Runnable> closers = new ArrayDeque<>();

    public AutoBootstrap(ServerConfig config, Metrics metrics) {
        this.config = config;
        this.metrics = metrics;
        this.initial = config.cluster().initial();
        this.name = config.member().name();
        this.client = new JoinClient(config, loops);
        closers.push(loops::close);
    }

    /** Blocks until this member has a cluster, without a timeout. */
    public Bootstrap resolve() throws BootstrapException, ConfigException, ListenException, UnusableFilesException {
        Path dataDir = config.member().dataDir();
        try {
            if (Identity.existsIn(dataDir)) {
                Identity identity = Identity.read(dataDir);
                if (config.cluster().forceNew() || !mustJoinAgain(identity)) {
                    return Bootstrapper.resolve(config);
                }
                Path moved =
                        MemberInitializer.moveAside(dataDir, config.member().walDir());
                LOG.atWarn()
                        .addKeyValue("local-member-id", identity.memberId().toString())
                        .addKeyValue("path", moved)
                        .log("the cluster no longer has this member; moved its data aside to join again");
            }
            validate();
            MemberInitializer.prepareEmpty(dataDir, config.member().walDir());
            listen();
            while (true) {
                Map<ServerUrl, PeerState> states = client.probePeers();
                Quorum quorum = JoinClient.findQuorum(states);
                Bootstrap bootstrap = quorum == null ? tryBootstrap(states) : tryJoin(quorum);
                if (bootstrap != null) {
                    return bootstrap;
                }
                LockSupport.parkNanos(RETRY_DELAY.toNanos()); // an interrupt ends the next probe
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new BootstrapException("interrupted while waiting for the cluster: " + health.reason, e);
        }
    }

    /** A voter gives up its data only to the cluster that has removed it. One that was bootstrapped again may lack that data. */
    private boolean mustJoinAgain(Identity identity) throws BootstrapException, InterruptedException {
        Quorum quorum = client.findQuorumWithout(identity.memberId());
        if (quorum == null) {
            return false;
        }
        if (config.cluster().readReplica()) {
            return true;
        }
        boolean sameId = quorum.cluster().id() == identity.clusterId();
        if (sameId && !quorum.hasRemovedSender()) {
            throw new BootstrapException(
                    "the cluster was bootstrapped or restored without member " + identity.memberId()
                            + ", whose data directory may hold the only copy of the earlier data. If that is not needed, empty the directory to let it join");
        }
        return sameId;
    }

    private void validate() throws BootstrapException, ConfigException {
        if (!initial.peerUrlsExcept(name).isEmpty()
                && JoinHandler.requiresClientCredentials(config)
                && !JoinHandler.requiresCertificate(config.peer().tls())) {
            throw new BootstrapException(
                    "with client certificates or --root-password-file, --initial-cluster-state=auto"
                            + " needs peer certificates (--peer-trusted-ca-file)");
        }
        if (config.cluster().forceNew()) {
            throw new BootstrapException(
                    "--force-new-cluster needs a member with data; remove the flag to let this one join");
        }
        if (initial.peerUrlsExcept(name).isEmpty()
                && (config.cluster().readReplica() || initial.members().isEmpty())) {
            throw new BootstrapException("--initial-cluster must list the voters of the cluster");
        }
        if (initial.members().containsKey(name)) {
            initial.checkMember(name, config.peer().advertiseUrls(), new RetryingResolver());
        }
    }

    private void listen() throws ConfigException, ListenException {
        ResourcePool pool = config.budget().newPeerPool();
        Map<String, String> headers =
                Map.of(JoinProtocol.EMPTY, JoinProtocol.fingerprint(initial, name), JoinProtocol.NONCE, nonce);
        HttpHandler empty = exchange -> JoinProtocol.respond(exchange, 503, "this member is empty\n", headers);
        closers.push(PeerListener.open(config, loops, empty, null, pool)::close);
        // Scrapes can run on the event loop, which has nothing urgent to do.
        HttpHandler monitoring = new CleanPathHandler(new MonitoringHandler(health, metrics, Runnable::run));
        closers.push(ClientListener.openMetrics(
                config, loops, pool, AccessController.sameOriginOnly(config, monitoring))::stopListening);
    }

    private @Nullable Bootstrap tryBootstrap(Map<ServerUrl, PeerState> states)
            throws BootstrapException, InterruptedException {
        List<String> obstacles = new ArrayList<>();
        initial.members().forEach((peer, urls) -> {
            String obstacle = peer.equals(name) ? null : findObstacle(peer, urls, states);
            if (obstacle != null) {
                obstacles.add(peer + " " + obstacle);
            }
        });
        String first = initial.members().firstKey();
        if (!obstacles.isEmpty()) {
            waitFor("joining needs a quorum, and a new cluster needs all initial members to be reachable and empty: "
                    + String.join("; ", obstacles));
            return null;
        }
        if (!first.equals(name) || config.cluster().readReplica()) {
            waitFor("all initial members are empty, and " + first + " has yet to bootstrap the cluster as a voter");
            return null;
        }
        if (client.probe(ownUrls()).values().stream().anyMatch(this::isOtherProcess)) {
            waitFor("another process has this member's peer URL");
            return null;
        }
        health.reason = "bootstrapping the cluster";
        LOG.atInfo()
                .addKeyValue("initial-cluster", initial.text())
                .log("all initial members are empty; bootstrapping the cluster");
        return Bootstrap.forNewCluster(initial.filter((member, _) -> member.equals(name)), name);
    }

    private List<ServerUrl> ownUrls() {
        return initial.members().getOrDefault(name, config.peer().advertiseUrls());
    }

    /** No response is acceptable, because a member behind NAT may be unable to reach itself. */
    private boolean isOtherProcess(PeerState state) {
        return state instanceof Quorum
                || (state instanceof Empty empty && !empty.nonce().equals(nonce));
    }

    /** Returns why a peer rules out a new cluster, or null if it does not. */
    private @Nullable String findObstacle(String peer, List<ServerUrl> urls, Map<ServerUrl, PeerState> states) {
        String obstacle = "does not respond";
        for (ServerUrl url : urls) {
            if (states.get(url) instanceof Empty empty) {
                return empty.fingerprint().equals(JoinProtocol.fingerprint(initial, peer))
                        ? null
                        : "is empty, but has another --name, --initial-cluster or --initial-cluster-token";
            } else if (states.get(url) instanceof Unavailable(String reason)) {
                obstacle = reason;
            }
        }
        return obstacle;
    }

    private @Nullable Bootstrap tryJoin(Quorum quorum) throws BootstrapException, InterruptedException {
        MembersClient.Cluster cluster = quorum.cluster();

        var request = new JoinProtocol.Request(
                name, ownUrls(), config.cluster().readReplica(), initial.token(), cluster.id(), nonce);
        MemberId self;
        try {
            self = client.join(quorum, request);
        } catch (IOException e) {
            waitFor(String.valueOf(e.getMessage()));
            return null;
        }
        LOG.atInfo()
                .addKeyValue("cluster-id", Long.toHexString(cluster.id()))
                .addKeyValue("local-member-id", self.toString())
                .log("joined the cluster as a learner");
        List<Member> members = new ArrayList<>(cluster.members());
        members.removeIf(request::sharesUrlWith);
        members.add(request.toLearner(self));
        return new Bootstrap(new Identity(cluster.id(), self), List.of(), members);
    }

    private void waitFor(String reason) {
        health.reason = reason;
        waitLog.report(reason);
    }

    /** Releases the ports. */
    @Override
    public void close() {
        Supervisor.runAll(closers.toArray(Runnable[]::new));
    }

    /** An empty member is live, because a restart would not help it, but not ready. */
    private static final class EmptyHealth implements HealthSource {
        volatile String reason = "probing the other members";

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
            return CompletableFuture.completedFuture("this member is empty: " + reason);
        }
    }
}
