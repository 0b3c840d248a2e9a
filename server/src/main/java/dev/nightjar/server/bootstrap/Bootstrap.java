/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.bootstrap;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.config.InitialCluster;
import dev.nightjar.server.node.datadir.Identity;
import java.util.List;

/**
 * How a member begins that has no data. An immutable value.
 *
 * @param identity who it is
 * @param voters the first voters of a new cluster; empty for a member that waits for a cluster to take it in
 * @param members all members of the cluster with their addresses, this one too, as long as no registry tells them
 */
public record Bootstrap(Identity identity, List<MemberId> voters, List<Member> members) {
    public Bootstrap {
        voters = List.copyOf(voters);
        members = List.copyOf(members);
    }

    /** Returns the bootstrap of the member called {@code name}, which must be listed in {@code cluster}. */
    public static Bootstrap forNewCluster(InitialCluster cluster, String name) {
        return NewCluster.of(cluster, name);
    }
}
