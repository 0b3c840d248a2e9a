/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.faults.Calls;
import dev.nightjar.integration.support.faults.ClusterRound;
import dev.nightjar.integration.support.faults.InProcessCluster;
import dev.nightjar.integration.support.faults.Liveness;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.Firewall;
import dev.nightjar.testkit.LocalCluster;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Partitions a cluster of two, four or five voters while one is removed, and again while one is added, under the
 * clients and checks of {@link ClusterRound}. These two rounds share a cluster and have consecutive seeds. Set {@code
 * -Dnightjar.rounds=200} for a longer run.
 */
class MembershipRoundsTest {
    private static final List<Integer> VOTERS = List.of(2, 4, 5);
    private static final Duration THINK_TIME = Duration.ofMillis(30);
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** A change takes up to a dozen one-way trips, so that the partition can begin at each of its stages. */
    private static final int TRIPS_PER_CHANGE = 14;

    /** The highest revision that any member has returned to {@link #readUntilHealed}. */
    private final AtomicLong revision = new AtomicLong();

    private volatile boolean healed;

    static LongStream seeds() {
        long first = Seeds.seed() / 2;
        int rounds =
                Integer.getInteger("nightjar.rounds", Boolean.getBoolean("nightjar.fullSize") ? 2 * VOTERS.size() : 4);
        return LongStream.range(first, first + Math.ceilDiv(rounds, 2));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    @Timeout(300)
    @Tag("heavy")
    void client_histories_are_consistent_when_a_partition_interrupts_a_membership_change(long seed) throws Exception {
        ClusterSettings settings = ClusterSettings.of(VOTERS.get(Math.floorMod(seed, VOTERS.size())))
                .with("election-timeout", "" + ClusterRound.ELECTION_TIMEOUT_MILLIS)
                .with("strict-reconfig-check", "false"); // the check needs seconds of stable connections
        RandomGenerator random = Seeds.generator(seed, -3);
        History history = new History();
        try (LocalCluster local = LocalCluster.start(settings);
                InProcessCluster cluster = new InProcessCluster(local)) {
            for (boolean removal : List.of(true, false)) {
                String description = "%s at %d voters"
                        .formatted(
                                removal ? "removal" : "addition",
                                cluster.voters().size());
                new ClusterRound(MembershipRoundsTest.class, cluster, history, 2 * seed + (removal ? 0 : 1))
                        .runPaced(description, THINK_TIME, () -> {
                            if (removal) {
                                remove(local, cluster, random);
                            } else {
                                add(local, cluster, random);
                            }
                            cluster.recover();
                        });
            }
        }
    }

    private void remove(LocalCluster local, InProcessCluster cluster, RandomGenerator random) {
        int leaving = random.nextBoolean() ? local.leader() : pick(cluster.voters(), random);
        String peerUrl = cluster.peerUrl(leaving);
        try (ApiClient api = new ApiClient(cluster.endpoint(pick(cluster.others(leaving), random)))) {
            duringPartition(local, cluster, leaving, random, () -> Operator.remove(api, peerUrl));
        }
        Await.until("the exit of removed member " + leaving, TIMEOUT, () -> cluster.isRemoved(leaving));
    }

    private void add(LocalCluster local, InProcessCluster cluster, RandomGenerator random) {
        try (ApiClient api = new ApiClient(cluster.endpoint(pick(cluster.voters(), random)))) {
            long id = Operator.add(api, cluster.nextPeerUrl(), true);
            int joined = cluster.join();
            duringPartition(local, cluster, joined, random, () -> Operator.promote(api, id));
        }
    }

    /** Cuts off up to half of the members, usually with the leader or the changed member, at a random stage of a change. */
    private void duringPartition(
            LocalCluster local, InProcessCluster cluster, int changed, RandomGenerator random, Runnable change) {
        List<Integer> members = new ArrayList<>(cluster.members());
        Collections.shuffle(members, random);
        if (random.nextInt(4) > 0) {
            Collections.swap(members, 0, members.indexOf(random.nextBoolean() ? local.leader() : changed));
        }
        int cutOff = 1 + random.nextInt(members.size() / 2);
        Duration trip = Duration.ofMillis(10 + random.nextInt(90));
        Duration before = Duration.ofNanos(random.nextLong(TRIPS_PER_CHANGE * trip.toNanos()));
        Duration length = Duration.ofMillis(random.nextLong(4L * ClusterRound.ELECTION_TIMEOUT_MILLIS));
        Firewall firewall = local.firewall();
        members.forEach(from -> members.forEach(to -> firewall.delay(from, to, trip)));
        healed = false;

        List<Runnable> tasks = new ArrayList<>(List.of(change));
        members.stream().map(cluster::endpoint).forEach(endpoint -> tasks.add(() -> readUntilHealed(endpoint)));
        tasks.add(() -> {
            LockSupport.parkNanos(before.toNanos());
            for (int one : members.subList(0, cutOff)) {
                for (int other : members.subList(cutOff, members.size())) {
                    firewall.cut(one, other);
                    firewall.cut(other, one);
                }
            }
            LockSupport.parkNanos(length.toNanos());
            firewall.heal();
            healed = true;
        });
        Liveness.runConcurrently(tasks);
    }

    /** The round's clients also write, and so stall on a member that is cut off before they can read from it. */
    private void readUntilHealed(String endpoint) {
        try (ApiClient api = new ApiClient(endpoint)) {
            while (!healed) {
                long required = revision.get();
                try {
                    long read = api.kv()
                            .withDeadlineAfter(ClusterRound.ELECTION_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                            .range(RangeRequest.newBuilder()
                                    .setKey(ApiClient.ZERO)
                                    .build())
                            .getHeader()
                            .getRevision();
                    assertThat(read).as("the revision of a read on " + endpoint).isGreaterThanOrEqualTo(required);
                    revision.accumulateAndGet(read, Math::max);
                } catch (StatusRuntimeException e) {
                    Calls.requireTransient(e);
                }
                LockSupport.parkNanos(THINK_TIME.toNanos());
            }
        }
    }

    private static int pick(List<Integer> members, RandomGenerator random) {
        return members.get(random.nextInt(members.size()));
    }
}
