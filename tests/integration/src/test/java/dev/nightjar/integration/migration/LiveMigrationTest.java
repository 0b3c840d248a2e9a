/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.migration;

import static dev.nightjar.integration.manual.guide.Block.block;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the commands of the live migration in {@code migration.md}. */
@Tag("operations")
class LiveMigrationTest {

    private static final int INITIAL_KEYS = 20;
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final String MIRROR =
            block("operating/migration", "make-mirror").text();
    private static final String COMPARE = block("operating/migration", "cmp").text();

    @TempDir
    private Path directory;

    private final Map<String, String> environment = new HashMap<>();

    @ParameterizedTest
    @CsvSource({"ETCD, NIGHTJAR", "NIGHTJAR, ETCD"})
    void documented_commands_copy_the_keys_and_their_later_changes(ServerKind from, ServerKind to) throws Exception {
        try (ServerUnderTest oldServer = from.newServer(directory.resolve("old"), List.of());
                ServerUnderTest newServer = to.newServer(directory.resolve("new"), List.of());
                ApiClient source = new ApiClient(oldServer.endpoint());
                ApiClient destination = new ApiClient(newServer.endpoint())) {
            oldServer.start();
            newServer.start();
            environment.put("OLD", oldServer.endpoint());
            environment.put("NEW", newServer.endpoint());
            environment.put("ETCDCTL_DIAL_TIMEOUT", "60s");
            environment.put("ETCDCTL_COMMAND_TIMEOUT", "60s");
            environment.put("PATH", EtcdBinaries.etcdctl().getParent() + ":" + System.getenv("PATH"));
            source.fill(INITIAL_KEYS, i -> ApiClient.putRequest("key" + i, ByteString.copyFromUtf8("initial")));
            assertThat(shell(COMPARE).exitCode()).isNotZero();

            Process mirror = startMirror();
            try {
                Await.until("the first copied key", TIMEOUT, () -> destination.revision() > 1);
                source.put("key1", "changed");
                source.delete("key2");
                awaitMirrored(source, destination);
            } finally {
                mirror.destroyForcibly();
            }

            Commands.Result comparison = shell(COMPARE);
            assertThat(comparison.output()).as(comparison.errors()).isEqualTo("equal\n");
        }
    }

    /** Waits until the destination has every write that the source has acknowledged so far. */
    private static void awaitMirrored(ApiClient source, ApiClient destination) {
        String key = "after" + source.revision();
        source.put(key, "");
        RangeRequest request =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
        Await.until(key, TIMEOUT, () -> destination.kv().range(request).getCount() == 1);
    }

    private Process startMirror() throws IOException {
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", "exec " + MIRROR).redirectErrorStream(true);
        builder.environment().putAll(environment);
        Process mirror =
                builder.redirectOutput(directory.resolve("mirror.log").toFile()).start();
        Commands.destroyOnJvmExit(mirror);
        return mirror;
    }

    private Commands.Result shell(String script) {
        return Commands.tryRun(directory, TIMEOUT, List.of("sh", "-c", script), environment);
    }
}
