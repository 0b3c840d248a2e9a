/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.faults.ClusterRound;
import dev.nightjar.integration.support.faults.MultiProcessCluster;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Kills processes at each step of {@code --initial-cluster-state=auto}: while the cluster forms, and then while members with
 * lost data replace themselves under the clients and checks of {@link ClusterRound}. Nobody changes the membership by hand.
 * Set {@code -Dnightjar.rounds=50} for a longer run.
 */
@Tag("faults")
class AutoJoinRoundsTest {
    private static final int MEMBERS = 3;
    private static final Duration THINK_TIME = Duration.ofMillis(30);

    /** What some member logs at each step of a replacement. */
    private static final List<String> STEPS = List.of(
            "ConfChangeRemoveNode",
            "admitted an empty member",
            "opened backend db",
            "receiving database snapshot",
            "ConfChangeAddNode");

    private static final List<String> BOOTSTRAP_STEPS = List.of(
            "bootstrapping the cluster",
            "admitted an empty member",
            "receiving database snapshot",
            "ConfChangeAddNode");

    private enum Victim {
        JOINING_MEMBER,
        /** The joining member loses its data again. */
        JOINING_MEMBER_AND_DATA,
        LEADER,
        ALL
    }

    @Test
    void members_replace_themselves_whichever_process_is_killed_at_whichever_step() throws IOException {
        Path directory = FreshServer.newDirectory();
        long firstSeed = Seeds.seed(0);
        History history = new History();
        try (Cluster processes = Cluster.prepareAuto(
                directory, MEMBERS, "--snapshot-count=100", "--watch-progress-notify-interval=200ms")) {
            MultiProcessCluster cluster = new MultiProcessCluster(ServerKind.NIGHTJAR, processes);
            for (String step : BOOTSTRAP_STEPS) {
                runUntil(processes, step);
                cluster.members().forEach(cluster::kill);
            }
            recover(processes);
            // The numbers of steps and of victims are coprime, so twenty consecutive seeds give all combinations.
            for (long seed = firstSeed;
                    seed < firstSeed + Integer.getInteger("nightjar.rounds", STEPS.size());
                    seed++) {
                String step = STEPS.get(Math.floorMod(seed, STEPS.size()));
                Victim victim = Victim.values()[Math.floorMod(seed, Victim.values().length)];
                int lost = Seeds.generator(seed, -3).nextInt(MEMBERS);
                new ClusterRound(AutoJoinRoundsTest.class, cluster, history, seed)
                        .runPaced(
                                "loss of member %d, and kill of %s at '%s'".formatted(lost, victim, step),
                                THINK_TIME,
                                () -> replace(processes, cluster, lost, step, victim));
            }
        }
        FreshServer.deleteTree(directory);
    }

    private static void replace(Cluster processes, MultiProcessCluster cluster, int lost, String step, Victim victim) {
        long oldId = members(processes).stream()
                .filter(member -> member.getName().equals("m" + lost))
                .findAny()
                .orElseThrow()
                .getID();
        cluster.wipe(lost);
        int leader = processes.leader();
        runUntil(processes, step);
        switch (victim) {
            case JOINING_MEMBER -> cluster.kill(lost);
            case JOINING_MEMBER_AND_DATA -> cluster.wipe(lost);
            case LEADER -> cluster.kill(leader);
            case ALL -> cluster.members().forEach(cluster::kill);
        }
        recover(processes);
        assertThat(members(processes))
                .hasSize(MEMBERS)
                .noneMatch(Member::getIsLearner)
                .extracting(Member::getID)
                .doesNotContain(oldId);
    }

    /** Starts the stopped members, and returns once any member logs a step, or all have passed it. */
    private static void runUntil(Cluster processes, String step) {
        long before = count(processes, step);
        servers(processes).filter(server -> !server.isAlive()).forEach(ServerUnderTest::launch);
        Await.until(
                step,
                ServerUnderTest.START_TIMEOUT,
                () -> count(processes, step) > before || count(processes, ServerUnderTest.READY) == MEMBERS);
    }

    private static long count(Cluster processes, String text) {
        return servers(processes)
                .filter(ServerUnderTest::isAlive)
                .flatMap(server -> server.output().lines().stream())
                .filter(line -> line.contains(text))
                .count();
    }

    private static void recover(Cluster processes) {
        processes.startAll();
        servers(processes)
                .forEach(server -> server.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT));
    }

    private static Stream<ServerUnderTest> servers(Cluster processes) {
        return IntStream.range(0, MEMBERS).mapToObj(processes::server);
    }

    private static List<Member> members(Cluster processes) {
        return processes
                .api(processes.leader())
                .cluster()
                .memberList(MemberListRequest.newBuilder().setLinearizable(true).build())
                .getMembersList();
    }
}
