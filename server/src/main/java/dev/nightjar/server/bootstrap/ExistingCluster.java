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
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The beginnings of a member that a running cluster has been told of, by {@code member add}. The others know its id: it
 * finds itself among them by its peer URLs, and starts with nothing until the leader sends it the log. Stateless.
 */
final class ExistingCluster {
    private static final Duration ANSWER_LIMIT = Duration.ofSeconds(10);

    /** Shorter, as a member that has its log can do without. */
    private static final Duration AGAIN_LIMIT = Duration.ofSeconds(2);

    private ExistingCluster() {}

    /** The members for one that has joined and may not have heard of them; none if nobody of that cluster answers. */
    static List<Member> members(ServerConfig config, long clusterId) throws BootstrapException {
        List<ServerUrl> others =
                config.cluster().initial().urlsOfOthers(config.member().name());
        RunningMembers.Cluster found = new RunningMembers(config.peer()).ask(others, AGAIN_LIMIT);
        return found == null || found.id() != clusterId ? List.of() : found.members();
    }

    /** Asks the other members of the list, one after another, until one answers. */
    static Bootstrap join(ServerConfig config, InitialCluster listed, HostResolver hosts)
            throws ConfigException, BootstrapException {
        String name = config.member().name();
        listed.checkListed(name);
        RunningMembers.Cluster found =
                new RunningMembers(config.peer()).askWhenResolved(listed.urlsOfOthers(name), ANSWER_LIMIT);
        if (found == null) {
            throw new BootstrapException("cannot fetch cluster info from peer urls: could not retrieve cluster"
                    + " information from the given URLs");
        }
        MemberId self = find(name, listed, found.members(), hosts);
        if (!found.isNightjar()) {
            throw new BootstrapException("incompatible with current running cluster: its members are not Nightjar's");
        }
        found.requireNeverStarted(self);
        return new Bootstrap(new Identity(found.id(), self), List.of(), found.members());
    }

    /** The id of the member called {@code name}, if the list has just the members that the cluster has. */
    private static MemberId find(String name, InitialCluster listed, List<Member> members, HostResolver hosts)
            throws BootstrapException {
        if (members.size() != listed.members().size()) {
            throw mismatch(members, "member count is unequal");
        }
        MemberId self = null;
        for (Member member : members) {
            String listedName = nameOf(member, listed, hosts);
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

    private static @Nullable String nameOf(Member member, InitialCluster listed, HostResolver hosts) {
        try {
            return listed.nameOf(ServerUrl.parseList(String.join(",", member.getPeerURLsList())), hosts);
        } catch (ConfigException e) {
            return null; // no flag could name such a URL
        }
    }

    private static BootstrapException mismatch(List<Member> members, String reason) {
        List<String> known = members.stream()
                .map(member -> Long.toHexString(member.getID()) + "=" + String.join(",", member.getPeerURLsList()))
                .toList();
        return new BootstrapException("error validating peerURLs " + known + ": " + reason);
    }
}
