/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.util.List;
import java.util.function.IntUnaryOperator;

/**
 * The shape of a local cluster.
 * @param replicas Nightjar's read replicas, which join after the voters have started and follow them in all lists
 * @param flags server flags in addition to those for names, addresses and the quota
 * @param advertisedPeerPort maps the loopback port on which a member listens for peers to the one that it advertises,
 *     such as that of a proxy; called once for each member, in order, before any member starts
 * @param mutualTls whether both ports require TLS and a client certificate
 * @param manualStart whether the scenario starts the members itself
 * @param memoryLimitMib the cgroup limit of each member, or 0 for none
 */
public record ClusterSpec(
        int members,
        int replicas,
        List<String> flags,
        IntUnaryOperator advertisedPeerPort,
        boolean mutualTls,
        boolean manualStart,
        int memoryLimitMib) {
    public static ClusterSpec of(int members) {
        return new ClusterSpec(members, 0, List.of(), IntUnaryOperator.identity(), false, false, 0);
    }

    public ClusterSpec withReplicas(int count) {
        return new ClusterSpec(members, count, flags, advertisedPeerPort, mutualTls, manualStart, memoryLimitMib);
    }

    public ClusterSpec withFlags(String... flags) {
        return new ClusterSpec(
                members, replicas, List.of(flags), advertisedPeerPort, mutualTls, manualStart, memoryLimitMib);
    }

    public ClusterSpec withAdvertisedPeerPort(IntUnaryOperator mapping) {
        return new ClusterSpec(members, replicas, flags, mapping, mutualTls, manualStart, memoryLimitMib);
    }

    public ClusterSpec withMutualTls(boolean enabled) {
        return new ClusterSpec(members, replicas, flags, advertisedPeerPort, enabled, manualStart, memoryLimitMib);
    }

    public ClusterSpec withManualStart() {
        return new ClusterSpec(members, replicas, flags, advertisedPeerPort, mutualTls, true, memoryLimitMib);
    }

    public ClusterSpec withMemoryLimit(int mib) {
        return new ClusterSpec(members, replicas, flags, advertisedPeerPort, mutualTls, manualStart, mib);
    }
}
