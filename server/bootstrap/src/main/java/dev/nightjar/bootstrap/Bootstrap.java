/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * The initial configuration of a member that has no Raft state yet.
 *
 * @param identity the cluster ID and member ID
 * @param voters the initial voters of a new cluster; empty for a member that joins an existing one
 * @param members all members, including the local one, with their URLs; used until the replicated membership is
 *     available
 */
public record Bootstrap(Identity identity, List<MemberId> voters, List<Member> members) {
    public Bootstrap {
        voters = List.copyOf(voters);
        members = List.copyOf(members);
    }

    /**
     * Returns the bootstrap of the member called {@code name}, which must be listed in {@code cluster}. IDs are derived
     * from the list, so all members compute the same ones without coordination.
     */
    public static Bootstrap forNewCluster(InitialCluster cluster, String name) {
        List<Member> members = new ArrayList<>();
        cluster.members()
                .forEach((memberName, urls) -> members.add(Member.newBuilder()
                        .setID(MemberIds.memberId(cluster, memberName).value())
                        .setName(memberName)
                        .addAllPeerURLs(ServerUrl.toStrings(urls))
                        .build()));
        members.sort(Comparator.comparing(Member::getID, Long::compareUnsigned));
        return new Bootstrap(
                new Identity(MemberIds.clusterId(cluster), MemberIds.memberId(cluster, name)),
                members.stream().map(member -> new MemberId(member.getID())).toList(),
                members);
    }
}
