/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.audit;

import static dev.nightjar.wire.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.nightjar.base.Supervisor;
import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.services.audit.AuditEvent.Outcome;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
final class AuditLogTest {
    private final Path file;
    private final AtomicLong nanoTime = new AtomicLong();
    private final CompletableFuture<Boolean> writing = new CompletableFuture<>();
    private volatile CompletableFuture<Boolean> diskReady = CompletableFuture.completedFuture(true);
    private volatile boolean diskFull;

    AuditLogTest(@TempDir Path directory) {
        file = directory.resolve("audit.log");
    }

    private AuditLog open() throws IOException {
        return AuditLog.open(
                file,
                path -> new FilterOutputStream(OwnerOnlyFiles.openLog(path)) {
                    @Override
                    public void write(byte[] bytes, int offset, int length) throws IOException {
                        writing.complete(true);
                        var _ = diskReady.join();
                        if (diskFull) {
                            out.write(bytes, offset, length / 2);
                            throw new IOException("No space left on device");
                        }
                        out.write(bytes, offset, length);
                    }
                },
                nanoTime::get);
    }

    private static AuditEvent event(String user, Outcome outcome) {
        return new AuditEvent(
                "UserAdd", new AuditEvent.Origin(user, "", "", "grpc"), Map.of("user", user), outcome, "");
    }

    private List<JsonObject> lines() throws IOException {
        return Files.readAllLines(file).stream()
                .map(line -> JsonParser.parseString(line).getAsJsonObject())
                .toList();
    }

    private long sum(String field) throws IOException {
        return lines().stream()
                .filter(line -> line.has(field))
                .mapToLong(line -> line.get(field).getAsLong())
                .sum();
    }

    private List<String> values(String field) throws IOException {
        return lines().stream()
                .filter(line -> line.has(field))
                .map(line -> line.get(field).getAsString())
                .toList();
    }

    @Test
    void client_text_is_escaped_and_truncated_in_a_private_file() throws IOException {
        String hostile = "a\"}\n{\\\033[2J\u0085\u2028\u202e";
        try (AuditLog log = open()) {
            log.add(event(hostile, Outcome.OK));
            log.add(event("x".repeat(100_000), Outcome.OK));
        }
        assertThat(values("user")).containsExactly(hostile, "x".repeat(256) + "...");
        assertThat(Files.readString(file)).matches("([ -~]{1,700}\n){2}");
        assertThat(Files.getPosixFilePermissions(file)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"nocreate", "create", "delete", "copytruncate"})
    void next_line_after_an_external_rotation_is_written_to_the_path(String method) throws IOException {
        AuditFile audit = new AuditFile(file, OwnerOnlyFiles::openLog);
        assertThat(audit.write("before\n".getBytes(StandardCharsets.UTF_8))).isTrue();
        switch (method) {
            case "delete" -> Files.delete(file);
            case "copytruncate" -> Files.writeString(file, "");
            default -> Files.move(file, file.resolveSibling("audit.log.1"));
        }
        if (method.equals("create")) {
            OwnerOnlyFiles.createFile(file);
        }

        assertThat(audit.write("after\n".getBytes(StandardCharsets.UTF_8))).isTrue();
        audit.close();

        assertThat(file).hasContent("after\n");
        assertThat(Files.getPosixFilePermissions(file)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void denials_do_not_displace_other_lines_while_the_disk_is_stalled() throws IOException {
        diskReady = new CompletableFuture<>();
        try (AuditLog log = open()) {
            log.add(event("first", Outcome.OK));
            var _ = writing.join();
            for (int i = 0; i < AuditLog.MAX_QUEUED + 7; i++) {
                nanoTime.addAndGet(1_000_000_000);
                log.add(event("intruder", Outcome.DENIED));
            }
            for (int i = 0; i < AuditLog.MAX_QUEUED + 3; i++) {
                log.add(event("root", Outcome.OK));
            }
            assertThat(log.dropped()).isEqualTo(10);
            diskReady.complete(true);
            await().until(() -> Files.readAllLines(file).size() == 2 * AuditLog.MAX_QUEUED + 2);
        }
        assertThat(sum("denials")).isEqualTo(7);
        assertThat(sum("others")).isEqualTo(3);
    }

    @Test
    void denials_are_rate_limited() throws IOException {
        try (AuditLog log = open()) {
            for (int i = 0; i < AuditLog.DENIAL_BURST + 50; i++) {
                log.add(event("intruder", Outcome.DENIED));
            }
            log.add(event("root", Outcome.OK));
            nanoTime.addAndGet(1_000_000_000);
            log.add(event("later", Outcome.DENIED));
            await().until(() -> Files.readString(file).contains("later"));
        }
        assertThat(values("user")).hasSize(AuditLog.DENIAL_BURST + 2).endsWith("root", "later");
        assertThat(sum("denials")).isEqualTo(50);
    }

    @Test
    void full_disk_leaves_no_partial_line_and_is_reported_afterwards() throws IOException {
        Files.writeString(file, "{\"user\":\"before\"}\n{\"us");
        diskFull = true;
        try (AuditLog log = open()) {
            log.add(event("lost", Outcome.OK));
            log.add(event("lost", Outcome.OK));
            await().until(() -> log.dropped() == 2);
            diskFull = false;
            log.add(event("after", Outcome.OK));
        }
        assertThat(values("user")).containsExactly("before", "after");
        assertThat(sum("others")).isEqualTo(2);
    }

    @Test
    void partial_line_that_is_not_removed_is_terminated() throws IOException {
        Files.writeString(file, "\0\0");
        try (AuditLog log = open()) {
            log.add(event("root", Outcome.OK));
        }
        assertThat(Files.readString(file)).startsWith("\0\0\n{");
    }

    @Test
    void unchecked_exception_drops_only_one_line() throws IOException {
        diskReady = CompletableFuture.failedFuture(new IllegalStateException("rotation failed"));
        try (AuditLog log = open()) {
            log.add(event("lost", Outcome.OK));
            await().until(() -> log.dropped() == 1);
            diskReady = CompletableFuture.completedFuture(true);
            log.add(event("after", Outcome.OK));
        }
        assertThat(values("user")).containsExactly("after");
    }

    @Test
    void error_in_the_writer_fails_the_server() throws Exception {
        Error error = new OutOfMemoryError("injected");
        OutputStream failing = new OutputStream() {
            @Override
            public void write(int value) {
                throw error;
            }
        };
        try (Supervisor supervisor = Supervisor.start()) {
            var opening = new FutureTask<>(() -> AuditLog.open(file, _ -> failing, nanoTime::get));
            supervisor.supervise(opening);
            try (AuditLog log = opening.get()) {
                log.add(event("root", Outcome.OK));
                await().untilAsserted(() -> assertThat(supervisor.failure()).isSameAs(error));
            }
        }
    }

    @Test
    void close_returns_although_the_disk_is_stalled() throws IOException {
        diskReady = new CompletableFuture<>();
        try (AuditLog log = open()) {
            log.add(event("root", Outcome.OK));
        }
        assertThat(file).isEmptyFile();
        diskReady.complete(true);
        await().until(() -> Files.size(file) > 0);
    }
}
