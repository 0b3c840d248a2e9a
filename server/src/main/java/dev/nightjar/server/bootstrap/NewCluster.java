/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.bootstrap;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.InitialCluster;
import dev.nightjar.server.config.InitialCluster.HostResolver;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.node.datadir.Identity;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * The beginnings of the members that found a cluster. Each has the same list and makes the same ids of it, so they need
 * not talk to one another first. Stateless.
 */
public final class NewCluster {
    /** How long a member that runs may take to say so: mostly there is none yet, and the start waits. */
    private static final Duration ANSWER_LIMIT = Duration.ofSeconds(1);

    private NewCluster() {}

    /** What the list says to the member called {@code name}, which must be in it. */
    public static Bootstrap of(InitialCluster cluster, String name) {
        List<Member> members = new ArrayList<>();
        cluster.members()
                .forEach((each, urls) -> members.add(Member.newBuilder()
                        .setID(cluster.memberId(each).value())
                        .setName(each)
                        .addAllPeerURLs(ServerUrl.texts(urls))
                        .build()));
        members.sort(Comparator.comparing(Member::getID, Long::compareUnsigned));
        return new Bootstrap(
                new Identity(cluster.clusterId(), cluster.memberId(name)),
                members.stream().map(member -> new MemberId(member.getID())).toList(),
                members);
    }

    /**
     * The same for a member that is about to start: the list has to fit it, and it must not have been in the cluster
     * before. One that has lost its data could vote a second time. If no peer responds now, the peer handshake
     * detects that later.
     */
    static Bootstrap begin(ServerConfig config, InitialCluster cluster, HostResolver hosts)
            throws ConfigException, BootstrapException {
        String name = config.member().name();
        cluster.checkMember(name, config.peer().advertiseUrls(), hosts);
        Bootstrap bootstrap = of(cluster, name);
        List<ServerUrl> others = cluster.urlsOfOthers(name);
        RunningMembers.Cluster found =
                others.isEmpty() ? null : new RunningMembers(config.peer()).ask(others, ANSWER_LIMIT);
        if (found != null) {
            found.requireNeverStarted(bootstrap.identity().memberId());
        }
        return bootstrap;
    }
}
