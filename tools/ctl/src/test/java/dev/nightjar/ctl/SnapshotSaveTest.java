/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code snapshot save} against a scripted server. */
class SnapshotSaveTest {
    private static final String CONTENT = "x".repeat(1024);

    @TempDir
    Path directory;

    private final CtlHarness ctl = new CtlHarness();
    private ScriptedServer server;

    @BeforeEach
    void start() throws IOException {
        server = new ScriptedServer(builder -> {});
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private int save(String... more) {
        String[] words = Stream.concat(
                        Stream.of("--endpoints=127.0.0.1:" + server.port(), "snapshot", "save"), Stream.of(more))
                .toArray(String[]::new);
        return ctl.run(InputStream.nullInputStream(), words);
    }

    private String file() {
        return directory.resolve("backup").toString();
    }

    private List<String> files() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(path -> String.valueOf(path.getFileName())).toList();
        }
    }

    private static String chunk(String blob) {
        return "< blob: \"" + blob + "\" version: \"3.7.0\"";
    }

    private static String checksum() throws Exception {
        StringBuilder text = new StringBuilder();
        for (byte each : MessageDigest.getInstance("SHA-256").digest(CONTENT.getBytes(StandardCharsets.UTF_8))) {
            text.append("\\x%02x".formatted(each & 0xff));
        }
        return text.toString();
    }

    @Test
    void snapshot_file_is_readable_only_by_its_owner() throws Exception {
        server.script(
                List.of(List.of(chunk(CONTENT.substring(0, 1000)), chunk(CONTENT.substring(1000)), chunk(checksum()))));
        assertThat(save(file())).isZero();
        assertThat(ctl.out.text()).isEqualTo("Snapshot saved at " + file() + "\nServer version 3.7.0\n");
        assertThat(files()).containsExactly("backup");
        assertThat(Files.size(Path.of(file()))).isEqualTo(CONTENT.length() + 32);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(Path.of(file()))))
                .isEqualTo("rw-------");
    }

    @Test
    void incomplete_snapshot_leaves_no_file() throws Exception {
        server.script(List.of(
                List.of(chunk(CONTENT), chunk("x".repeat(32))),
                List.of(chunk(CONTENT)),
                List.of(chunk(CONTENT), "<! UNAVAILABLE etcdserver: server stopped")));
        for (int i = 0; i < 3; i++) {
            assertThat(save(file())).isEqualTo(5);
            assertThat(files()).isEmpty();
        }
        assertThat(ctl.err.text()).isEqualTo("""
                Error: could not save the snapshot: incomplete download: checksum mismatch
                Error: could not save the snapshot: incomplete download: checksum mismatch
                Error: etcdserver: server stopped
                """);
    }

    @Test
    void unreachable_server_fails_immediately() throws IOException {
        String endpoint = "127.0.0.1:" + server.port();
        server.close();
        assertThat(ctl.run(InputStream.nullInputStream(), "--endpoints=" + endpoint, "snapshot", "save", file()))
                .isEqualTo(5);
        assertThat(ctl.err.text()).isEqualTo("Error: no connection to " + endpoint + ": is a server running there?\n");
        assertThat(files()).isEmpty();
    }

    @Test
    void exactly_one_file_and_one_endpoint_are_required() {
        assertThat(save()).isEqualTo(128);
        assertThat(save("a", "b")).isEqualTo(128);
        assertThat(save(file(), "--endpoints=a:1,b:2")).isEqualTo(128);
        assertThat(ctl.err.text()).isEqualTo("""
                Error: snapshot save expects one argument <filename>
                Error: snapshot save expects one argument <filename>
                Error: snapshot must be requested to one selected node, not multiple [a:1 b:2]
                """);
    }
}
