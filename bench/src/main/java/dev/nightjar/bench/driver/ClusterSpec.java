/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.util.List;

/**
 * The shape of a local cluster.
 * @param replicas Nightjar's read replicas, which join after the voters have started and follow them in all lists
 * @param flags server flags in addition to those for names, addresses and the quota
 * @param mutualTls whether both ports require TLS and a client certificate
 * @param manualStart whether the scenario starts the members itself
 * @param memoryLimitMib the cgroup limit of each member, or 0 for none
 */
public record ClusterSpec(
        int members, int replicas, List<String> flags, boolean mutualTls, boolean manualStart, int memoryLimitMib) {
    public static ClusterSpec of(int members) {
        return new ClusterSpec(members, 0, List.of(), false, false, 0);
    }

    public ClusterSpec withReplicas(int count) {
        return new ClusterSpec(members, count, flags, mutualTls, manualStart, memoryLimitMib);
    }

    public ClusterSpec withFlags(String... flags) {
        return new ClusterSpec(members, replicas, List.of(flags), mutualTls, manualStart, memoryLimitMib);
    }

    public ClusterSpec withMutualTls() {
        return new ClusterSpec(members, replicas, flags, true, manualStart, memoryLimitMib);
    }

    public ClusterSpec withManualStart() {
        return new ClusterSpec(members, replicas, flags, mutualTls, true, memoryLimitMib);
    }

    public ClusterSpec withMemoryLimit(int mib) {
        return new ClusterSpec(members, replicas, flags, mutualTls, manualStart, mib);
    }
}
