/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.faults.Calls;
import dev.nightjar.integration.support.faults.ClusterRound;
import dev.nightjar.integration.support.faults.InProcessCluster;
import dev.nightjar.integration.support.faults.Liveness;
import dev.nightjar.integration.support.faults.ProxiedCluster;
import dev.nightjar.integration.support.faults.RecoveryProcedure;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link ClusterRound} on three voters with the default timeouts, whose links, disks or members are slow instead of
 * down. In addition to that class's checks, the round fails unless
 *
 * <ul>
 *   <li>every member serves writes, reads and renewals and passes its health checks within {@link #bound};
 *   <li>the leader keeps its term, and a lost leader is replaced in a few elections;
 *   <li>members that cannot commit fail their health checks;
 *   <li>a stale member stops, and no other does.
 * </ul>
 *
 * <p>Not thread-safe.
 */
final class DegradedRound {
    private static final Logger LOG = LoggerFactory.getLogger(DegradedRound.class);

    private static final List<RecoveryProcedure> PROCEDURES = List.of(RecoveryProcedure.values());

    /** Each group of this many seeds, starting at 1, covers every fault. */
    static final int ROUNDS_PER_CYCLE = PROCEDURES.size();

    /** The default. A follower waits for up to twice this time. */
    private static final Duration ELECTION_TIMEOUT = Duration.ofSeconds(1);

    /** Long enough for the faults to cause an election. */
    private static final Duration MIN_FAULT_DURATION = ELECTION_TIMEOUT.multipliedBy(3);

    /** Votes are often split when they take half of the election timeout. */
    private static final int MAX_ELECTIONS_PER_FAILOVER = 8;

    /** A request that is lost with a connection or a leader is retried only after this time: 7 s, checked twice a second. */
    private static final Duration REQUEST_TIMEOUT = Duration.ofMillis(7500);

    /** Keeps the clients' traffic below the lowest bandwidth. */
    private static final Duration THINK_TIME = Duration.ofMillis(100);

    private static final Duration PROBE_INTERVAL = Duration.ofSeconds(1);
    private static final int MAX_VALUE_BYTES = 1_400_000;

    enum Degradation {
        /** With puts that take up to three seconds to transfer. */
        BANDWIDTH,
        ROUND_TRIP,
        SYNC_LATENCY,
        /** With frequent evictions from the page cache. */
        READ_LATENCY,
        BLOCKED_PEER_PORT,
        /** A member's event loops run only in short bursts, as under a CPU quota. */
        CPU_STARVATION,
        /** The leader is killed or partitioned while the other faults last. */
        LEADER_LOSS,
        /** The followers' disks stall, so that heartbeats continue but nothing commits. */
        STALLED_FOLLOWERS
    }

    private final ProxiedCluster cluster;
    private final LocalCluster local;
    private final List<LocalMember> voters;
    private final long seed;
    private final RandomGenerator random;
    private final Set<Degradation> faults;
    private final List<LocalMember> killedMembers = new ArrayList<>();
    private final ScheduledExecutorService timers = Executors.newScheduledThreadPool(2);

    /** What the injected faults add to one exchange between members. */
    private Duration latency = Duration.ZERO;

    private int largeValueBytes;
    private Duration transferTime = Duration.ZERO;

    DegradedRound(ProxiedCluster cluster, long seed) {
        this.cluster = cluster;
        this.local = cluster.local();
        this.voters = local.members();
        this.seed = seed;
        this.random = Seeds.generator(seed, -4);
        this.faults = faultsOf(seed);
    }

    /** Deals the faults to the rounds of a cycle at random, at least one to each. */
    private static Set<Degradation> faultsOf(long seed) {
        RandomGenerator dealer = Seeds.generator(Math.floorDiv(seed - 1, ROUNDS_PER_CYCLE), -5);
        List<Degradation> all = Arrays.asList(Degradation.values());
        Collections.shuffle(all, dealer);
        Set<Degradation> faults = EnumSet.noneOf(Degradation.class);
        for (int i = 0; i < all.size(); i++) {
            int round = i < ROUNDS_PER_CYCLE ? i : dealer.nextInt(ROUNDS_PER_CYCLE);
            if (round == Math.floorMod(seed, ROUNDS_PER_CYCLE)) {
                faults.add(all.get(i));
            }
        }
        return faults;
    }

    /** Starts the members and runs the round. In every third cycle, a recovery procedure comes first. */
    void run() throws Exception {
        local.startAll();
        List<LocalMember> stale = new ArrayList<>();
        String description = faults.toString();
        if (Math.floorDiv(seed - 1, ROUNDS_PER_CYCLE) % 3 == 0) {
            RecoveryProcedure procedure = PROCEDURES.get(Math.floorMod(seed, ROUNDS_PER_CYCLE));
            description += " after " + procedure;
            stale.add(procedure.run(cluster, random));
        }
        Liveness.prepare(voters.getFirst());
        History history;
        try (ApiClient api = new ApiClient(Liveness.endpoint(voters.getFirst()))) {
            history = History.startingAt(api.revision());
        }
        try (InProcessCluster tested = new InProcessCluster(local)) {
            stale.forEach(member -> tested.markStale(member.index()));
            new ClusterRound(DegradedRoundsTest.class, tested, history, seed).runPaced(description, THINK_TIME, () -> {
                try {
                    injectAndCheck(stale);
                } finally {
                    heal();
                }
                Liveness.awaitService(voters, failoverBound());
                awaitExit(stale);
            });
        }
    }

    private void injectAndCheck(List<LocalMember> stale) {
        long term = Liveness.term(local);
        cluster.links().heal(); // lets the stale member return
        for (Degradation fault : faults) {
            LOG.info("seed {}: injecting {}, {}", seed, fault, inject(fault));
        }
        long endNanos = System.nanoTime() + MIN_FAULT_DURATION.toNanos();
        putLargeValue(voters);
        do {
            LockSupport.parkNanos(PROBE_INTERVAL.toNanos());
            Liveness.awaitService(voters, bound());
        } while (endNanos - System.nanoTime() > 0);
        if (!faults.contains(Degradation.BLOCKED_PEER_PORT)) { // may hide the only member that knows the stale one
            awaitExit(stale);
        }
        assertThat(Liveness.term(local) - term)
                .as("elections while the leader was connected")
                .isZero();

        if (faults.contains(Degradation.LEADER_LOSS)) {
            failOver();
        }
        if (faults.contains(Degradation.STALLED_FOLLOWERS)) {
            followersOf(local.leader()).forEach(follower -> follower.disk().freeze());
            Liveness.awaitUnhealthy(
                    voters.stream().filter(LocalMember::isRunning).toList(), bound().plus(REQUEST_TIMEOUT));
        }
    }

    private void awaitExit(List<LocalMember> stale) {
        Await.until("the exit of stale " + stale, bound(), () -> stale.stream().noneMatch(LocalMember::isRunning));
    }

    /** Injects a fault with a random severity, and describes it. */
    private String inject(Degradation fault) {
        LocalMember victim = random.nextBoolean() ? local.member(local.leader()) : pick(voters);
        List<LocalMember> victims = pick(List.of(List.of(victim), followersOf(local.leader()), voters));
        return switch (fault) {
            case BANDWIDTH -> {
                long bitsPerSecond = (long) (1e6 * Math.pow(20, random.nextDouble()));
                long bytesPerSecond = bitsPerSecond / Byte.SIZE;
                largeValueBytes = (int) Math.min(MAX_VALUE_BYTES, bytesPerSecond * random.nextDouble(0.5, 3));
                transferTime = Duration.ofSeconds(largeValueBytes).dividedBy(bytesPerSecond);
                latency = latency.plus(Relay.MAX_QUEUE_DELAY);
                cluster.throttleAll(bitsPerSecond);
                yield bitsPerSecond + " bit/s, values of " + largeValueBytes + " bytes";
            }
            case ROUND_TRIP -> {
                Duration roundTrip = addLatency(550);
                cluster.delayAll(roundTrip);
                yield roundTrip.toString();
            }
            case SYNC_LATENCY -> {
                Duration sync = addLatency(300);
                victims.forEach(member -> member.disk().slowDown(sync));
                yield sync + " on " + victims;
            }
            case READ_LATENCY -> {
                Duration read = addLatency(50);
                victims.forEach(member -> member.disk().pageCache().slowDownReads(read));
                repeat(
                        Duration.ofMillis(250),
                        () -> victims.forEach(
                                member -> member.disk().pageCache().evict()));
                yield read + " on " + victims;
            }
            case BLOCKED_PEER_PORT -> {
                cluster.links().blockPeerPort(victim.index());
                yield victim + ", leader " + local.leader();
            }
            case CPU_STARVATION -> {
                Duration pause = addLatency(300);
                repeat(pause.dividedBy(4), () -> {
                    victim.pause();
                    LockSupport.parkNanos(pause.toNanos());
                    victim.resume();
                });
                yield "pauses of " + pause + " on " + victim;
            }
            case LEADER_LOSS, STALLED_FOLLOWERS -> "after the other faults";
        };
    }

    /** Draws a delay. Faults that delay votes share their maximums, because Raft needs the sum to be below the timeout. */
    private Duration addLatency(int maxMillis) {
        long sharing = Stream.of(Degradation.ROUND_TRIP, Degradation.SYNC_LATENCY, Degradation.CPU_STARVATION)
                .filter(faults::contains)
                .count();
        Duration delay = Duration.ofMillis(random.nextInt(maxMillis / 5, maxMillis + 1) / Math.max(1, sharing));
        latency = latency.plus(delay);
        return delay;
    }

    /** Allows for one lost request, ten exchanges, and a large value that is forwarded and then replicated. */
    private Duration bound() {
        return REQUEST_TIMEOUT
                .plus(ELECTION_TIMEOUT)
                .plus(latency.multipliedBy(10))
                .plus(transferTime.multipliedBy(2));
    }

    private Duration failoverBound() {
        return bound().plus(ELECTION_TIMEOUT.multipliedBy(2L * MAX_ELECTIONS_PER_FAILOVER));
    }

    private void failOver() {
        LocalMember leader = local.member(local.leader());
        List<LocalMember> majority = followersOf(leader.index());
        long term = Liveness.term(local);
        boolean killed = random.nextBoolean();
        LOG.info("seed {}: {} the leader, {}", seed, killed ? "killing" : "isolating", leader);
        if (killed) {
            leader.kill();
        } else {
            cluster.isolate(leader.index());
        }
        Liveness.runConcurrently(List.of(
                () -> Liveness.awaitService(majority, failoverBound()),
                () -> Liveness.awaitUnhealthy(killed ? List.of() : List.of(leader), bound())));
        putLargeValue(majority);
        assertThat(Liveness.term(local) - term).as("elections in a failover").isBetween(1L, (long)
                MAX_ELECTIONS_PER_FAILOVER);
        if (killed) {
            killedMembers.add(leader);
        }
    }

    /** Sends the put once. It may outlast the request timeout, so only the service after it is checked. */
    private void putLargeValue(List<LocalMember> members) {
        if (largeValueBytes > 0) {
            try (ApiClient api = new ApiClient(Liveness.endpoint(pick(members)))) {
                var _ = api.kv().put(ApiClient.putRequest("large", ByteString.copyFrom(new byte[largeValueBytes])));
            } catch (StatusRuntimeException e) {
                Calls.requireTransient(e);
            }
            Liveness.awaitService(members, bound());
        }
    }

    private void heal() {
        voters.forEach(member -> member.disk().repair());
        timers.close();
        cluster.links().heal();
        for (LocalMember member : killedMembers) {
            assertThatCode(member::start).doesNotThrowAnyException();
        }
    }

    private void repeat(Duration interval, Runnable task) {
        var _ = timers.scheduleWithFixedDelay(task, 0, interval.toNanos(), TimeUnit.NANOSECONDS);
    }

    private List<LocalMember> followersOf(int leader) {
        return voters.stream().filter(member -> member.index() != leader).toList();
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
