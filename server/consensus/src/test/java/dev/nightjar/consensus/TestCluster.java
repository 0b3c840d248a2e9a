/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import dev.nightjar.consensus.jraft.MemberDisks;
import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** An in-process cluster whose members are numbered from 1. */
final class TestCluster implements AutoCloseable {
    /** Keeps the leader stable through pauses of several seconds, which most tests rely on. */
    static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(4);

    private static final ConsensusConfig.Timing STABLE_TIMING =
            new ConsensusConfig.Timing(ELECTION_TIMEOUT, Duration.ofMillis(200));

    private static final ConsensusConfig.Timing FAST_TIMING =
            new ConsensusConfig.Timing(Duration.ofMillis(800), Duration.ofMillis(80));

    /** Long enough that any election in a test must have been an early one. */
    private static final ConsensusConfig.Timing NO_TIMEOUT_TIMING =
            new ConsensusConfig.Timing(Duration.ofMinutes(10), Duration.ofMillis(200));

    final LoopbackNetwork network = new LoopbackNetwork();
    final ChangeSignal changes = new ChangeSignal();

    /** Completed snapshot transfers, as {@code 1 sent to 2} and {@code 2 received from 1}. */
    final List<String> transfers = new CopyOnWriteArrayList<>();

    private final Path directory;
    private final ConsensusConfig.Timing timing;
    private final List<MemberId> voters;
    private final Map<MemberId, Consensus> running = new ConcurrentSkipListMap<>();
    final Map<MemberId, MemberDisks> disks;
    private final Map<MemberId, RecordingStateMachine> machines = new ConcurrentSkipListMap<>();

    TestCluster(Path directory, int size) throws IOException {
        this(directory, size, new ConcurrentSkipListMap<>());
    }

    /** Starts a cluster on existing disks. */
    TestCluster(Path directory, int size, Map<MemberId, MemberDisks> disks) throws IOException {
        this(directory, size, disks, STABLE_TIMING);
    }

    /** Starts a cluster with a short election timeout, for tests that tolerate spurious elections. */
    static TestCluster withFastElections(Path directory, int size) throws IOException {
        return new TestCluster(directory, size, new ConcurrentSkipListMap<>(), FAST_TIMING);
    }

    /** Starts a cluster whose election timeout never expires. */
    static TestCluster withoutElectionTimeout(Path directory, int size) throws IOException {
        TestCluster cluster = new TestCluster(directory, size, new ConcurrentSkipListMap<>(), NO_TIMEOUT_TIMING);
        // Members that start slowly can split the vote, which only the election timeout would resolve.
        cluster.changes.awaitThat(cluster::hasLeader, Duration.ofSeconds(10));
        if (!cluster.hasLeader()) {
            LoggerFactory.getLogger(TestCluster.class)
                    .warn(
                            "restarting after a split vote: {}",
                            cluster.running.values().stream()
                                    .map(Consensus::status)
                                    .toList());
            cluster.voters.forEach(cluster::stop);
            for (MemberId member : cluster.voters) {
                cluster.start(member);
            }
        }
        return cluster;
    }

    private boolean hasLeader() {
        return running.values().stream().anyMatch(member -> member.status().isLeader());
    }

    private TestCluster(Path directory, int size, Map<MemberId, MemberDisks> disks, ConsensusConfig.Timing timing)
            throws IOException {
        this.disks = disks;
        this.directory = directory;
        this.timing = timing;
        this.voters = LongStream.rangeClosed(1, size).mapToObj(MemberId::new).toList();
        for (MemberId member : voters) {
            start(member);
        }
    }

    /** Starts a member with an empty state machine. */
    void start(MemberId member) throws IOException {
        start(member, voters);
    }

    /** Starts a member without a configuration, which waits to be added to the cluster. */
    void startJoiner(MemberId member) throws IOException {
        start(member, List.of());
    }

    private void start(MemberId member, List<MemberId> initialVoters) throws IOException {
        Path home = directory.resolve(member.toString());
        RecordingStateMachine machine = new RecordingStateMachine(changes::signal);
        ConsensusConfig config = new ConsensusConfig(
                member,
                initialVoters,
                home.resolve("wal"),
                home.resolve("snap"),
                timing,
                new ConsensusConfig.Limits(1 << 20, 1 << 20, 1024, 16 << 20, 1 << 20),
                true,
                new ConsensusConfig.Environment(System::nanoTime, new Transfers(member), FileSystem.real()));
        machines.put(member, machine);
        MemberDisks disk = disks.computeIfAbsent(member, id -> new MemberDisks());
        running.put(member, disk.start(config, machine, network.transport(member)));
        changes.signal();
    }

    /** Records the snapshot transfers of one member. */
    private final class Transfers implements LogObserver {
        private final MemberId self;

        Transfers(MemberId self) {
            this.self = self;
        }

        @Override
        public void onWrite(long bytes, long nanos) {}

        @Override
        public void onSync(long nanos) {}

        @Override
        public Transfer onSnapshotSend(MemberId follower) {
            return installed -> record(installed, " sent to " + follower);
        }

        @Override
        public Transfer onSnapshotReceive(MemberId leader) {
            return installed -> record(installed, " received from " + leader);
        }

        private void record(boolean installed, String description) {
            if (installed) {
                transfers.add(self + description);
                changes.signal();
            }
        }
    }

    /** Simulates a power failure: stops a member and randomly drops or tears its unsynced writes. */
    void cutPower(MemberId member, Random random) {
        MemberDisks disk = disks.get(member);
        if (disk != null) {
            disk.cutPower();
            stop(member);
            disk.restorePower(random);
        }
    }

    void stop(MemberId member) {
        Consensus consensus = running.remove(member);
        if (consensus != null) {
            consensus.close();
        }
    }

    List<MemberId> members() {
        return voters;
    }

    boolean isRunning(MemberId member) {
        return running.containsKey(member);
    }

    /** Returns the member, or null if it is not running. */
    @Nullable
    Consensus running(MemberId member) {
        return running.get(member);
    }

    Consensus consensus(MemberId member) {
        Consensus consensus = running.get(member);
        if (consensus == null) {
            throw new IllegalStateException(member + " is not running");
        }
        return consensus;
    }

    RecordingStateMachine machine(MemberId member) {
        RecordingStateMachine machine = machines.get(member);
        if (machine == null) {
            throw new IllegalStateException(member + " never ran");
        }
        return machine;
    }

    /** Waits for a leader other than the excluded members. */
    MemberId awaitLeader(MemberId... excluded) {
        return changes.await(() -> running.entrySet().stream()
                .filter(entry -> !List.of(excluded).contains(entry.getKey())
                        && entry.getValue().status().isLeader())
                .map(Map.Entry::getKey)
                .findFirst());
    }

    /** Waits until all running members have applied the same commands, and at least {@code count} of them. */
    void awaitAgreement(int count) {
        changes.awaitThat(() -> {
            List<List<String>> states = running.keySet().stream()
                    .map(member -> machine(member).commands())
                    .distinct()
                    .toList();
            return states.size() == 1 && states.getFirst().size() >= count;
        });
    }

    @Override
    public void close() {
        for (MemberId member : List.copyOf(running.keySet())) {
            stop(member);
        }
        network.close();
    }

    /** Proposes a command on a member. */
    CompletableFuture<Long> propose(MemberId member, String command) {
        return RecordingStateMachine.propose(consensus(member), command).applied();
    }

    /** Makes a follower the leader. Its log must be up to date. */
    void elect(MemberId member) {
        network.campaign(member, consensus(member).status().term());
        changes.awaitThat(() -> consensus(member).status().isLeader());
    }

    /** Adds a running member as a learner, waits until it has caught up, and starts its promotion. */
    CompletableFuture<Void> addVoter(MemberId leader, MemberId member) {
        return addVoter(leader, member, () -> false);
    }

    CompletableFuture<Void> addVoter(MemberId leader, MemberId member, BooleanSupplier cancelled) {
        Membership membership = consensus(leader).membership();
        membership.addLearner(member).join();
        changes.awaitThat(() -> membership.isResponsive(member) && membership.isCaughtUp(member));
        return membership.promote(member, cancelled);
    }

    /** Returns the first initial voter other than the given one. */
    MemberId otherThan(MemberId member) {
        return voters.get(voters.getFirst().equals(member) ? 1 : 0);
    }

    MemberDisks disk(MemberId member) {
        return Objects.requireNonNull(disks.get(member));
    }
}
