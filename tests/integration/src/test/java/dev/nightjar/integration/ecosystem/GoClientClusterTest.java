/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** clientv3, configured with all endpoints, keeps working while members stop and start. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class GoClientClusterTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    private final Path directory;
    private final Cluster cluster;

    GoClientClusterTest(ServerKind kind) throws IOException {
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 3);
    }

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    private static Path buildProgram() {
        Path source = ToolCache.clients().resolve("go");
        List<Path> inputs = Stream.of("main.go", "stats.go", "counters.go", "watch.go", "leases.go", "../go.sum")
                .map(source.resolve("cluster")::resolve)
                .toList();
        return ToolCache.get(
                        "go-cluster-client",
                        inputs,
                        target -> Commands.run(
                                source,
                                Duration.ofMinutes(10),
                                List.of(
                                        "go",
                                        "build",
                                        "-trimpath",
                                        "-o",
                                        target.resolve("client").toString(),
                                        "./cluster")))
                .resolve("client");
    }

    @Test
    void keys_watches_leases_locks_and_elections_survive_leader_changes() throws IOException {
        List<String> command = new ArrayList<>(List.of(buildProgram().toString()));
        IntStream.range(0, cluster.size())
                .mapToObj(member -> cluster.server(member).endpoint())
                .forEach(command::add);
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        try {
            ProcessOutput output = new ProcessOutput(process, directory.resolve("client.log"));
            LeaderChanges.run(cluster, event -> {
                writeLine(process, event);
                var _ = output.await("ok " + event, TIMEOUT);
            });
            process.outputWriter().close();
            var _ = output.await("ok no-gap-no-repeat", TIMEOUT);
            var _ = output.await("ok lease-kept", TIMEOUT);
        } finally {
            process.destroyForcibly();
        }
    }

    private static void writeLine(Process process, String line) {
        try {
            process.outputWriter().append(line).append('\n').flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
