/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs {@code nightjar store} on a real data directory after a kill, after a graceful stop and after corruption. */
@Tag("faults")
class StoreVerifyTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int KEYS = 200;
    private static final int ROUNDS = 4;

    private final Path directory = FreshServer.newDirectory();

    StoreVerifyTest() throws IOException {}

    @AfterEach
    void deleteDirectory() {
        FreshServer.deleteTree(directory);
    }

    @Test
    void verify_passes_after_a_kill_or_stop_and_reports_corruption() throws Exception {
        List<String> flags = List.of("--snapshot-count=300", "-Dnightjar.test.segment-bytes=65536");
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, flags)) {
            server.start();
            populate(server);
            server.output().await("saved index snapshot", TIMEOUT);
            server.output().await("saved snapshot", TIMEOUT);
            Commands.Result inUse = store("verify", server);
            assertThat(inUse.exitCode()).isEqualTo(1);
            assertThat(inUse.errors()).contains("is used by another process");
            server.kill();
            assertIntact(server);

            server.start();
            populate(server);
            assertThat(server.terminate()).isEqualTo(143);
            assertIntact(server);

            Path segment = largestSegment(server);
            byte[] content = Files.readAllBytes(segment);
            content[content.length / 2] ^= 0x10;
            Files.write(segment, content);
            assertCorruptionReported(server, segment);
            content[content.length / 2] ^= 0x10;
            Files.write(segment, content);
            assertReplacedBySnapshot(server);
            assertLogCorruptionReported(server);
        }
    }

    /** Simulates a crash during snapshot installation, which leaves the store behind the newest Raft snapshot. */
    private static void assertReplacedBySnapshot(ServerUnderTest server) throws IOException {
        Commands.Result before = store("stat", server, "-w", "json");
        Path store = server.dataDirectory().resolve("member/store");
        FreshServer.deleteTree(store);
        Commands.Result verified = store("verify", server);
        assertThat(verified.exitCode()).as(verified.output()).isZero();
        assertThat(verified.output())
                .contains("repaired at startup: " + store
                        + ", offset 0: the store ends at entry 0 and will be replaced by the snapshot at entry ");
        server.start();
        try (ApiClient api = new ApiClient(server.endpoint())) {
            assertThat(before.output()).contains("\"revision\":" + api.revision() + ",");
        }
        assertThat(server.terminate()).isEqualTo(143);
    }

    private static void assertLogCorruptionReported(ServerUnderTest server) throws IOException {
        try (Stream<Path> files = Files.list(server.dataDirectory().resolve("member/wal"))) {
            Path oldest = files.filter(file -> file.getFileName().toString().startsWith("log-"))
                    .sorted()
                    .findFirst()
                    .orElseThrow();
            byte[] content = Files.readAllBytes(oldest);
            content[100] ^= 0x10;
            Files.write(oldest, content);
            Commands.Result verified = store("verify", server);
            assertThat(verified.exitCode()).as(verified.output()).isEqualTo(1);
            assertThat(verified.output()).contains("DAMAGED: " + oldest + ", offset ");
        }
    }

    private static void populate(ServerUnderTest server) {
        try (ApiClient api = new ApiClient(server.endpoint())) {
            long revision = 0;
            for (int i = 0; i < KEYS * ROUNDS; i++) {
                revision = api.put(
                        ByteString.copyFromUtf8("key " + i % KEYS), ByteString.copyFromUtf8("v".repeat(500) + i));
            }
            api.compact(revision - KEYS / 2);
        }
    }

    private static Commands.Result store(String command, ServerUnderTest server, String... extraArgs) {
        List<String> args = Stream.concat(
                        Stream.of("store", command, "--data-dir=" + server.dataDirectory()), Stream.of(extraArgs))
                .toList();
        return NightjarProcess.run(TIMEOUT, args.toArray(String[]::new));
    }

    private static void assertIntact(ServerUnderTest server) throws Exception {
        Map<Path, String> before = digests(server.dataDirectory());
        Commands.Result verified = store("verify", server);
        assertThat(verified.exitCode())
                .as(verified.output() + verified.errors())
                .isZero();
        assertThat(verified.output().lines()).last().isEqualTo("ok");
        assertThat(verified.output()).contains("index: snapshot of revision", "snapshots: 1", "snapshot_");
        Commands.Result stats = store("stat", server, "-w", "json");
        assertThat(stats.exitCode()).as(stats.errors()).isZero();
        assertThat(stats.output()).contains("\"keys\":" + KEYS + ",", "\"snapshots\":1}");
        assertThat(digests(server.dataDirectory())).isEqualTo(before);
    }

    private static void assertCorruptionReported(ServerUnderTest server, Path segment) throws Exception {
        Map<Path, String> before = digests(server.dataDirectory());
        Commands.Result verified = store("verify", server);
        assertThat(verified.exitCode()).as(verified.output()).isEqualTo(1);
        assertThat(verified.output()).contains("DAMAGED: " + segment + ", offset ");
        Commands.Result stats = store("stat", server);
        assertThat(stats.exitCode()).isEqualTo(1);
        assertThat(stats.errors()).contains(segment + ", offset ");
        assertThat(digests(server.dataDirectory())).isEqualTo(before);
    }

    /** Returns the largest live segment. Segments superseded by a merge are never read. */
    private static Path largestSegment(ServerUnderTest server) {
        Path store = server.dataDirectory().resolve("member/store");
        return store("verify", server)
                .output()
                .lines()
                .filter(line -> line.startsWith("data-"))
                .map(line -> store.resolve(line.substring(0, line.indexOf(':'))))
                .max((left, right) ->
                        Long.compare(left.toFile().length(), right.toFile().length()))
                .orElseThrow();
    }

    private static Map<Path, String> digests(Path root) throws IOException, NoSuchAlgorithmException {
        Map<Path, String> digests = new TreeMap<>();
        try (Stream<Path> all = Files.walk(root)) {
            for (Path path : all.toList()) {
                String content = Files.isDirectory(path)
                        ? "a directory"
                        : HexFormat.of()
                                .formatHex(MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(path)));
                digests.put(path, content + " " + Files.getLastModifiedTime(path));
            }
        }
        return digests;
    }
}
