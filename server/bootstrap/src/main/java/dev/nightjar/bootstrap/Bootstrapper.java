/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.bootstrap.datadir.EtcdImport;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.Discovery;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.InitialCluster.HostResolver;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerConfig.ClusterState;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.network.dns.DnsClient;
import dev.nightjar.proto.etcdserverpb.Member;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the {@link Bootstrap} of a starting member in two steps:
 *
 * <ol>
 *   <li>The initial cluster comes from {@code --initial-cluster}, {@code --discovery-srv} or
 *       {@code --discovery-endpoints}.
 *   <li>{@code --initial-cluster-state} selects whether its members form a new cluster, or the local member joins a
 *       running one to which it has been added.
 * </ol>
 *
 * <p>Once the data directory records an identity, it takes precedence over these flags.
 */
public final class Bootstrapper {
    /** Short, because the peers of a new cluster are usually not running yet and startup waits for this. */
    private static final Duration NEW_CLUSTER_TIMEOUT = Duration.ofSeconds(1);

    private static final Duration JOIN_TIMEOUT = Duration.ofSeconds(10);

    /** Covers three slow round trips (TCP, TLS and HTTP). A member that has its log does not need the response. */
    private static final Duration RESUME_TIMEOUT = Duration.ofSeconds(5);

    private Bootstrapper() {}

    /** Imports the data directory if it is etcd's; see {@link EtcdImport}. Call it before {@link #resolve}. */
    public static void importEtcdData(ServerConfig config) throws UnusableFilesException {
        EtcdImport.runIfNeeded(
                config.member().dataDir(),
                config.member().walDir(),
                restoreFlags(config),
                config.budget(),
                (clusterId, peers) -> runsEtcd(config, clusterId, peers));
    }

    /** Returns the flags with which {@code snapshot restore} recreates this member. */
    private static List<String> restoreFlags(ServerConfig config) {
        InitialCluster cluster = config.cluster().initial();
        Discovery discovery = config.cluster().discovery();
        boolean discovered =
                !discovery.srv().isEmpty() || !discovery.endpoints().isEmpty();
        return List.of(
                "--name=" + config.member().name(),
                "--initial-advertise-peer-urls=" + ServerUrl.join(config.peer().advertiseUrls()),
                "--initial-cluster=" + (discovered ? "NAME=URL,..." : cluster.text()),
                "--initial-cluster-token=" + cluster.token());
    }

    private static boolean runsEtcd(ServerConfig config, long clusterId, List<Member> peers) throws IOException {
        try {
            for (Member peer : peers) {
                List<ServerUrl> urls = ServerUrl.parseList(String.join(",", peer.getPeerURLsList()));
                MembersClient.Cluster running = new MembersClient(config.peer()).fetch(urls, NEW_CLUSTER_TIMEOUT);
                if (running != null && running.id() == clusterId && !running.isNightjar()) {
                    return true;
                }
            }
            return false;
        } catch (BootstrapException | ConfigException e) {
            throw new IOException("cannot contact the other members: " + e.getMessage(), e);
        }
    }

    /**
     * Resolves the bootstrap. May block on peers and DNS.
     *
     * @throws BootstrapException if the configuration is invalid or the cluster does not accept this member
     */
    public static Bootstrap resolve(ServerConfig config) throws BootstrapException {
        Path directory = config.member().dataDir();
        try {
            if (Identity.existsIn(directory)) {
                return resume(config, Identity.read(directory));
            }
            if (config.cluster().readReplica() && config.cluster().state() == ClusterState.NEW) {
                throw new BootstrapException(
                        "a read replica cannot bootstrap a cluster; add it to a running one with 'member add"
                                + " --read-replica', and start it with the settings that the command prints, including"
                                + " --initial-cluster-state=existing");
            }
            InitialCluster initialCluster = initialCluster(config);
            return switch (config.cluster().state()) {
                case NEW -> createCluster(config, initialCluster);
                case EXISTING -> joinCluster(config, initialCluster);
                case AUTO -> throw new IllegalStateException("an empty member is resolved by MemberStart");
            };
        } catch (ConfigException | UnusableFilesException e) {
            throw new BootstrapException(String.valueOf(e.getMessage()), e);
        }
    }

    private static InitialCluster initialCluster(ServerConfig config) throws BootstrapException {
        InitialCluster initial = config.cluster().initial();
        Discovery discovery = config.cluster().discovery();
        if (!discovery.srv().isEmpty()) {
            return new SrvDiscovery(DnsClient.SYSTEM, new RetryingResolver()).discover(config);
        }
        if (discovery.endpoints().isEmpty()) {
            return initial;
        }
        if (config.cluster().state() == ClusterState.EXISTING) {
            throw new BootstrapException("discovery URL should not be set when joining existing initial cluster");
        }
        try (DiscoveryClient client = new DiscoveryClient(discovery)) {
            return client.join(initial, config.member().name());
        }
    }

    /**
     * Bootstraps a member of a new cluster. A member that has lost its data could vote twice, so running peers are
     * checked for its ID. If none responds now, the peer handshake detects the loss later.
     */
    private static Bootstrap createCluster(ServerConfig config, InitialCluster cluster)
            throws ConfigException, BootstrapException {
        String name = config.member().name();
        cluster.checkMember(name, config.peer().advertiseUrls(), new RetryingResolver());
        Bootstrap bootstrap = Bootstrap.forNewCluster(cluster, name);
        List<ServerUrl> peers = cluster.peerUrlsExcept(name);
        MembersClient.Cluster running =
                peers.isEmpty() ? null : new MembersClient(config.peer()).fetch(peers, NEW_CLUSTER_TIMEOUT);
        if (running != null) {
            if (running.id() == bootstrap.identity().clusterId()) {
                running.requireSameProtocol();
            }
            running.requireNeverStarted(bootstrap.identity().memberId());
        }
        return bootstrap;
    }

    /**
     * Bootstraps a member that was added with {@code member add}. It looks up its ID in the running cluster by its peer
     * URLs, and starts empty until the leader replicates to it.
     */
    private static Bootstrap joinCluster(ServerConfig config, InitialCluster initialCluster)
            throws ConfigException, BootstrapException {
        String name = config.member().name();
        initialCluster.checkListed(name);
        MembersClient.Cluster running =
                new MembersClient(config.peer()).fetchWithDnsRetry(initialCluster.peerUrlsExcept(name), JOIN_TIMEOUT);
        if (running == null) {
            throw new BootstrapException("cannot fetch cluster info from peer urls: could not retrieve cluster"
                    + " information from the given URLs");
        }
        running.requireSameProtocol();
        MemberId self = config.cluster().readReplica()
                ? findReplicaId(name, initialCluster, running)
                : findMemberId(name, initialCluster, running);
        if (!running.isNightjar()) {
            throw new BootstrapException("incompatible with current running cluster: its members do not run Nightjar");
        }
        running.requireNeverStarted(self);
        return new Bootstrap(new Identity(running.id(), self), List.of(), running.members());
    }

    /**
     * Bootstraps a member that has an identity but may have crashed before creating its log. It is the initial voter if
     * the cluster ID derives from its member ID alone. Otherwise it may still be waiting for its first snapshot, and
     * needs the peers' URLs to fetch it.
     */
    private static Bootstrap resume(ServerConfig config, Identity identity)
            throws BootstrapException, UnusableFilesException {
        List<MemberId> self = List.of(identity.memberId());
        if (MemberIds.clusterId(self) == identity.clusterId()) {
            return new Bootstrap(identity, self, List.of());
        }
        if (Identity.hasSnapshot(config.member().dataDir())) {
            return new Bootstrap(identity, List.of(), List.of());
        }
        List<ServerUrl> peers =
                config.cluster().initial().peerUrlsExcept(config.member().name());
        MembersClient.Cluster running = new MembersClient(config.peer()).fetch(peers, RESUME_TIMEOUT);
        return new Bootstrap(
                identity,
                List.of(),
                running != null && running.id() == identity.clusterId() ? running.members() : List.of());
    }

    /**
     * Checks that the initial cluster lists exactly the running cluster's members, and returns the ID of the one called
     * {@code name}. Other read replicas may be listed or not.
     */
    private static MemberId findMemberId(String name, InitialCluster listed, MembersClient.Cluster running)
            throws BootstrapException {
        InitialCluster initialCluster = listed.filter(
                (other, urls) -> other.equals(name) || !urls.stream().allMatch(running::isReplicaUrl));
        List<Member> members = running.members().stream()
                .filter(member -> !running.replicas().contains(member) || name.equals(nameOf(member, listed, Set::of)))
                .toList();
        HostResolver hosts = new RetryingResolver();
        if (members.size() != initialCluster.members().size()) {
            throw mismatch(members, "member count is unequal");
        }
        MemberId self = null;
        for (Member member : members) {
            String listedName = nameOf(member, initialCluster, hosts);
            if (listedName == null) {
                throw mismatch(
                        members,
                        "PeerURLs: no match found for existing member (" + Long.toHexString(member.getID()) + ", "
                                + member.getPeerURLsList() + ")");
            }
            if (listedName.equals(name)) {
                self = new MemberId(member.getID());
            }
        }
        if (self == null) {
            throw mismatch(members, "PeerURLs: no match found for " + name);
        }
        return self;
    }

    /**
     * Returns the ID of the learner called {@code name}. The other members are not checked, so replicas can join in any
     * order.
     */
    private static MemberId findReplicaId(String name, InitialCluster listed, MembersClient.Cluster running)
            throws BootstrapException {
        InitialCluster local = listed.filter((other, _) -> other.equals(name));
        // Try an exact match first: resolving the name of a member that is down can block.
        for (HostResolver hosts : List.<HostResolver>of(Set::of, HostResolver.SYSTEM)) {
            for (Member member : running.members()) {
                if (nameOf(member, local, hosts) != null) {
                    MemberId self = new MemberId(member.getID());
                    if (!member.getIsLearner()) {
                        throw new BootstrapException(voterMessage(self));
                    }
                    return self;
                }
            }
        }
        throw mismatch(
                running.members(),
                "no member has the peer URLs " + local.text() + "; run 'member add --read-replica' first");
    }

    private static @Nullable String nameOf(Member member, InitialCluster initialCluster, HostResolver hosts) {
        try {
            return initialCluster.nameOf(ServerUrl.parseList(String.join(",", member.getPeerURLsList())), hosts);
        } catch (ConfigException e) {
            return null; // a malformed URL cannot match a configured one
        }
    }

    private static BootstrapException mismatch(List<Member> members, String reason) {
        List<String> known = members.stream()
                .map(member -> Long.toHexString(member.getID()) + "=" + String.join(",", member.getPeerURLsList()))
                .toList();
        return new BootstrapException("error validating peerURLs " + known + ": " + reason);
    }

    /** Returns the message for a voter that was started with {@code --read-replica}. */
    public static String voterMessage(MemberId member) {
        return "member " + member + " is a voter and cannot run with --read-replica; start it without the flag, or"
                + " remove it, delete its data and add it again with 'member add --read-replica'";
    }
}
