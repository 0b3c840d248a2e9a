/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.join;

import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.JoinProtocol.Request;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the leader admits an empty member, as a pure function of the membership.
 *
 * <p>A member that an operator has removed stays out, whether it has kept its data or not. The operator undoes the removal
 * by adding a learner with its peer URL, which the member then replaces like a lost predecessor.
 *
 * @param blockedUrls the peer URLs of the members that an operator has removed
 * @param isReplica takes the ID of a member
 * @param isRunning takes the ID of a member
 */
record JoinPolicy(List<Member> members, Set<String> blockedUrls, LongPredicate isReplica, LongPredicate isRunning) {

    /**
     * Returns the entry that the request replaces, or null if the member is new.
     *
     * @throws BootstrapException with the remedy, if the member may not join
     */
    @Nullable
    Member findEntryToReplace(Request request) throws BootstrapException {
        List<String> urls = ServerUrl.toStrings(request.urls());
        if (!Collections.disjoint(urls, blockedUrls)) {
            // The chart's hook and embedded instances look for the first words.
            throw new BootstrapException(
                    "this member was removed from the cluster. To undo the removal, run 'member add " + request.name()
                            + " --learner --peer-urls=" + String.join(",", urls) + "'");
        }
        Member old = null;
        for (Member member : members) {
            if (!request.sharesUrlWith(member) && !request.name().equals(member.getName())) {
                continue;
            }
            String entry = "member " + new MemberId(member.getID()) + " (" + member.getName() + "="
                    + String.join(",", member.getPeerURLsList()) + ")";
            if (isRunning.test(member.getID())) {
                throw new BootstrapException(entry + " is still running");
            } else if (old != null || !urls.containsAll(member.getPeerURLsList())) {
                throw new BootstrapException(
                        entry
                                + " has different peer URLs than the joining member; if it is lost, remove it with 'member remove'");
            } else if (!hasRoleFor(request, member)) {
                throw new BootstrapException(entry
                        + " has a different role than the joining member; correct --read-replica, or remove the old"
                        + " member with 'member remove' and add it again");
            }
            old = member;
        }
        return old;
    }

    /** A learner that has never started can become a read replica, because etcd's API cannot add one. */
    private boolean hasRoleFor(Request request, Member member) {
        return isReplica.test(member.getID())
                ? request.replica()
                : !request.replica()
                        || (member.getIsLearner() && member.getName().isEmpty());
    }
}
