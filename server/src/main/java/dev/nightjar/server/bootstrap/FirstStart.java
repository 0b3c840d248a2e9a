/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.bootstrap;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.Discovery;
import dev.nightjar.server.config.InitialCluster;
import dev.nightjar.server.config.MemberIds;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerConfig.ClusterState;
import dev.nightjar.server.node.datadir.Identity;
import dev.nightjar.server.node.datadir.UnusableFilesException;
import java.nio.file.Path;
import java.util.List;

/**
 * Chooses how a member learns its beginnings:
 *
 * <pre>
 *   who is in the list    --initial-cluster, or the SRV records of --discovery-srv, or those who come to
 *                         --discovery-endpoints
 *   what the list means   --initial-cluster-state: a {@link NewCluster}, or an {@link ExistingCluster} that has
 *                         named the member already
 * </pre>
 *
 * <p>Once a member has a data directory, that says who it is, and the flags mean nothing any more. Stateless.
 */
public final class FirstStart {
    private FirstStart() {}

    /**
     * Learns it; may wait for other members and for DNS.
     *
     * @throws BootstrapException if it cannot be learned, or the member is not wanted
     */
    public static Bootstrap learn(ServerConfig config) throws BootstrapException {
        Path directory = config.member().dataDir();
        try {
            if (Identity.isIn(directory)) {
                return again(config, Identity.read(directory));
            }
            InitialCluster listed = listed(config);
            return switch (config.cluster().state()) {
                case NEW -> NewCluster.begin(config, listed, new RetryingResolver());
                case EXISTING -> ExistingCluster.join(config, listed, new RetryingResolver());
            };
        } catch (ConfigException | UnusableFilesException e) {
            throw new BootstrapException(String.valueOf(e.getMessage()), e);
        }
    }

    private static InitialCluster listed(ServerConfig config) throws BootstrapException {
        InitialCluster initial = config.cluster().initial();
        Discovery discovery = config.cluster().discovery();
        if (!discovery.srv().isEmpty()) {
            return new ServiceRecords(ServiceRecords.SYSTEM, new RetryingResolver()).list(config);
        }
        if (discovery.endpoints().isEmpty()) {
            return initial;
        }
        if (config.cluster().state() == ClusterState.EXISTING) {
            throw new BootstrapException("discovery URL should not be set when joining existing initial cluster");
        }
        try (DiscoveryService service = new DiscoveryService(discovery)) {
            return service.join(initial, config.member().name());
        }
    }

    /**
     * For a member that was cut off in its first start: if it has no log yet, it still has to know whether it founds a
     * cluster. It does if the cluster's id is made of its own alone. If not, it may still wait for its first snapshot,
     * and has to know where that is.
     */
    private static Bootstrap again(ServerConfig config, Identity identity)
            throws BootstrapException, UnusableFilesException {
        List<MemberId> self = List.of(identity.memberId());
        if (MemberIds.clusterId(self) == identity.clusterId()) {
            return new Bootstrap(identity, self, List.of());
        }
        boolean knowsMembers = Identity.hasSnapshot(config.member().dataDir());
        return new Bootstrap(
                identity, List.of(), knowsMembers ? List.of() : ExistingCluster.members(config, identity.clusterId()));
    }
}
