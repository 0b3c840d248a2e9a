/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.ArchiveHistories;
import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.backup.ArchiveHistories.Outlived;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.History;
import dev.nightjar.state.cluster.Timeline;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The table of {@link HistoryPolicy}. A history has a letter for each entry, which names its epoch. A lower-case entry
 * changes a key, and an upper-case one does not. A digit is a takeover at that time, which raises the term and the revision.
 * A dot is an entry whose epoch has been forgotten.
 */
class HistoryPolicyTest {

    private static final long SELF = 100;
    private static final long PEER = 101;

    private static History parse(String text) {
        List<History.Epoch> epochs = new ArrayList<>();
        long term = 0;
        long revision = 1;
        for (int i = 0; i < text.length(); i++) {
            char entry = text.charAt(i);
            long id = Character.isDigit(entry) ? Timeline.UNKNOWN : Character.toLowerCase(entry);
            if (entry != '.' && (epochs.isEmpty() || epochs.getLast().id() != id)) {
                epochs.add(new History.Epoch(id, i + 1, revision));
                term++;
            }
            if (id == Timeline.UNKNOWN) {
                term = revision = (entry - '0') * 1_000_000_000L;
            }
            revision += Character.isLowerCase(entry) ? 1 : 0;
        }
        return new History(epochs, term, text.length(), revision);
    }

    /** An abandoned branch starts with a minus sign. {@code a>b} records that epoch a has outlived epoch b. */
    private static ArchiveHistories archive(@Nullable String text) {
        List<String> words = text == null ? List.of() : List.of(text.split(" "));
        return new ArchiveHistories(
                words.stream()
                        .filter(word -> !word.contains(">"))
                        .map(word -> new Copy(0, parse(word.replace("-", "")), word, word.startsWith("-")))
                        .toList(),
                words.stream()
                        .filter(word -> word.contains(">"))
                        .map(word -> new Outlived(word.charAt(0), word.charAt(2)))
                        .collect(Collectors.toSet()));
    }

    private static HistoryPolicy policy(String restore) {
        return StartWorld.policy(0, 3, Map.of("backup-url", "file:///backup", "backup-restore", restore))
                .histories();
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
        an empty archive                               | aaS    |                    |
        a restart                                      | aaS    | aa                 |
        changes that were not uploaded                 | aaaS   | a                  |
        a peer has uploaded since                      | aaS    | aassb              |
        a copy was made after the start                | aaS    | aas1b              |
        a rollback within an epoch                     | aaS    | aaa                | aaa
        a rollback by an epoch                         | aaS    | aab                | aab
        the backup lacks only a change of a lease      | aaS    | aaA                | aaA
        old volumes after a restore                    | aaaS   | a1b                | a1b
        old volumes whose last upload came late        | aaS    | aa a1b             | a1b
        the successor of a late upload                 | a1bS   | aa a1b             |
        a rollback of that successor                   | a1bS   | aa a1bb            | a1bb
        a late upload from before a rollback           | abS    | aa ab              |
        the volume that made that upload               | aaS    | aa ab              | ab
        the earlier of two restores                    | a1bS   | a2c                | a2c
        the later of two restores                      | a2cS   | a1b                |
        a cluster that has seen the newcomer           | aaS    | aa a1b a>b         |
        a rollback of that cluster                     | aaS    | aaa a1b a>b        | aaa
        a rollback of the newcomer                     | a1bS   | aa a1bc a>c        | a1bc
        a cluster that was dropped for the newcomer    | aaS    | -aa a1b a>b        | a1b
        a forced cluster                               | a1S    | -aa                |
        a cluster that was forced again after a drop   | aa2S   | -aa a1b            |
        a new cluster beside a backup                  | S      | aa                 | aa
        an unrelated cluster has written later         | aaS    | aa xxx             |
        a CORRUPT alarm has ended since the upload     | ...bS  | aa                 |
        a rollback to before that                      | aaS    | ...b               | ...b
        an offline restore                             | 1S     | aa                 |
        old volumes after an offline restore           | aaS    | aa 1x              | 1x
        a cluster that has seen a restored copy        | aaS    | aa 1x a>x          |
        """)
    void archive_stops_a_member_that_has_missed_a_branch(
            String name, String began, @Nullable String archive, @Nullable String missed) {
        assertThat(policy("always").findMissed(parse(began), archive(archive)))
                .extracting(Copy::description)
                .containsExactlyElementsOf(Stream.ofNullable(missed).toList());
    }

    @Test
    void never_allows_a_new_history_but_not_an_old_copy() {
        assertThat(policy("never").findMissed(parse("S"), archive("aa"))).isEmpty();
        assertThat(policy("never").findMissed(parse("aS"), archive("aa"))).hasSize(1);
    }

    @Test
    void finding_says_what_each_side_has() {
        Outdated finding = policy("always")
                .toFinding(parse("aaaaS"), archive("a1b").copies().getFirst());

        assertThat(finding.message())
                .contains(
                        "both have the changes up to revision 2; after that, this member has changes up to revision 5,"
                                + " and the backup has changes up to revision 1000000001")
                .contains("--set-aside=0000000000000061-0000000000000062-3 ", "--force-new-cluster");
    }

    @ParameterizedTest
    @CsvSource({"aaa, true, true", "a1b, true, false", "xx, false, false"})
    void settings_lift_only_a_finding_about_a_history_that_may_be_foreign(
            String missed, boolean withNever, boolean withOtherUrl) {
        Outdated finding = policy("always")
                .toFinding(parse("aaS"), archive(missed).copies().getFirst());
        HistoryPolicy otherUrl =
                StartWorld.policy(0, 3, Map.of("backup-url", "file:///other")).histories();

        assertThat(policy("if-exists").applies(finding)).isTrue();
        assertThat(policy("never").applies(finding)).isEqualTo(withNever);
        assertThat(otherUrl.applies(finding)).isEqualTo(withOtherUrl);
    }

    /** The peer is a member, a former member or unknown here, and has this member, has removed it, or neither. */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
        a sole voter from before the cluster grew | aS   | 1 | unknown | aab  | quorum       | has     | true
        and the others have no quorum             | asS  | 1 | unknown | aab  | alone        | has     | true
        and the others have replaced it           | aS   | 1 | unknown | aab  | quorum       | removed | true
        and the operator has forced it            | a1S  | 1 | unknown | aab  | quorum       | has     | false
        a peer that has just joined               | aS   | 1 | unknown | asb  | quorum       | has     | false
        a majority from before the cluster grew   | asS  | 3 | unknown | aab  | quorum       | has     | true
        one forgotten voter against a quorum      | asS  | 3 | unknown | aab  | alone        | has     | false
        a cluster that does not know this member  | aS   | 1 | unknown | aab  | quorum       | neither | false
        an unrelated cluster with the same ID     | aS   | 1 | unknown | xx   | quorum       | has     | false
        a former member                           | aS   | 1 | removed | aab  | quorum       | has     | false
        a member that was rolled back             | aabS | 3 | member  | ar   | early quorum | neither | false
        the only member that was not rolled back  | aS   | 3 | member  | aa   | early        | has     | true
        and the quorum has changes of its own     | abS  | 3 | member  | aa   | early        | has     | false
        and the quorum was already serving        | aS   | 3 | member  | aa   | alone        | has     | false
        a member that lags                        | aaS  | 3 | member  | a    | early        | has     | false
        """)
    void peer_stops_a_member_that_was_rolled_back(
            String name,
            String began,
            int voters,
            String known,
            String history,
            String state,
            String knows,
            boolean stops) {
        List<Member> members = new ArrayList<>(List.of(StartWorld.member(PEER, 1)));
        if (knows.equals("has")) {
            members.add(StartWorld.member(SELF, 0));
        }
        var cluster = new MembersClient.Cluster(StartWorld.CLUSTER_ID, members, List.of(), "", 0);
        PeerState.Running peer = state.contains("quorum")
                ? new PeerState.Quorum(cluster, List.of(), parse(history), knows.equals("removed"))
                : new PeerState.NoQuorum(cluster, parse(history), knows.equals("removed"));
        var own = new HistoryPolicy.Membership(
                known.equals("member") ? Set.of(SELF, PEER) : Set.of(SELF),
                known.equals("removed") ? Set.of(PEER) : Set.of(),
                voters);

        Outdated finding =
                policy("always").check(parse(began), SELF, own, StartWorld.url(1), peer, state.contains("early"));

        assertThat(finding != null).isEqualTo(stops);
    }
}
