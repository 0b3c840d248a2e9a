/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.verify.driver.Commands;
import dev.nightjar.verify.driver.Installation;
import dev.nightjar.verify.driver.Ports;
import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code nightjar dev-cluster} through the shipped start script. */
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
