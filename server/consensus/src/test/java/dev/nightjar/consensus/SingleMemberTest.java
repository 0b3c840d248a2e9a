/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.jraft.JraftConsensus;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@AlsoWithWindowsRules
class SingleMemberTest {
    private static final MemberId SELF = new MemberId(0xabcdL);

    @TempDir
    Path directory;

    private ConsensusConfig config() {
        return ConsensusConfig.of(
                SELF, List.of(SELF), directory.resolve("wal"), directory.resolve("snap"), System::nanoTime);
    }

    private Consensus start(RecordingStateMachine machine) throws Exception {
        return JraftConsensus.start(config(), machine, Transport.none());
    }

    @Test
    void bootstrapped_member_keeps_its_initial_state() throws Exception {
        RaftFiles.bootstrap(config(), RaftFiles.Origin.FIRST, 0, snapshot -> {
            Path nested = Files.createDirectories(snapshot.resolve("nested"));
            Files.writeString(nested.resolve("commands"), "given\n");
            Files.writeString(snapshot.resolve("index"), Long.toString(RaftFiles.Origin.FIRST.index()));
        });
        for (int run = 0; run < 2; run++) {
            RecordingStateMachine machine = new RecordingStateMachine();
            try (Consensus consensus = start(machine)) {
                machine.awaitLeading();
                assertThat(RecordingStateMachine.propose(consensus, "life " + run)
                                .applied()
                                .get())
                        .isGreaterThan(RaftFiles.Origin.FIRST.index());
                assertThat(machine.commands()).startsWith("given", "life 0").endsWith("life " + run);
            }
        }
    }

    @Test
    void single_member_elects_itself_and_applies_proposals() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(machine)) {
            machine.awaitLeading();
            List<Long> indexes = new ArrayList<>();
            for (int i = 0; i < 10; i++) {
                indexes.add(RecordingStateMachine.propose(consensus, "c" + i)
                        .applied()
                        .get());
            }
            assertThat(indexes).isSorted().doesNotHaveDuplicates();
            assertThat(machine.commands()).hasSize(10).startsWith("c0").endsWith("c9");
            assertThat(consensus.readBarrier(Duration.ofMinutes(1)).get()).isGreaterThanOrEqualTo(indexes.getLast());
            assertThat(consensus.status().isLeader()).isTrue();
            assertThat(consensus.status().leader()).isEqualTo(SELF);
        }
    }

    @Test
    void restarted_member_replays_its_log() throws Exception {
        RecordingStateMachine before = new RecordingStateMachine();
        try (Consensus consensus = start(before)) {
            before.awaitLeading();
            for (int i = 0; i < 100; i++) {
                RecordingStateMachine.propose(consensus, "c" + i).applied().get();
            }
        }
        RecordingStateMachine after = new RecordingStateMachine();
        try (Consensus consensus = start(after)) {
            after.awaitLeading();
            assertThat(after.commands()).isEqualTo(before.commands());
            assertThat(consensus.status().term()).isGreaterThan(1);
        }
    }
}
