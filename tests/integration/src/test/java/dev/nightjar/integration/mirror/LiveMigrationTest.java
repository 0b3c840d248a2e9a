/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.driver.ApiClient;
import dev.nightjar.integration.driver.Await;
import dev.nightjar.integration.driver.Commands;
import dev.nightjar.integration.driver.EtcdBinaries;
import dev.nightjar.integration.driver.Installation;
import dev.nightjar.integration.driver.ProcessOutput;
import dev.nightjar.integration.driver.ServerKind;
import dev.nightjar.integration.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands of the live migration in {@code migration.md} while a client writes to etcd. */
@Tag("operations")
class LiveMigrationTest {

    private static final int INITIAL_KEYS = 5_000;
    private static final Pattern SHELL_BLOCK = Pattern.compile("```sh\n(.*?)```", Pattern.DOTALL);

    @TempDir
    private Path directory;

    private final Map<String, String> environment = new HashMap<>();
    private final List<Process> mirrors = new ArrayList<>();
    private final AtomicBoolean writing = new AtomicBoolean(true);

    @AfterEach
    void stop() {
        writing.set(false);
        mirrors.forEach(Process::destroyForcibly);
    }

    @Test
    void documented_commands_migrate_under_writes_despite_kills_of_the_mirror_and_the_destination() throws Exception {
        try (ServerUnderTest etcd = ServerKind.ETCD.newServer(directory.resolve("etcd"), List.of());
                ServerUnderTest nightjar = ServerKind.NIGHTJAR.newServer(directory.resolve("nightjar"), List.of());
                ApiClient source = new ApiClient(etcd.endpoint());
                ApiClient destination = new ApiClient(nightjar.endpoint())) {
            etcd.start();
            nightjar.start();
            environment.putAll(Map.of(
                    "OLD",
                    etcd.endpoint(),
                    "NEW",
                    nightjar.endpoint(),
                    "XDG_STATE_HOME",
                    directory.toString(),
                    "ETCDCTL_DIAL_TIMEOUT",
                    "60s",
                    "ETCDCTL_COMMAND_TIMEOUT",
                    "60s",
                    "PATH",
                    String.join(
                            ":",
                            Installation.home() + "/bin",
                            EtcdBinaries.etcdctl().getParent() + "",
                            System.getenv("PATH"))));
            source.fill(INITIAL_KEYS, i -> ApiClient.putRequest("key" + i, ByteString.copyFromUtf8("initial")));
            CompletableFuture<Void> writer = CompletableFuture.runAsync(
                    () -> write(source), task -> Thread.ofPlatform().start(task));

            var _ = startMirror();
            Await.until("the first copied key", MirrorRun.TIMEOUT, () -> destination.revision() > 1);
            killMirror();

            ProcessOutput second = startMirror();
            second.await("Mirroring changes", MirrorRun.TIMEOUT);
            awaitMirrored(source, destination);
            nightjar.kill();
            source.put("written while the destination is down", "v");
            writing.set(false);
            writer.join();
            nightjar.start();
            Await.untilSuccess("a connection", MirrorRun.TIMEOUT, destination::revision);
            awaitMirrored(source, destination);
            assertThat(shell(documented("make-mirror")).errors()).contains("another make-mirror is using");
            awaitMirrored(source, destination); // an unrecorded deletion would cause a comparison at the next start
            killMirror();

            source.put("written while no mirror runs", "v");
            assertThat(shell(documented("cmp")).exitCode()).isNotZero();
            ProcessOutput third = startMirror();
            third.await("Mirroring changes", MirrorRun.TIMEOUT);
            awaitMirrored(source, destination);

            assertThat(third.lines()).noneMatch(line -> line.contains("key(s) at revision"));
            Commands.Result comparison = shell(documented("cmp"));
            assertThat(comparison.output()).as(comparison.errors()).isEqualTo("equal\n");
            assertThat(directory.resolve("new.txt")).content().hasSizeGreaterThan(INITIAL_KEYS);
        }
    }

    private void write(ApiClient source) {
        for (int i = 0; writing.get(); i++) {
            String key = "key" + i * 31 % INITIAL_KEYS;
            if (i % 5 == 0) {
                source.delete(key);
            } else {
                source.put(key, "value" + i);
            }
        }
    }

    /** Waits until the destination has every write that the source has acknowledged so far. */
    private static void awaitMirrored(ApiClient source, ApiClient destination) {
        String key = "after" + source.revision();
        source.put(key, "");
        RangeRequest request =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
        Await.until(
                key, MirrorRun.TIMEOUT, () -> destination.kv().range(request).getCount() == 1);
    }

    private ProcessOutput startMirror() throws IOException {
        ProcessBuilder builder =
                new ProcessBuilder("sh", "-c", "exec " + documented("make-mirror")).redirectErrorStream(true);
        builder.environment().putAll(environment);
        Process mirror = builder.start();
        Commands.destroyOnJvmExit(mirror);
        mirrors.add(mirror);
        return new ProcessOutput(mirror, directory.resolve("mirror" + mirrors.size() + ".log"));
    }

    private void killMirror() throws InterruptedException {
        mirrors.getLast().destroyForcibly().waitFor();
    }

    private Commands.Result shell(String script) {
        return Commands.tryRun(directory, MirrorRun.TIMEOUT, List.of("sh", "-c", script), environment);
    }

    /** Returns the first shell block of the page that contains {@code text}. */
    private static String documented(String text) throws IOException {
        return SHELL_BLOCK
                .matcher(Files.readString(Path.of("../../docs/operating/migration.md")))
                .results()
                .map(block -> block.group(1).strip())
                .filter(block -> block.contains(text))
                .findFirst()
                .orElseThrow();
    }
}
