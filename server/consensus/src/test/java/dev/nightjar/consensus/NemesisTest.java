/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs concurrent reads and writes on three members under random partitions, delays, restarts, power failures,
 * snapshots and leadership transfers. Checks that all members apply the same commands at most once, that no
 * acknowledged write is lost, and that no read is stale.
 */
@Tag("full")
class NemesisTest {
    private static final int FAULTS = 30;

    /** The maximum number of acknowledged writes between two faults. */
    private static final int MAX_WRITES_PER_FAULT = 300;

    /** The next fault is injected after this long even if the cluster makes no progress. */
    private static final Duration MAX_STALL = Duration.ofMillis(500);

    /** How long a client backs off after a failure. */
    private static final Duration BACKOFF = Duration.ofMillis(5);

    /** The number of writes and reads that must succeed after all faults are healed. */
    private static final int REQUIRED_OPERATIONS = 100;

    @TempDir
    Path directory;

    private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
    private final List<String> violations = new ArrayList<>();
    private final AtomicBoolean finished = new AtomicBoolean();
    private final AtomicInteger confirmedReads = new AtomicInteger();

    @Test
    @Timeout(value = 15, unit = TimeUnit.MINUTES)
    void random_faults_cause_no_lost_writes_or_stale_reads() throws Exception {
        long seed = Long.getLong("nightjar.seed", 1);
        try (TestCluster cluster = TestCluster.withFastElections(directory, 3)) {
            cluster.awaitLeader();
            Executor threads = task -> Thread.ofPlatform().daemon().start(task);
            List<CompletableFuture<Void>> clients = new ArrayList<>();
            for (int i = 0; i < 3; i++) {
                int client = i;
                clients.add(CompletableFuture.runAsync(() -> write(cluster, client), threads));
                clients.add(CompletableFuture.runAsync(() -> read(cluster, client), threads));
            }
            Random random = new Random(seed);
            for (int i = 0; i < FAULTS; i++) {
                injectFault(cluster, random);
                int target = acknowledged.size() + 1 + random.nextInt(MAX_WRITES_PER_FAULT);
                cluster.changes.awaitThat(() -> acknowledged.size() >= target, MAX_STALL);
            }
            cluster.network.heal();
            for (MemberId member : cluster.members()) {
                if (!cluster.isRunning(member)) {
                    cluster.start(member);
                }
            }
            int writes = acknowledged.size() + REQUIRED_OPERATIONS;
            int reads = confirmedReads.get() + REQUIRED_OPERATIONS;
            cluster.changes.awaitThat(() -> acknowledged.size() >= writes && confirmedReads.get() >= reads);
            finished.set(true);
            cluster.changes.signal();
            for (CompletableFuture<Void> client : clients) {
                client.get(60, TimeUnit.SECONDS);
            }
            cluster.awaitLeader();
            cluster.awaitAgreement(acknowledged.size());
            List<String> commands = cluster.machine(new MemberId(1)).commands();
            assertThat(new HashSet<>(commands)).hasSameSizeAs(commands).containsAll(acknowledged);
            assertThat(violations).isEmpty();
        } catch (Throwable e) {
            throw new AssertionError("replay with -Dnightjar.seed=" + seed, e);
        }
    }

    private void write(TestCluster cluster, int client) {
        for (int i = 0; !finished.get(); i++) {
            String command = "client" + client + "-" + i;
            Consensus consensus = cluster.running(new MemberId(1 + (client + i) % 3));
            if (consensus == null) {
                cluster.changes.awaitAny(BACKOFF);
                continue;
            }
            boolean done = RecordingStateMachine.propose(consensus, command)
                    .applied()
                    .completeOnTimeout(-1L, 5, TimeUnit.SECONDS)
                    .handle((index, failure) -> failure == null && index > 0)
                    .join();
            if (done) {
                acknowledged.add(command);
                cluster.changes.signal();
            } else {
                cluster.changes.awaitAny(BACKOFF);
            }
        }
    }

    private void read(TestCluster cluster, int client) {
        MemberId member = new MemberId(1 + client);
        while (!finished.get()) {
            Consensus consensus = cluster.running(member);
            if (consensus == null) {
                cluster.changes.awaitAny(BACKOFF);
                continue;
            }
            RecordingStateMachine machine = cluster.machine(member);
            Set<String> missing = new HashSet<>(acknowledged);
            boolean confirmed = consensus
                    .readBarrier(Duration.ofMinutes(1))
                    .handle((_, failure) -> failure == null)
                    .join();
            missing.removeAll(new HashSet<>(machine.commands()));
            if (confirmed && consensus.equals(cluster.running(member)) && !missing.isEmpty()) {
                synchronized (violations) {
                    violations.add(member + " served a stale read, missing " + missing);
                }
            }
            confirmedReads.addAndGet(confirmed ? 1 : 0);
            cluster.changes.awaitAny(BACKOFF);
        }
    }

    private static void injectFault(TestCluster cluster, Random random) throws Exception {
        List<MemberId> members = cluster.members();
        MemberId one = members.get(random.nextInt(3));
        MemberId other = members.get(random.nextInt(3));
        Consensus consensus = cluster.running(one);
        switch (random.nextInt(8)) {
            case 0 -> cluster.network.isolate(one);
            case 1 -> cluster.network.cut(one, other);
            case 2 -> cluster.network.delay(one, other, Duration.ofMillis(random.nextInt(200)));
            case 3 -> {
                if (consensus != null && random.nextBoolean()) {
                    cluster.cutPower(one, random);
                } else if (consensus != null) {
                    cluster.stop(one);
                } else {
                    cluster.start(one);
                }
            }
            case 4 -> {
                if (consensus != null) {
                    var _ = consensus.snapshot();
                }
            }
            case 5 -> {
                if (consensus != null) {
                    var _ = consensus.transferLeadership(other);
                }
            }
            default -> {
                cluster.network.heal();
                if (consensus == null) {
                    cluster.start(one);
                }
            }
        }
    }
}
