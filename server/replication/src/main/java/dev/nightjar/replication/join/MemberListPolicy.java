/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.join;

import dev.nightjar.proto.etcdserverpb.Member;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Decides the leader's next step towards the list of members, as a pure function of what the members report. Immutable.
 *
 * <ul>
 *   <li>Nothing changes until a quorum is available and all running members have the same list. A member that the
 *       leader can reach is therefore removed only after it was restarted with a list that omits it.
 *   <li>A member that runs at another address gets that address as its peer URL.
 *   <li>A voter is removed only when every listed member is a voter, so the cluster never becomes smaller than the list.
 *   <li>Unavailable voters are removed first, which cannot reduce the fault tolerance. An available voter is removed only
 *       while all listed members are available.
 * </ul>
 *
 * <p>The policy adds no member, because empty members join by themselves; see {@link JoinPolicy}.
 *
 * @param self the ID of the member that has collected the reports, which include its own
 * @param members the voters and learners, without read replicas
 * @param connected the IDs of the members that have a connection to this one, whether they have reported or not
 * @param blockedUrls the peer URLs of the members that an operator has removed
 */
record MemberListPolicy(
        long self, List<Member> members, Map<Long, Report> reports, Set<Long> connected, Set<String> blockedUrls) {

    /** A removal cannot be undone, so its evidence must outlast a reconnect. */
    static final Duration SETTLE_TIME = Duration.ofSeconds(5);

    /**
     * What a member says about itself.
     *
     * @param url the peer URL at which it runs
     * @param list the peer URLs in its list of members
     * @param votes whether it is a voter that has a leader and can write
     */
    record Report(String url, Set<String> list, boolean votes) {}

    sealed interface Decision {}

    /** The membership equals the list of all running members. */
    record Settled() implements Decision {}

    record Wait(String reason) implements Decision {}

    record Update(long member, String url) implements Decision {}

    record Remove(long member) implements Decision {}

    /**
     * Returns whether the leader lets a new member join. One that is missing from the leader's list may just be the
     * first with a new list, unless it has been a member before, which suggests that its own list is the old one.
     */
    static boolean admits(Set<String> list, Collection<Member> removed, List<String> urls) {
        return list.containsAll(urls)
                || removed.stream().allMatch(member -> Collections.disjoint(member.getPeerURLsList(), urls));
    }

    /** @param unchangedFor how long the evidence has been equal to this one */
    Decision decide(Duration unchangedFor) {
        Set<String> list = Objects.requireNonNull(reports.get(self)).list();
        List<String> dissenting = urls(members.stream().filter(member -> {
            Report report = reports.get(member.getID());
            return report == null
                    ? connected.contains(member.getID())
                    : !report.list().equals(list);
        }));
        if (!dissenting.isEmpty()) {
            return new Wait(dissenting + " have not reported the same list of members; give all instances one list");
        } else if (availableVoters() <= voters() / 2) {
            return new Wait("no quorum is available; a majority of the voters must be running and reachable");
        }
        for (Member member : members) {
            Report report = reports.get(member.getID());
            if (report != null && !member.getPeerURLsList().contains(report.url())) {
                return members.stream()
                                .anyMatch(other -> other.getPeerURLsList().contains(report.url()))
                        ? new Wait("member " + Long.toHexString(member.getID()) + " runs at " + report.url()
                                + ", which belongs to another member; move it, or remove the other member")
                        : new Update(member.getID(), report.url());
            }
        }
        return decideRemoval(list, unchangedFor);
    }

    private Decision decideRemoval(Set<String> list, Duration unchangedFor) {
        // Learners come first, because one that never starts keeps others from joining. The leader comes last.
        Member next = members.stream()
                .filter(member -> Collections.disjoint(member.getPeerURLsList(), list))
                .min(Comparator.comparing((Member member) -> !member.getIsLearner())
                        .thenComparing(this::isAvailableVoter)
                        .thenComparing(member -> member.getID() == self))
                .orElse(null);
        List<String> voterUrls = urls(members.stream().filter(member -> !member.getIsLearner()));
        List<String> missing =
                list.stream().filter(url -> !voterUrls.contains(url)).sorted().toList();
        if (!missing.isEmpty() && (next == null || !next.getIsLearner())) {
            return new Wait(
                    Collections.disjoint(missing, blockedUrls)
                            ? missing + " are listed, but have not joined; start them, or correct the list"
                            : missing + " are listed, but were removed; shorten the list, or call addMember");
        } else if (next == null) {
            return new Settled();
        }
        String unlisted = next.getPeerURLsList() + " is not listed, and is removed ";
        if (isAvailableVoter(next) && availableVoters() < voters()) {
            return new Wait(unlisted + "once " + unavailableVoters() + " are available");
        }
        return unchangedFor.compareTo(SETTLE_TIME) < 0 ? new Wait(unlisted + "shortly") : new Remove(next.getID());
    }

    int voters() {
        return (int) members.stream().filter(member -> !member.getIsLearner()).count();
    }

    int availableVoters() {
        return (int) members.stream().filter(this::isAvailableVoter).count();
    }

    private List<String> unavailableVoters() {
        return urls(members.stream().filter(member -> !member.getIsLearner() && !isAvailableVoter(member)));
    }

    private boolean isAvailableVoter(Member member) {
        Report report = reports.get(member.getID());
        return !member.getIsLearner() && report != null && report.votes();
    }

    private static List<String> urls(Stream<Member> members) {
        return members.flatMap(member -> member.getPeerURLsList().stream())
                .sorted()
                .toList();
    }
}
