/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.StandbyFixture.apis;
import static dev.nightjar.integration.standby.StandbyFixture.restart;
import static dev.nightjar.integration.standby.StandbyFixture.servers;
import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static dev.nightjar.integration.standby.Standbys.awaitEqualHashes;
import static dev.nightjar.integration.standby.Standbys.awaitFollowing;
import static dev.nightjar.integration.standby.Standbys.eventually;
import static dev.nightjar.integration.standby.Standbys.range;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Injects faults into three members of etcd, a standby of three members, and the network between them, under random writes.
 * The seed selects the order of the faults. Set {@code -Dnightjar.rounds=50} for a longer run.
 */
@Tag("standby")
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class StandbyRoundsTest {
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", Fault.values().length);
    private static final int MEMBERS = 3;
    private static final int REVISIONS_PER_PHASE = 40;

    /** All peer traffic passes through this JVM, whose stalls on a busy machine would cause endless elections. */
    private static final String ELECTION_TIMEOUT = "--election-timeout=3000";

    /**
     * Most faults cause a snapshot, and the standby's delay before the next one doubles up to ten minutes. More seeds
     * therefore test more than more rounds.
     */
    private static final Duration CATCH_UP_TIMEOUT = TIMEOUT.plusMinutes(10);

    private enum Fault {
        KILL_SOURCE_LEADER,
        KILL_SOURCE_FOLLOWER,
        KILL_SOURCE,
        ISOLATE_SOURCE_LEADER,
        ISOLATE_SOURCE_FOLLOWER,
        KILL_STANDBY_LEADER,
        KILL_STANDBY,
        ISOLATE_STANDBY_LEADER,
        DISCONNECT,
        COMPACT_PAST_STANDBY,
        /** The follower misses the new snapshot, and gets it from the Raft log or in a Raft snapshot. */
        COMPACT_PAST_STANDBY_WITHOUT_FOLLOWER,
        /** The leader is killed while it fetches or installs the new snapshot. */
        COMPACT_PAST_STANDBY_AND_KILL_LEADER
    }

    @RegisterExtension
    final StandbyFixture fixture = new StandbyFixture();

    private final long seed = Seeds.seed();
    private final RandomGenerator random = Seeds.generator(seed, -1);
    private Cluster source;
    private Cluster standby;
    private long compactedRevision;
    private volatile long committedRevision;

    @BeforeEach
    void start() {
        Path directory = fixture.path("source");
        source = fixture.own(Cluster.startWithPeerLinks(ServerKind.ETCD, directory, MEMBERS, ELECTION_TIMEOUT));
        assumeTrue(source.links().isPresent(), "needs Linux");
        standby = fixture.own(Cluster.startWithPeerLinks(
                ServerKind.NIGHTJAR,
                fixture.path("standby"),
                MEMBERS,
                fixture.relayedStandbyOf(source),
                ELECTION_TIMEOUT,
                "--snapshot-count=100",
                "--snapshot-catchup-entries=10"));
        apis(standby).forEach(Standbys::awaitFollowing);
    }

    @Test
    void hashes_and_events_are_equal_after_faults_on_both_sides() {
        List<ApiClient> members =
                Stream.concat(apis(source).stream(), apis(standby).stream()).toList();
        List<RevisionLog> logs = members.stream()
                .map(api -> fixture.own(new RevisionLog(api, 2)))
                .toList();
        List<Fault> faults = new ArrayList<>(List.of(Fault.values()));
        Collections.shuffle(faults, random);
        try (Loops watchers = new Loops()) {
            logs.forEach(log -> watchers.add(log::poll));
            for (int round = 0; round < ROUNDS; round++) {
                Fault fault = faults.get(round % faults.size());
                try {
                    runRound(round, fault);
                    long revision = sourceRevision();
                    logs.forEach(log -> log.await(revision));
                } catch (AssertionError | RuntimeException e) {
                    throw new AssertionError(
                            "round %d, %s; %s".formatted(round, fault, Seeds.replayCommand(getClass(), seed)), e);
                }
            }
        }
        RevisionLog.assertConsistent(logs, compactedRevision);
    }

    private void runRound(int round, Fault fault) {
        List<RandomWrites> writers = IntStream.range(0, 3)
                .mapToObj(i -> new RandomWrites(apis(source), Seeds.generator(seed, round * 10L + i)))
                .toList();
        try (Loops load = new Loops()) {
            writers.forEach(writer -> load.add(writer::step));
            apis(standby).forEach(api -> load.add(() -> assertReadIsCurrentOrFails(api)));
            awaitWrites();
            inject(fault);
            fixture.heal();
            for (Cluster cluster : List.of(source, standby)) {
                cluster.links().orElseThrow().heal();
                restart(cluster);
            }
            awaitWrites();
        }
        writers.forEach(writer -> compactedRevision = Math.max(compactedRevision, writer.compactedRevision()));
        awaitCopy(sourceRevision());
        for (ApiClient api : apis(standby)) {
            awaitFollowing(api);
            awaitEqualHashes(source.api(0), api);
        }
    }

    private void inject(Fault fault) {
        switch (fault) {
            case KILL_SOURCE_LEADER ->
                failOver(() -> source.server(source.leader()).kill());
            case KILL_SOURCE_FOLLOWER ->
                failOver(() -> source.server(follower(source)).kill());
            case KILL_SOURCE -> servers(source).forEach(ServerUnderTest::kill);
            case ISOLATE_SOURCE_LEADER -> failOver(() -> isolate(source, source.leader()));
            case ISOLATE_SOURCE_FOLLOWER -> failOver(() -> isolate(source, follower(source)));
            case KILL_STANDBY_LEADER ->
                failOver(() -> standby.server(standby.leader()).kill());
            case KILL_STANDBY -> servers(standby).forEach(ServerUnderTest::kill);
            case ISOLATE_STANDBY_LEADER -> failOver(() -> isolate(standby, standby.leader()));
            case DISCONNECT -> {
                fixture.disconnect();
                awaitWrites();
            }
            case COMPACT_PAST_STANDBY -> failOver(this::compactPastStandby);
            case COMPACT_PAST_STANDBY_WITHOUT_FOLLOWER -> {
                standby.server(follower(standby)).kill();
                failOver(this::compactPastStandby);
            }
            case COMPACT_PAST_STANDBY_AND_KILL_LEADER -> failOver(this::killDuringSnapshot);
        }
    }

    /** Waits until the standby has copied revisions that were made after a fault, while that lasts. */
    private void failOver(Runnable fault) {
        fault.run();
        awaitCopy(awaitWrites());
    }

    private void awaitCopy(long revision) {
        Await.until(
                "revision " + revision + " of the standby",
                CATCH_UP_TIMEOUT,
                () -> newestRevision(standby) >= revision);
    }

    private void compactPastStandby() {
        fixture.disconnect();
        awaitWrites();
        eventually(() -> {
            long revision = source.api(0).revision();
            compactedRevision = Math.max(compactedRevision, revision);
            source.api(0).compact(revision);
        });
        fixture.reconnect();
    }

    private void killDuringSnapshot() {
        ServerUnderTest leader = standby.server(standby.leader());
        double before = snapshots();
        compactPastStandby();
        Await.until("a new snapshot", CATCH_UP_TIMEOUT, () -> snapshots() > before);
        leader.kill();
    }

    private double snapshots() {
        return servers(standby).stream()
                .mapToDouble(server -> ServerHttp.metricSum(server.endpoint(), "nightjar_standby_snapshots_total"))
                .sum();
    }

    private int follower(Cluster cluster) {
        return (cluster.leader() + random.nextInt(1, MEMBERS)) % MEMBERS;
    }

    private static void isolate(Cluster cluster, int member) {
        for (int i = 1; i < MEMBERS; i++) {
            cluster.links().orElseThrow().cut(member, (member + i) % MEMBERS);
            cluster.links().orElseThrow().cut((member + i) % MEMBERS, member);
        }
    }

    private long awaitWrites() {
        long target = sourceRevision() + REVISIONS_PER_PHASE;
        Await.until("revision " + target + " of the source", TIMEOUT, () -> sourceRevision() >= target);
        return target;
    }

    private long sourceRevision() {
        long revision = Math.max(committedRevision, newestRevision(source));
        committedRevision = revision;
        return revision;
    }

    private void assertReadIsCurrentOrFails(ApiClient api) {
        long committed = committedRevision;
        revision(api, false)
                .ifPresent(read -> assertThat(read).as("a linearizable read").isGreaterThanOrEqualTo(committed));
    }

    private static long newestRevision(Cluster cluster) {
        return apis(cluster).stream()
                .flatMapToLong(api -> revision(api, true).stream())
                .max()
                .orElse(0);
    }

    private static OptionalLong revision(ApiClient api, boolean serializable) {
        try {
            RangeRequest request = range("absent").setSerializable(serializable).build();
            return OptionalLong.of(api.kv()
                    .withDeadlineAfter(5, TimeUnit.SECONDS)
                    .range(request)
                    .getHeader()
                    .getRevision());
        } catch (StatusRuntimeException e) {
            return OptionalLong.empty();
        }
    }
}
