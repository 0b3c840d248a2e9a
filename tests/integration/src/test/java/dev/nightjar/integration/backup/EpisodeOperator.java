/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.Branch;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Starts the members of a {@link RecoveryEpisode}, and does what their messages and the runbook say. Where a message
 * names several remedies, it takes a random one. Not thread-safe.
 */
final class EpisodeOperator {
    private static final String OUTDATED = "this member does not continue the history of";

    /** The messages that say to replace the member, or for which the runbook says so. */
    private static final String REPLACE = "member remove, member add|has already been bootstrapped|is an outdated copy"
            + "|belongs to member|they have different histories|(rebuilt|bootstrapped) or restored without member";

    /** The reasons for waiting that ask for a decision. */
    static final Pattern COMPLAINT = Pattern.compile(OUTDATED + "|--backup-restore-history=");

    /** Members also log this while their peers are merely starting, so it counts only if voters are lost. */
    static final Pattern LOST_QUORUM = Pattern.compile("If the other voters are lost|" + COMPLAINT);

    private static final String FORCE = "--force-new-cluster";

    private final List<EpisodeMember> members;
    private final boolean isAuto;
    private final List<String> flags;
    private final Path archive;
    private final RandomGenerator random;
    private final Consumer<String> steps;

    /** The flags that remedies have added for all members, by name. */
    private final Map<String, String> added = new HashMap<>();

    private @Nullable EpisodeMember forced;

    /** What the operator has agreed to with a remedy. */
    enum Consent {
        /** No write is given up. */
        NONE,
        /** The cluster continues from the data of the member that has complained. */
        THIS_MEMBER,
        /** The cluster continues one history of the archive. */
        ONE_HISTORY,
        EMPTY_STORE
    }

    /** @param members a view, which may grow */
    EpisodeOperator(
            List<EpisodeMember> members,
            List<String> flags,
            Path archive,
            RandomGenerator random,
            Consumer<String> steps) {
        this.members = members;
        this.isAuto = flags.contains("--initial-cluster-state=auto");
        this.flags = flags;
        this.archive = archive;
        this.random = random;
        this.steps = steps;
    }

    void start(EpisodeMember member, String... extraFlags) {
        List<String> all = new ArrayList<>(flags);
        all.add(EpisodeMember.initialCluster(members));
        all.addAll(added.values());
        all.addAll(List.of(extraFlags));
        member.start(all);
    }

    /** Leaves the flags whose values apply only once, as a careless operator would. */
    void removeLastingFlags() {
        added.remove("--backup-restore");
        if (!flags.contains("--backup-restore=if-exists")) {
            added.remove("--backup-restore-history"); // the server rejects it without a restore
        }
        forced = null;
    }

    /** Adds a stopped, empty member to the cluster of a serving one, in place of its earlier entry. */
    void add(EpisodeMember member, EpisodeMember serving) {
        if (isAuto) {
            start(member);
            return;
        }
        Operator.remove(serving.api, member.peerUrl());
        List<String> urls = new ArrayList<>(List.of(member.peerUrl()));
        Await.untilSuccess(
                "the members",
                EpisodeMember.TIMEOUT,
                () -> serving.api
                        .cluster()
                        .memberList(MemberListRequest.newBuilder()
                                .setLinearizable(true)
                                .build())
                        .getMembersList()
                        .forEach(entry -> urls.addAll(entry.getPeerURLsList())));
        var _ = Operator.add(serving.api, member.peerUrl(), false);
        List<EpisodeMember> listed =
                members.stream().filter(other -> urls.contains(other.peerUrl())).toList();
        start(member, "--initial-cluster-state=existing", EpisodeMember.initialCluster(listed));
    }

    /**
     * Follows a message. Members that are stopped afterwards have to be {@linkplain #add added}.
     *
     * @param hasQuorum whether the other members have kept their data and are a quorum
     */
    Consent follow(EpisodeMember member, String message, boolean hasQuorum) {
        List<String> confirmation = find(FORCE + "=at-[0-9-]+", message);
        List<String> setAside = find("--set-aside=[\\w/@:-]+", message);
        List<String> histories = find("--backup-restore-history=[\\w/@:-]+", message);
        List<String> restores = find("--backup-restore=(always|never)", message);
        if (member.equals(forced) && !confirmation.isEmpty()) {
            return force(member, confirmation.getFirst());
        } else if (!hasQuorum && message.contains(OUTDATED) && message.contains(FORCE) && random.nextInt(3) == 0) {
            return force(member, confirmation.isEmpty() ? FORCE : confirmation.getFirst());
        } else if (!hasQuorum && !isAuto && members.size() > 1 && message.contains("nightjar backup restore")) {
            return restoreOffline();
        } else if (!setAside.isEmpty()) {
            List<String> named = new ArrayList<>(restores);
            named.add(setAside.getFirst());
            restart(message.contains("restart this one with --set-aside") ? List.of(member) : members, named);
            return Consent.NONE;
        } else if (!histories.isEmpty()) {
            restart(members, List.of(any(histories)));
            return Consent.ONE_HISTORY;
        } else if (!restores.isEmpty()) {
            String flag = random.nextInt(4) == 0 ? restores.getLast() : restores.getFirst();
            restart(members, List.of(flag));
            return flag.endsWith("never") ? Consent.EMPTY_STORE : Consent.NONE;
        }
        assertThat(message)
                .as("the message of %s, which must name a remedy", member)
                .containsPattern(hasQuorum ? REPLACE + "|" + OUTDATED : REPLACE);
        steps.accept("replace " + member);
        member.moveDataAside();
        if (isAuto) {
            start(member);
        }
        return Consent.NONE;
    }

    /** Recovers from a lost quorum. */
    Consent force(EpisodeMember survivor) {
        return force(survivor, FORCE);
    }

    private Consent force(EpisodeMember survivor, String flag) {
        steps.accept(flag + " on " + survivor);
        survivor.stop(false);
        added.clear();
        List<EpisodeMember> others =
                members.stream().filter(other -> !other.equals(survivor)).toList();
        others.forEach(EpisodeMember::moveDataAside);
        forced = survivor;
        start(survivor, flag);
        return Consent.THIS_MEMBER;
    }

    private void restart(List<EpisodeMember> which, List<String> newFlags) {
        steps.accept(newFlags + " on " + which);
        newFlags.forEach(flag -> added.put(flag.substring(0, flag.indexOf('=')), flag));
        which.forEach(member -> member.stop(false));
        which.forEach(member -> start(member));
    }

    private Consent restoreOffline() {
        members.forEach(EpisodeMember::moveDataAside);
        List<Branch> histories = Restores.branches(archive);
        String history = any(histories).name();
        steps.accept("backup restore --history=" + history + " of " + histories.size());
        for (EpisodeMember member : members) {
            FileTrees.move(member.volume(), member.volume().resolveSibling("aside-" + random.nextLong()));
            Restores.nightjar(List.of(
                    "backup",
                    "restore",
                    Restores.url(archive),
                    "--history=" + history,
                    "--name=" + member.name,
                    "--data-dir=" + member.volume(),
                    "--initial-advertise-peer-urls=" + member.peerUrl(),
                    EpisodeMember.initialCluster(members)));
        }
        members.forEach(member -> start(member));
        return histories.size() == 1 ? Consent.NONE : Consent.ONE_HISTORY;
    }

    private static List<String> find(String regex, String message) {
        return Pattern.compile(regex)
                .matcher(message)
                .results()
                .map(MatchResult::group)
                .toList();
    }

    private <T> T any(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
