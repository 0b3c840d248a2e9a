/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.RecordingStateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests a member under disk failures, state machine failures, overload and concurrent shutdown. */
class FailStopTest {
    private static final MemberId SELF = new MemberId(7);
    private static final Set<ProposalFailure> NOT_WRITTEN =
            EnumSet.of(ProposalFailure.NOT_LEADER, ProposalFailure.OVERLOADED);

    @TempDir
    Path directory;

    private final FaultyFileSystem logFiles = new FaultyFileSystem();
    private final FaultyFileSystem voteFiles = new FaultyFileSystem();

    private ConsensusConfig config() {
        return ConsensusConfig.of(
                SELF, List.of(SELF), directory.resolve("wal"), directory.resolve("snap"), System::nanoTime);
    }

    private Consensus start(RecordingStateMachine machine, FaultyFileSystem log, FaultyFileSystem vote)
            throws IOException {
        return JraftConsensus.start(MemberDisks.mount(config(), log, vote), machine, Transport.none());
    }

    private static ProposalFailure failureOf(CompletableFuture<?> future) throws Exception {
        try {
            future.get(60, TimeUnit.SECONDS);
            throw new AssertionError("did not fail");
        } catch (ExecutionException e) {
            if (e.getCause() instanceof ConsensusException cause) {
                return cause.failure();
            }
            throw e;
        }
    }

    @ParameterizedTest
    @EnumSource(FaultyFileSystem.Fault.class)
    void disk_error_stops_the_member_without_losing_acknowledged_entries(FaultyFileSystem.Fault fault)
            throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(machine, logFiles, voteFiles)) {
            machine.awaitLeading();
            for (int i = 0; i < 10; i++) {
                RecordingStateMachine.propose(consensus, "c" + i).applied().get(60, TimeUnit.SECONDS);
            }
            logFiles.failNext(fault);
            CompletableFuture<Long> failing =
                    RecordingStateMachine.propose(consensus, "hit").applied();
            assertThat(failureOf(failing)).isIn(ProposalFailure.STOPPED, ProposalFailure.LEADERSHIP_LOST);
            machine.awaitFailure();
            assertThat(machine.failure()).isInstanceOf(IOException.class);
            assertThat(failureOf(
                            RecordingStateMachine.propose(consensus, "late").applied()))
                    .isEqualTo(ProposalFailure.STOPPED);
            assertThat(failureOf(consensus.readBarrier(Duration.ofMinutes(1)))).isEqualTo(ProposalFailure.STOPPED);
            assertThat(failureOf(consensus.snapshot())).isEqualTo(ProposalFailure.STOPPED);
            assertThat(failureOf(consensus.transferLeadership(SELF))).isEqualTo(ProposalFailure.STOPPED);
            assertThat(consensus.status().isLeader()).isFalse();
        }
        RecordingStateMachine after = new RecordingStateMachine();
        try (Consensus consensus = start(after, logFiles.crash(new Random(1)), voteFiles.copy())) {
            after.awaitLeading();
            assertThat(consensus.status().isLeader()).isTrue();
            assertThat(after.commands()).startsWith("c0", "c1", "c2", "c3", "c4", "c5", "c6", "c7", "c8", "c9");
        }
    }

    @Test
    void failed_vote_write_stops_the_member() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        voteFiles.failNext(FaultyFileSystem.Fault.ERROR);
        try (Consensus consensus = start(machine, logFiles, voteFiles)) {
            machine.awaitFailure();
            assertThat(machine.failure()).isInstanceOf(IOException.class);
            assertThat(consensus.status().isLeader()).isFalse();
            assertThat(machine.changes()).noneMatch(status -> status.isLeader());
        }
    }

    @Test
    void corrupt_vote_file_prevents_startup() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(machine, logFiles, voteFiles)) {
            machine.awaitLeading();
            assertThat(consensus.status().term()).isEqualTo(1);
        }
        Path vote = directory.resolve("snap/vote");
        FaultyFileSystem damaged = voteFiles.copy();
        damaged.flip(vote, damaged.content(vote).length - 1, 1);
        assertThatThrownBy(() -> start(new RecordingStateMachine(), logFiles.copy(), damaged))
                .isInstanceOf(LogCorruptException.class);
    }

    @Test
    void corrupt_log_prevents_startup_and_reports_file_and_offset() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine();
        try (Consensus consensus = start(machine, logFiles, voteFiles)) {
            machine.awaitLeading();
            for (int i = 0; i < 10; i++) {
                RecordingStateMachine.propose(consensus, "c" + i).applied().get(60, TimeUnit.SECONDS);
            }
        }
        String segment = logFiles.list(directory.resolve("wal")).stream()
                .filter(name -> name.startsWith("log-"))
                .findFirst()
                .orElseThrow();
        FaultyFileSystem damaged = logFiles.copy();
        damaged.flip(directory.resolve("wal").resolve(segment), 40, 1);
        assertThatThrownBy(() -> start(new RecordingStateMachine(), damaged, voteFiles.copy()))
                .isInstanceOf(LogCorruptException.class)
                .hasMessageContaining(segment)
                .hasMessageContaining("offset 32");
    }

    @Test
    void exception_in_apply_stops_the_member() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine() {
            @Override
            public void apply(Entries entries) {
                if (!commands().isEmpty()) {
                    entries.next();
                    throw new IllegalStateException("broken");
                }
                super.apply(entries);
            }
        };
        List<CompletableFuture<Long>> later = new ArrayList<>();
        try (Consensus consensus = start(machine, logFiles, voteFiles)) {
            machine.awaitLeading();
            RecordingStateMachine.propose(consensus, "good").applied().get(60, TimeUnit.SECONDS);
            CompletableFuture<Long> bad =
                    RecordingStateMachine.propose(consensus, "bad").applied();
            for (int i = 0; i < 20; i++) {
                later.add(RecordingStateMachine.propose(consensus, "rest").applied());
            }
            machine.awaitFailure();
            assertThat(machine.failure()).hasMessage("broken");
            // The proposal was delivered with its entry, so completing it is up to the state machine.
            assertThat(bad).isNotDone();
            for (CompletableFuture<Long> future : later) {
                // Later proposals may arrive after the member has stepped down.
                assertThat(failureOf(future))
                        .isIn(ProposalFailure.STOPPED, ProposalFailure.LEADERSHIP_LOST, ProposalFailure.NOT_LEADER);
            }
        }
    }

    @Test
    void unconsumed_entries_stop_the_member() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine() {
            @Override
            public void apply(Entries entries) {}
        };
        try (Consensus consensus = start(machine, logFiles, voteFiles)) {
            machine.awaitLeading();
            CompletableFuture<Long> proposal =
                    RecordingStateMachine.propose(consensus, "c").applied();
            machine.awaitFailure();
            assertThat(machine.failure()).hasMessage("the state machine did not consume all entries");
            assertThat(failureOf(proposal)).isEqualTo(ProposalFailure.STOPPED);
        }
    }

    @Test
    void exception_on_leader_change_stops_the_member() throws Exception {
        RecordingStateMachine machine = new RecordingStateMachine() {
            @Override
            public synchronized void onLeaderChange(ConsensusStatus status) {
                throw new IllegalStateException("no such leader");
            }
        };
        try (Consensus consensus = start(machine, logFiles, voteFiles)) {
            machine.awaitFailure();
            assertThat(machine.failure()).hasMessage("no such leader");
            assertThat(failureOf(RecordingStateMachine.propose(consensus, "c").applied()))
                    .isEqualTo(ProposalFailure.STOPPED);
        }
    }

    @Test
    void proposals_over_the_limit_are_rejected_until_capacity_is_released() throws Exception {
        CountDownLatch release = new CountDownLatch(1);
        RecordingStateMachine machine = new RecordingStateMachine() {
            @Override
            public void apply(Entries entries) {
                try {
                    release.await();
                } catch (InterruptedException e) {
                    throw new IllegalStateException(e);
                }
                super.apply(entries);
            }
        };
        ConsensusConfig config = config().withLimits(new ConsensusConfig.Limits(1 << 20, 100, 4, 300, 1 << 20));
        try (Consensus consensus =
                JraftConsensus.start(MemberDisks.mount(config, logFiles, voteFiles), machine, Transport.none())) {
            machine.awaitLeading();
            List<CompletableFuture<Long>> accepted = new ArrayList<>();
            for (int i = 0; i < 4; i++) {
                accepted.add(RecordingStateMachine.propose(consensus, "c" + i).applied());
            }
            for (int i = 0; i < 100; i++) {
                assertThat(failureOf(
                                RecordingStateMachine.propose(consensus, "x").applied()))
                        .isEqualTo(ProposalFailure.OVERLOADED);
            }
            accepted.add(
                    RecordingStateMachine.proposeUrgent(consensus, "urgent").applied());
            release.countDown();
            for (CompletableFuture<Long> future : accepted) {
                future.get(60, TimeUnit.SECONDS);
            }
            RecordingStateMachine.propose(consensus, "after").applied().get(60, TimeUnit.SECONDS);
            assertThat(machine.commands()).containsExactly("c0", "c1", "c2", "c3", "urgent", "after");
            assertThatThrownBy(() -> RecordingStateMachine.propose(consensus, "y".repeat(101)))
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void proposal_window_also_limits_bytes() throws Exception {
        ProposalWindow window = new ProposalWindow(10, 300);
        Proposal proposal = _ -> {};
        ProposalWindow.Permit first = Objects.requireNonNull(window.tryAcquire(proposal, 100));
        ProposalWindow.Permit second = Objects.requireNonNull(window.tryAcquire(proposal, 200));
        assertThat(window.tryAcquire(proposal, 1)).isNull();
        second.deliver();
        Objects.requireNonNull(window.tryAcquire(proposal, 1)).deliver();
        assertThat(window.awaitEmpty(Duration.ofMillis(20))).isFalse();
        first.deliver();
        assertThat(window.awaitEmpty(Duration.ofMillis(20))).isTrue();
    }

    @Test
    @Tag("full")
    void close_under_load_completes_every_proposal_once() throws Exception {
        for (int round = 0; round < Integer.getInteger("nightjar.rounds", 1); round++) {
            RecordingStateMachine machine = new RecordingStateMachine();
            Consensus consensus = start(machine, new FaultyFileSystem(), new FaultyFileSystem());
            machine.awaitLeading();
            List<CompletableFuture<Long>> proposals = new ArrayList<>();
            CompletableFuture<Void> load = CompletableFuture.runAsync(() -> {
                for (int i = 0; i < 20_000; i++) {
                    proposals.add(
                            RecordingStateMachine.propose(consensus, "c" + i).applied());
                }
            });
            machine.awaitCommands(500);
            consensus.close();
            Set<String> applied = new HashSet<>(machine.commands());
            load.get(60, TimeUnit.SECONDS);
            assertThat(machine.commands()).hasSameSizeAs(applied);
            for (int i = 0; i < proposals.size(); i++) {
                CompletableFuture<Long> proposal = proposals.get(i);
                proposal.exceptionally(_ -> null).get(60, TimeUnit.SECONDS);
                if (!proposal.isCompletedExceptionally()) {
                    assertThat(applied).contains("c" + i);
                } else if (NOT_WRITTEN.contains(failureOf(proposal))) {
                    assertThat(applied).doesNotContain("c" + i);
                }
            }
            consensus.close();
        }
    }
}
