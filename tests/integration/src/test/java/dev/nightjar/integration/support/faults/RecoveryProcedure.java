/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import dev.nightjar.integration.backup.Snapshots;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Replicas;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/** A procedure that recovers three voters while a fourth member is partitioned, which leaves that member stale. */
public enum RecoveryProcedure {
    REMOVE_MEMBER,
    FORCE_NEW_CLUSTER,
    RESTORE_BACKUP,
    /** Wipes all voters and starts them with the same flags, which yields the same IDs. */
    REBUILD;

    /** Adds a replica, learner or voter, partitions it, runs the procedure, and returns the still running member. */
    public LocalMember run(ProxiedCluster cluster, RandomGenerator random) throws Exception {
        LocalCluster local = cluster.local();
        List<LocalMember> voters = local.members();
        LocalMember survivor = voters.get(random.nextInt(voters.size()));
        try (ApiClient api = new ApiClient(Liveness.endpoint(survivor))) {
            MemberPorts ports = cluster.nextPorts();
            LocalMember stale;
            if (random.nextInt(3) == 0) {
                stale = Replicas.add(local, ports);
            } else {
                long _ = Operator.add(api, ports.peerUrl(), random.nextBoolean());
                stale = local.join(ports);
            }
            cluster.isolate(stale.index());
            switch (this) {
                case REMOVE_MEMBER -> Operator.remove(api, stale.peerUrl());
                case FORCE_NEW_CLUSTER -> forceNewCluster(local, voters, survivor);
                case RESTORE_BACKUP -> {
                    Path backup = Snapshots.save(api, local.directory().resolve("backup.db"));
                    for (LocalMember voter : voters) {
                        Snapshots.restore(backup, voter, voters);
                    }
                }
                case REBUILD -> voters.forEach(LocalMember::wipe);
            }
            local.startAll();
            return stale;
        }
    }

    private static void forceNewCluster(LocalCluster local, List<LocalMember> voters, LocalMember survivor)
            throws StartupException {
        voters.forEach(LocalMember::kill);
        local.reconfigure(survivor.index(), Map.of("force-new-cluster", "true"));
        survivor.start();
        local.reconfigure(survivor.index(), Map.of());
        List<Integer> joined = new ArrayList<>(List.of(survivor.index()));
        try (ApiClient api = new ApiClient(Liveness.endpoint(survivor))) {
            for (LocalMember voter : voters) {
                if (!joined.contains(voter.index())) {
                    voter.wipe();
                    long _ = Operator.add(api, voter.peerUrl(), false);
                    local.rejoin(voter.index(), joined);
                    joined.add(voter.index());
                }
            }
        }
    }
}
