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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Members that begin with the same state, and what is left of them. */
@Timeout(300)
class FoundedClusterTest {
    private static final List<MemberId> MEMBERS = List.of(new MemberId(1), new MemberId(2), new MemberId(3));

    @TempDir
    Path directory;

    private final Changes changes = new Changes();
    private final Map<MemberId, RecordingStateMachine> machines = new TreeMap<>();

    private ConsensusConfig config(MemberId member) {
        Path home = directory.resolve(member.toString());
        return ConsensusConfig.of(member, MEMBERS, home.resolve("wal"), home.resolve("snap"), System::nanoTime);
    }

    private Consensus start(MemberId member, Transport transport) throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine(changes::happened);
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

    /** Founds three members, writes to them, and stops them once all have all of it. */
    private List<String> live(int beforeSnapshot, int afterSnapshot) throws Exception {
        for (MemberId member : MEMBERS) {
            RaftFiles.bootstrap(config(member), snapshot -> {
                Files.writeString(
                        Files.createDirectories(snapshot.resolve("nested")).resolve("commands"), "given\n");
                Files.writeString(snapshot.resolve("index"), Long.toString(RaftFiles.BOOTSTRAP_INDEX));
            });
        }
        List<Consensus> running = new ArrayList<>();
        try (LoopbackNetwork network = new LoopbackNetwork()) {
            for (MemberId member : MEMBERS) {
                running.add(start(member, network.transport(member)));
            }
            Consensus leader = changes.await(() ->
                    running.stream().filter(member -> member.status().leading()).findFirst());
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
    void members_that_are_founded_with_the_same_state_elect_a_leader_and_go_on_from_there() throws Exception {
        assertThat(live(0, 3)).containsExactly("given", "b0", "b1", "b2");
    }

    @ParameterizedTest
    @CsvSource({"0, 5", "5, 0", "5, 5"})
    void one_that_leaves_the_others_has_all_that_there_was_and_leads(int beforeSnapshot, int afterSnapshot)
            throws Exception {
        List<String> expected = new ArrayList<>(live(beforeSnapshot, afterSnapshot));
        MemberId last = MEMBERS.getLast();
        for (int life = 0; life < 2; life++) {
            RaftFiles.forceNewCluster(
                    config(last), List.of(ByteBuffer.wrap(("alone " + life).getBytes(StandardCharsets.UTF_8))));
            expected.add("alone " + life);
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
