/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.ArchiveHistories;
import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.Version;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerProtocol;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.History;
import dev.nightjar.state.cluster.History.Epoch;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The table of {@link StartPolicy}. The member is pod 0 unless its flags start with another ordinal, and is followed by the
 * replica count. Its volume ends at revision and index 50. Peers that a row does not name are silent, and one with {@code <}
 * dials the member. A history of the archive is given by its last revision, and has the voters 0 to 2.
 */
class StartPolicyTest {

    private static final long SELF = 100;
    private static final long TERM = 5;
    private static final String NAME = "%016x/%016x/";

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        0/3                      | data    | 1=quorum                  | Start
        0/3                      | data    |                           | Start
        0/3                      | data    | 1=empty 2=empty           | Start
        0/3                      | data    | 1=foreign                 | Start
        0/3                      | data    | 1=removed                 | MoveAside
        0/3                      | data    | 1=removed-alone 2=data:50 | MoveAside
        0/3                      | restored| 1=removed-alone           | Start
        0/3                      | restored| 1=removed                 | Refuse.*only copy
        0/3                      | data    | 1=rebuilt                 | Refuse.*only copy.*--set-aside=
        0/3                      | data    | 1=rolled-back             | Start
        0/3                      | outdated| 1=quorum                  | Wait.*finding. remedy
        0/3                      | outdated| 1=removed                 | MoveAside
        0/3 initial-cluster-state=new     | outdated |                 | Refuse.*finding. remedy
        0/3 set-aside=0000000000000001-0000000000000001-51 | outdated |                 | MoveAside
        0/3 set-aside=0000000000000001-0000000000000002-10 | data     | 1=quorum        | MoveAside
        0/3 set-aside=0000000000000001-0000000000000001-50 | data     |                 | Start
        0/3 set-aside=0000000000000003-0000000000000002-10 | data     |                 | Start
        0/3 set-aside=0000000000000001-0000000000000001-51 | handled  |                 | Start
        3/3 read-replica=true    | data    | 1=rebuilt                 | MoveAside
        0/3                      | joining | 1=quorum                  | Start
        0/3                      | joining | 1=empty                   | Start
        0/3                      | joining | 1=empty 2=joining         | Discard
        0/3                      | joining | 1=rebuilt                 | Discard
        0/3                      | empty   | 1=quorum                  | Join
        3/3 read-replica=true    | empty   | 1=quorum                  | Join
        3/3 read-replica=true    | empty   | 0=empty 1=empty 2=empty   | Wait.*waiting for n-0 to bootstrap
        1/1                      | empty   | 0=quorum                  | Refuse.*does not list n-1
        0/3                      | empty   | 1=empty 2=empty           | Form
        1/3                      | empty   | 0=empty 2=empty           | Wait.*waiting for n-0 to bootstrap
        0/3                      | empty   | 1=empty                   | Wait.*n-2 does not respond
        0/3                      | empty   | 1=empty 2=data:60         | Wait.*n-2 has data .*revision 60.*--force-new-cluster
        0/3                      | empty   | 1=empty 2=joining         | Wait.*restart it
        0/3                      | empty   | 1=empty 2=other-flags     | Wait.*another --name
        0/1                      | empty   | 0=other-flags             | Wait.*another process
        0/1                      | empty   | <1=quorum                 | Join
        0/1                      | empty   | <1=data:60                | Wait.*connects to this member
        0/1                      | empty   | <1=silent                 | Wait.*connects to this member
        0/1                      | empty   | <1=foreign                | Form
        0/1                      | empty   | <3=replica:60             | Wait.*read replica
        0/1                      | other   |                           | Wait.*n-0 has data in /v/default.etcd
        0/3                      | other   | 1=quorum                  | Join
        0/3                      | empty   | 1=empty 2=other-data      | Wait.*n-2 has data in /v/default.etcd
        0/3                      | empty   | 1=empty 2=removed-data    | Wait.*which it has moved aside
        0/1 standby-of=http://e:1| other   | <3=replica:60             | Form
        0/3 initial-cluster-state=new | empty | 1=quorum               | Start
        """)
    void without_a_backup(String flags, String volume, @Nullable String peers, String expected) {
        check(flags, volume, peers, "missing", expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        0/3 backup-restore=always    | 1=empty 2=empty               | 60         | Restore.*revision=60
        0/3 backup-restore=always    | 1=empty                       | 60         | Wait.*n-2 does not respond
        0/3 backup-restore=always    | 1=quorum                      | unreadable | Join
        0/3 backup-restore=always    | 1=empty 2=empty               | unreadable | Refuse.*HTTP 403
        0/3 backup-restore=always    | 1=empty 2=empty               | none       | Refuse.*holds no backup
        0/3 backup-restore=if-exists | 1=empty 2=empty               | none       | Form
        0/3 backup-restore=if-exists | 1=empty 2=empty               | missing    | Refuse.*no such bucket
        0/3 backup-restore=never     | 1=empty 2=empty               | 60         | Form
        0/3                          | 1=empty 2=empty               | 60         | Refuse.*--backup-restore=never
        0/3                          | 1=empty 2=empty               | unreadable | Refuse.*cannot be read
        0/3                          | 1=empty 2=empty               | missing    | Form
        0/3 backup-restore=always    | 1=empty 2=other-data          | 60         | Wait.*default.etcd
        0/3 backup-restore=always    | 1=empty 2=removed-data        | 60         | Restore
        0/3 backup-restore=always    | 1=empty 2=empty <3=replica:60 | 60         | Restore
        0/3 backup-restore=always    | 1=empty 2=empty <3=replica:61 | 60         | Wait.*read replica.*history=h/e60/60
        0/1 backup-restore=always    | 1=quorum                      | 60         | Join
        0/1 backup-restore=always    | 1=data:70 2=empty             | 60         | Wait.*revision 70
        0/1 backup-restore=always    | 1=empty                       | 60         | Wait.*n-2.*not in --initial-cluster.*history=h/e60/60
        0/1 backup-restore=always    | 1=empty 2=empty               | 60         | Restore
        0/1 backup-restore=always    |                               | elsewhere  | Restore
        0/1 backup-restore=always    | 4=foreign                     | elsewhere  | Wait.*is still running
        0/3 backup-restore=always    | 1=empty 2=empty               | 60 70      | Refuse.*history=h/e60/60 .*history=h/e70/70
        0/3 backup-restore=always    | 1=empty 2=empty               | 60 -70     | Restore.*revision=60
        0/3 backup-restore=always backup-restore-history=h/e70/70 | 1=empty 2=empty | 60 -70 | Restore.*revision=70
        0/3 backup-restore=always backup-restore-history=h/e70/69 | 1=empty 2=empty | 60 70  | Refuse.*more than one
        0/3 backup-restore=always backup-restore-history=h/e70/69 | 1=empty 2=empty | 60 -70 | Refuse.*does not match any history
        0/3 backup-restore=always backup-restore-history=h/old/10 | 1=empty 2=empty | 60     | Restore
        0/3 backup-restore=always backup-restore-history=typo     | 1=empty 2=empty | 60     | Refuse.*does not match any history
        0/1 backup-restore=always backup-restore-history=h/e60/60 |                 | 60     | Restore
        0/1 backup-restore=always backup-restore-history=h/old/10 |                 | 60     | Wait
        0/1 backup-restore=always backup-restore-history=h/e60/60 | 1=foreign       | 60     | Wait.*is still running
        0/1 backup-restore=always initial-cluster-state=new       |                 | elsewhere | Restore
        0/1 backup-restore=always initial-cluster-state=new       | 1=quorum        | 60     | Refuse.*is still running
        0/1 initial-cluster-state=new                             |                 | 60     | Refuse.*holds a backup
        0/1 initial-cluster-state=new                             |                 | unreadable | Refuse.*cannot be read
        0/1 initial-cluster-state=new                             |                 | none   | Form
        0/1 initial-cluster-state=new backup-restore=never        |                 | 60     | Form
        0/3 initial-cluster-state=new                             |                 | 60     | Start
        """)
    void empty_member_with_a_backup(String flags, @Nullable String peers, String archive, String expected) {
        check(flags + " backup-url=file:///backup", "empty", peers, archive, expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        true  | data    | 1=empty 2=empty |            | Force.abandoned=.., knownRevision=0, losesChanges=false
        true  | data    | 1=data:50       | 50         | Force.abandoned=.., knownRevision=0, losesChanges=false
        true  | data    | 1=data:60       |            | Refuse.*revision 60.; use --force-new-cluster on that member.*=at-50
        true  | data    |                 | 60         | Refuse.*from revision 50.*up to revision 60.*restore it instead.*=at-50-60
        true  | data    |                 | diverged   | Refuse.*up to revision 30.*up to revision 50.*up to revision 49.*=at-50-49
        true  | data    |                 | -60 40     | Force.abandoned=.., knownRevision=0, losesChanges=false
        true  | data    |                 | unreadable | Refuse.*cannot be read.*=at-50
        at-50-60 | data | 1=data:60       | 60         | Force.*knownRevision=60, losesChanges=true
        at-50-60 | outdated |             | 65         | Refuse.*=at-50-65
        at-50 | handled |                 | unreadable | Force.*losesChanges=true
        at-49 | data    |                 |            | Start.*has already been used.*=at-50
        true  | handled |                 |            | Start.*has already been used.*=at-50
        true  | handled |                 | 60         | Start.*has already been used.*up to revision 60.*=at-50-60
        true  | handled | 1=data:60       |            | Start.*has already been used.*use --force-new-cluster on that member.*=at-50
        true  | outdated|                 |            | Refuse.*earlier start has found.*=at-50
        at-50 | outdated|                 |            | Force.*knownRevision=70, losesChanges=true
        at-50 | data    | 1=quorum        |            | Start.*has a quorum
        true  | data    | 1=removed       |            | MoveAside
        true  | data    | 1=rebuilt       |            | Refuse.*only copy
        true  | data    | 1=foreign       |            | Start.*have a quorum
        true  | joining | 1=empty 2=empty | 60         | Refuse.*has none.*restore the backup
        true  | empty   | 1=empty 2=empty |            | Refuse.*has none
        true  | empty   | 1=quorum        |            | Join
        at-50 | empty   | 1=empty 2=empty |            | Form
        """)
    void forced_member(String force, String volume, @Nullable String peers, @Nullable String archive, String expected) {
        String backup = archive == null ? "" : " backup-url=file:///backup";
        check(
                "0/3 force-new-cluster=" + force + backup,
                volume,
                peers,
                archive == null ? "missing" : archive,
                expected);
    }

    @ParameterizedTest
    @CsvSource({
        "true, '', Force",
        "true, backup-url=file:///backup, Refuse.*nightjar backup restore",
        "at-50-60, backup-url=file:///backup, Force"
    })
    void forced_member_that_does_not_join_by_itself_asks_only_its_backup(String force, String backup, String expected) {
        check(
                "0/3 initial-cluster-state=new force-new-cluster=" + force + " " + backup,
                "data",
                "1=quorum",
                "60",
                expected);
    }

    @Test
    void first_member_listens_before_it_forms_a_cluster() {
        var evidence = new Evidence(data("empty"), Map.of(), Set.of(), false, null);

        assertThat(StartWorld.policy(0, 1, Map.of()).decide(evidence))
                .asString()
                .contains("waiting briefly");
    }

    private static void check(String flags, String volume, @Nullable String peers, String archive, String expected) {
        int ordinal = flags.charAt(0) - '0';
        int count = flags.charAt(2) - '0';
        Map<String, String> more = Stream.of(flags.replace("h/old/", NAME.formatted(0, 1))
                        .replace("h/e70/", NAME.formatted(0, 70))
                        .replace("h/e60/", NAME.formatted(0, 60))
                        .split(" +"))
                .skip(1)
                .map(flag -> flag.split("=", 2))
                .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
        Map<Integer, PeerState> states = new HashMap<>();
        Set<Integer> callers = new HashSet<>();
        for (String peer : peers == null ? List.<String>of() : List.of(peers.split(" "))) {
            int equals = peer.indexOf('=');
            int other = peer.charAt(equals - 1) - '0';
            states.put(other, state(peer.substring(equals + 1), other, count));
            if (peer.startsWith("<")) {
                callers.add(other);
            }
        }
        var world = new StartWorld(
                data(volume),
                volume.equals("restored") ? takeOver(40, 50) : at(50),
                other -> states.getOrDefault(other, PeerState.Silent.TIMEOUT),
                callers,
                archive(archive));

        assertThat(world.decide(StartWorld.policy(ordinal, count, more))
                        .toString()
                        .replace(NAME.formatted(0, 60), "h/e60/")
                        .replace(NAME.formatted(0, 70), "h/e70/"))
                .containsPattern("^" + expected);
    }

    private static History at(long revision) {
        return fork(55, revision, revision);
    }

    /** Returns a history that continues in another epoch after an index, if it gets that far. */
    private static History fork(long after, long epoch, long revision) {
        return new History(List.of(new Epoch(1, 1, 1), new Epoch(epoch, after + 1, after)), TERM, revision, revision);
    }

    private static History takeOver(long after, long revision) {
        List<Epoch> epochs =
                List.of(new Epoch(1, 1, 1), new Epoch(0, after + 1, after), new Epoch(9, after + 2, after));
        return new History(epochs, TERM + 1, revision, revision);
    }

    private static Evidence.Data data(String volume) {
        boolean isEmpty = volume.equals("empty") || volume.equals("other");
        return new Evidence.Data(
                isEmpty ? null : new Identity(StartWorld.CLUSTER_ID, new MemberId(SELF)),
                !isEmpty && !volume.equals("joining"),
                null,
                volume.equals("outdated") ? new Outdated("", 70, "finding", "remedy") : null,
                volume.equals("handled"),
                volume.equals("handled"),
                volume.equals("other") ? "/v/default.etcd" : "",
                "");
    }

    private static PeerState state(String text, int ordinal, int count) {
        StartPolicy peer = StartWorld.policy(ordinal, count, Map.of());
        Member member = StartWorld.member(SELF + 1 + ordinal, ordinal);
        var with = cluster(StartWorld.CLUSTER_ID, List.of(StartWorld.member(SELF, 0), member), List.of());
        var without = cluster(StartWorld.CLUSTER_ID, List.of(member), List.of());
        String[] parts = text.split(":", -1);
        return switch (parts[0]) {
            case "silent" -> PeerState.Silent.TIMEOUT;
            case "empty" -> StartWorld.empty(peer, "", "");
            case "other-flags" -> new PeerState.Empty("other", "other", "", "");
            case "other-data" -> StartWorld.empty(peer, "/v/default.etcd", "");
            case "removed-data" -> StartWorld.empty(peer, "", "/v/data/member.removed");
            case "joining" -> new PeerState.Joining();
            case "quorum" -> new PeerState.Quorum(with, List.of(), at(60), false);
            case "removed" -> new PeerState.Quorum(without, List.of(), at(60), true);
            case "removed-alone" -> new PeerState.NoQuorum(without, at(60), true);
            case "rebuilt" -> new PeerState.Quorum(without, List.of(), takeOver(40, 60), false);
            case "rolled-back" -> new PeerState.Quorum(without, List.of(), fork(40, 9, 60), false);
            case "foreign" -> new PeerState.Quorum(cluster(8, List.of(member), List.of()), List.of(), at(60), false);
            case "data" -> new PeerState.NoQuorum(with, at(Long.parseLong(parts[1])), false);
            case "replica" ->
                new PeerState.NoQuorum(
                        cluster(with.id(), with.members(), List.of(member)), at(Long.parseLong(parts[1])), false);
            default -> throw new IllegalArgumentException(text);
        };
    }

    private static MembersClient.Cluster cluster(long id, List<Member> members, List<Member> replicas) {
        return new MembersClient.Cluster(id, members, replicas, Version.NIGHTJAR, PeerProtocol.VERSION);
    }

    /** A negative revision stands for an abandoned history. */
    private static Evidence.Backup archive(String text) {
        List<Copy> copies = switch (text) {
            case "none", "missing", "unreadable" -> List.of();
            case "elsewhere" -> List.of(copy(at(60), false));
            case "diverged" -> List.of(copy(fork(30, 9, 49), false));
            default ->
                Stream.of(text.split(" "))
                        .map(Long::parseLong)
                        .map(revision -> copy(at(Math.abs(revision)), revision < 0))
                        .toList();
        };
        List<List<ServerUrl>> voters = (text.equals("elsewhere") ? IntStream.range(4, 7) : IntStream.range(0, 3))
                .mapToObj(voter -> List.of(StartWorld.url(voter)))
                .toList();
        return new Evidence.Backup(
                Map.of("missing", "no such bucket", "unreadable", "HTTP 403").getOrDefault(text, ""),
                !text.equals("missing"),
                new ArchiveHistories(copies, Set.of()),
                copies.stream().filter(copy -> !copy.isAbandoned()).toList(),
                copies.stream().collect(Collectors.toMap(copy -> copy, _ -> voters)));
    }

    private static Copy copy(History history, boolean isAbandoned) {
        return new Copy(0, history, "revision " + history.revision(), isAbandoned);
    }
}
