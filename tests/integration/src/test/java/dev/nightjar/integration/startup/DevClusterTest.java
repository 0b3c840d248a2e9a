/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.startup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code nightjar dev-cluster} through the shipped start script. */
@Tag("operations")
class DevClusterTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int GREETING_LINES = 5;

    @TempDir
    Path directory;

    @Test
    void cluster_serves_with_the_given_flags_and_rejects_a_restart_with_other_members() throws Exception {
        int base = consecutiveFreePorts(6);
        Path log = directory.resolve("log");
        Process cluster = new ProcessBuilder(
                        Installation.script(), "dev-cluster", "--base-port=" + base, "--quota-backend-bytes=77000000")
                .directory(directory.toFile())
                .redirectError(log.toFile())
                .start();
        Commands.destroyOnJvmExit(cluster);
        try (BufferedReader out = cluster.inputReader(StandardCharsets.UTF_8)) {
            List<String> greeting = out.lines().limit(GREETING_LINES).toList();
            assertThat(greeting)
                    .as(Files.readString(log))
                    .hasSize(GREETING_LINES)
                    .startsWith(
                            "Started 3 members. Stop with Ctrl-C.",
                            "  Endpoints:  127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d".formatted(base, base + 2, base + 4),
                            "  Data:       " + directory.toRealPath().resolve("dev-cluster"),
                            "  Console:    http://127.0.0.1:%d/console/".formatted(base));
            assertThat(Files.readString(log)).doesNotContain("\tinfo\t", "failed to get cluster response");

            String suggested = greeting.getLast().replaceFirst(".*Try: +nightjar", "\"\\$0\"");
            String status = Commands.run(
                    directory,
                    TIMEOUT,
                    List.of("sh", "-c", suggested + " --command-timeout=1m --dial-timeout=1m", Installation.script()));
            assertThat(status.lines().filter(line -> line.contains("77 MB"))).hasSize(3);
        } finally {
            cluster.destroy();
            assertThat(cluster.waitFor(TIMEOUT)).isTrue();
        }
        assertThat(cluster.exitValue()).isEqualTo(143);

        Commands.Result restart = Commands.tryRun(
                directory,
                TIMEOUT,
                List.of(Installation.script(), "dev-cluster", "--base-port=" + base, "--members=1"),
                Map.of());
        assertThat(restart.exitCode()).isEqualTo(1);
        assertThat(restart.errors()).contains("belongs to a cluster with other members or ports");
    }

    @Test
    void restart_keeps_adds_and_removes_read_replicas_to_match_the_flag() throws Exception {
        int base = consecutiveFreePorts(8);
        Path data = directory.resolve("dev-cluster");
        Map<String, Long> first = runWithReplicas(base, 2);
        assertThat(first).containsOnlyKeys("m0", "r0", "r1");

        Files.move(data.resolve("r0"), directory.resolve("lost"));
        Map<String, Long> grown = runWithReplicas(base, 3);
        assertThat(grown)
                .containsOnlyKeys("m0", "r0", "r1", "r2")
                .containsEntry("r1", first.get("r1"))
                .doesNotContainValue(first.get("r0"));

        assertThat(runWithReplicas(base, 1)).containsOnlyKeys("m0", "r0").containsEntry("r0", grown.get("r0"));
        assertThat(data.resolve("r1")).doesNotExist();
    }

    /** Runs one voter and some replicas, writes through each replica, and returns the member IDs by name. */
    private Map<String, Long> runWithReplicas(int base, int replicas) throws IOException, InterruptedException {
        Path log = directory.resolve("log");
        Process cluster = new ProcessBuilder(
                        Installation.script(),
                        "dev-cluster",
                        "--base-port=" + base,
                        "--members=1",
                        "--replicas=" + replicas)
                .directory(directory.toFile())
                .redirectError(log.toFile())
                .start();
        Commands.destroyOnJvmExit(cluster);
        try (BufferedReader out = cluster.inputReader(StandardCharsets.UTF_8);
                ApiClient voter = new ApiClient("127.0.0.1:" + base)) {
            List<String> endpoints = IntStream.rangeClosed(1, replicas)
                    .mapToObj(i -> "127.0.0.1:" + (base + 2 * i))
                    .toList();
            assertThat(out.lines().limit(GREETING_LINES).toList())
                    .as(Files.readString(log))
                    .contains("  Replicas:   " + String.join(",", endpoints));
            for (String endpoint : endpoints) {
                try (ApiClient replica = new ApiClient(endpoint)) {
                    Await.untilSuccess("a write through " + endpoint, TIMEOUT, () -> replica.put("key", "value"));
                }
            }
            return voter
                    .cluster()
                    .memberList(
                            MemberListRequest.newBuilder().setLinearizable(true).build())
                    .getMembersList()
                    .stream()
                    .collect(Collectors.toMap(Member::getName, Member::getID));
        } finally {
            cluster.destroy();
            assertThat(cluster.waitFor(TIMEOUT)).isTrue();
        }
    }

    private static int consecutiveFreePorts(int count) {
        int first = Ports.free();
        int last = first;
        while (last - first + 1 < count) {
            int next = Ports.free();
            first = next == last + 1 ? first : next;
            last = next;
        }
        return first;
    }
}
