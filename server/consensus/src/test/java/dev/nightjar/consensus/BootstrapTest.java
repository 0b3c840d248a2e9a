/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.Membership.Members;
import dev.nightjar.consensus.jraft.JraftConsensus;
import dev.nightjar.consensus.jraft.RaftFiles;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests bootstrapping a cluster from an initial state, and forcing a new cluster from one of its members. */
@Timeout(300)
class BootstrapTest {
    private static final List<MemberId> MEMBERS = List.of(new MemberId(1), new MemberId(2), new MemberId(3));

    @TempDir
    Path directory;

    private final ChangeSignal changes = new ChangeSignal();
    private final Map<MemberId, RecordingStateMachine> machines = new TreeMap<>();

    private ConsensusConfig config(MemberId member) {
        Path home = directory.resolve(member.toString());
        return ConsensusConfig.of(member, MEMBERS, home.resolve("wal"), home.resolve("snap"), System::nanoTime);
    }

    private Consensus start(MemberId member, Transport transport) throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine(changes::signal);
        machines.put(member, machine);
        return JraftConsensus.start(config(member), machine, transport);
    }

    private RecordingStateMachine machine(MemberId member) {
        return Objects.requireNonNull(machines.get(member));
    }

    private static void write(Consensus leader, String prefix, int count) throws Exception {
        for (int i = 0; i < count; i++) {
            RecordingStateMachine.propose(leader, prefix + i).applied().get(60, TimeUnit.SECONDS);
        }
    }

    /** Bootstraps three members, writes to them, and stops them once all have applied everything. */
    private List<String> runCluster(int beforeSnapshot, int afterSnapshot) throws Exception {
        for (MemberId member : MEMBERS) {
            RaftFiles.bootstrap(config(member), RaftFiles.Origin.FIRST, 0, snapshot -> {
                Files.writeString(
                        Files.createDirectories(snapshot.resolve("nested")).resolve("commands"), "given\n");
                Files.writeString(snapshot.resolve("index"), Long.toString(RaftFiles.Origin.FIRST.index()));
            });
        }
        List<Consensus> running = new ArrayList<>();
        try (LoopbackNetwork network = new LoopbackNetwork()) {
            for (MemberId member : MEMBERS) {
                running.add(start(member, network.transport(member)));
            }
            Consensus leader = changes.await(() -> running.stream()
                    .filter(member -> member.status().isLeader())
                    .findFirst());
            write(leader, "a", beforeSnapshot);
            if (beforeSnapshot > 0) {
                changes.awaitThat(() -> machines.values().stream()
                        .allMatch(machine -> machine.commands().size() == beforeSnapshot + 1));
                for (Consensus member : running) {
                    assertThat(member.snapshot().get(60, TimeUnit.SECONDS)).isGreaterThan(beforeSnapshot);
                }
            }
            write(leader, "b", afterSnapshot);
            changes.awaitThat(() -> machines.values().stream()
                    .allMatch(machine -> machine.commands().size() == beforeSnapshot + afterSnapshot + 1));
            return machine(MEMBERS.getFirst()).commands();
        } finally {
            running.forEach(Consensus::close);
        }
    }

    @Test
    @Tag("full")
    void bootstrapped_members_elect_a_leader_and_keep_the_initial_state() throws Exception {
        assertThat(runCluster(0, 3)).containsExactly("given", "b0", "b1", "b2");
    }

    @ParameterizedTest
    @CsvSource({"0, 5", "5, 0", "5, 5"})
    void forced_new_cluster_keeps_all_entries_and_elects_its_only_member(int beforeSnapshot, int afterSnapshot)
            throws Exception {
        List<String> expected = new ArrayList<>(runCluster(beforeSnapshot, afterSnapshot));
        MemberId last = MEMBERS.getLast();
        for (int run = 0; run < 2; run++) {
            RaftFiles.forceNewCluster(
                    config(last), 0, List.of(ByteBuffer.wrap(("alone " + run).getBytes(StandardCharsets.UTF_8))));
            expected.add("alone " + run);
            for (int start = 0; start < 2; start++) {
                try (Consensus consensus = start(last, Transport.none())) {
                    RecordingStateMachine machine = machine(last);
                    machine.awaitLeading();
                    assertThat(machine.commands()).isEqualTo(expected);
                    assertThat(consensus.membership().members()).isEqualTo(new Members(List.of(last), List.of()));
                    write(consensus, "c", 1);
                    expected.add("c0");
                    assertThat(consensus.snapshot().get(60, TimeUnit.SECONDS)).isPositive();
                }
            }
        }
    }
}
