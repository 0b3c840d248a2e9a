/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.jraft.JraftConsensus;
import dev.nightjar.peer.TestPeers.Peer;
import dev.nightjar.wire.testing.Polling;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs a three-member Raft group over real peer ports. */
@Timeout(240)
class RaftTransportTest {
    private static final List<MemberId> ALL = List.of(new MemberId(1), new MemberId(2), new MemberId(3));

    @TempDir
    Path directory;

    private final Map<MemberId, Member> running = new TreeMap<>();

    private record Member(Peer peer, Consensus consensus, Applied applied) {
        void kill() {
            peer.close();
            consensus.close();
        }
    }

    /** Records the applied numbers. */
    private static final class Applied implements StateMachine {
        final BlockingQueue<Integer> numbers = new LinkedBlockingQueue<>();

        @Override
        public void apply(Entries entries) {
            while (entries.next()) {
                numbers.add(entries.command().getInt());
            }
        }

        @Override
        public CompletableFuture<Void> saveSnapshot(Path snapshot) {
            return CompletableFuture.completedFuture(null);
        }

        @Override
        public void loadSnapshot(Path snapshot, long lastIncludedIndex) {}

        @Override
        public void onLeaderChange(ConsensusStatus status) {}

        @Override
        public void onError(Throwable cause) {}
    }

    private void start(TestPeers peers, MemberId id) throws Exception {
        Peer peer = peers.start(id.value());
        Path home = directory.resolve(id.toString());
        var config = ConsensusConfig.of(id, ALL, home.resolve("wal"), home.resolve("snap"), System::nanoTime)
                .withTiming(new ConsensusConfig.Timing(Duration.ofSeconds(2), Duration.ofMillis(100)));
        var applied = new Applied();
        Consensus consensus = JraftConsensus.start(config, applied, new RaftTransport(peer.network()));
        running.put(id, new Member(peer, consensus, applied));
    }

    private MemberId leader() {
        return Polling.await().until(this::findLeader, Optional::isPresent).orElseThrow();
    }

    private Optional<MemberId> findLeader() {
        return running.entrySet().stream()
                .filter(member -> member.getValue().consensus().status().isLeader())
                .map(Map.Entry::getKey)
                .findFirst();
    }

    /** Proposes a number to the current leader, with retries, and waits until all members have applied it. */
    private void replicate(int number) throws Exception {
        boolean applied = false;
        while (!applied) {
            Member leader = Objects.requireNonNull(running.get(leader()));
            Proposal proposal = (ProposalFailure failure) -> {};
            leader.consensus()
                    .propose(
                            ByteBuffer.allocate(4).putInt(0, number),
                            leader.consensus().status().term(),
                            proposal);
            applied = await(leader, number, 5);
        }
        for (Member member : running.values()) {
            assertThat(await(member, number, 60)).isTrue();
        }
    }

    private static boolean await(Member member, int number, int seconds) throws InterruptedException {
        while (!member.applied().numbers.contains(number)) {
            Integer next = member.applied().numbers.poll(seconds, TimeUnit.SECONDS);
            if (next == null) {
                return false;
            }
            if (next == number) {
                member.applied().numbers.add(next);
            }
        }
        return true;
    }

    @Test
    void replication_survives_a_leader_kill_and_its_restart_on_another_port() throws Exception {
        try (var peers = new TestPeers()) {
            for (MemberId id : ALL) {
                start(peers, id);
            }
            replicate(1);
            MemberId killed = leader();
            Objects.requireNonNull(running.remove(killed)).kill();
            replicate(2);
            start(peers, killed);
            replicate(3);
            running.values().forEach(Member::kill);
        }
    }
}
