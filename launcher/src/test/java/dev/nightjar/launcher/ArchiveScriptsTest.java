/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.server.config.CommandLine;
import dev.nightjar.server.config.StartRequest;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * What {@code bin/} of an archive starts, and with what settings. In the place of Java is a script that tells its
 * process and its arguments, one a line; {@code dist/check} starts the real one.
 */
class ArchiveScriptsTest {
    private static final Path TREE = Path.of("../dist/tree").toAbsolutePath().normalize();
    private static final String SERVER = "dev.nightjar.launcher.Main";

    @TempDir
    Path directory;

    private Path home = Path.of("");
    private final Map<String, String> environment = new HashMap<>(Map.of("PATH", "/usr/bin:/bin"));

    @BeforeEach
    void unpack() throws IOException {
        home = directory.resolve("a place/nightjar");
        try (Stream<Path> files = Files.walk(TREE)) {
            for (Path file : files.toList()) {
                Path to = home.resolve(TREE.relativize(file).toString());
                if (Files.isDirectory(file)) {
                    Files.createDirectories(to);
                } else {
                    Files.copy(file, to, StandardCopyOption.COPY_ATTRIBUTES);
                }
            }
        }
        Files.createSymbolicLink(home.resolve("bin/etcd"), Path.of("nightjar"));
        Files.writeString(home.resolve("lib/version"), "etcd Version: 3\n");
        Files.createFile(home.resolve("lib/server.aot"));
        Path java = Files.createDirectories(home.resolve("runtime/bin")).resolve("java");
        Files.writeString(java, "#!/bin/sh\nprintf '%s\\n' \"process $$\" \"$@\"\n");
        Files.setPosixFilePermissions(java, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    @Test
    void arguments_reach_the_server_as_they_are_through_a_link_of_another_name() throws Exception {
        Path link = Files.createSymbolicLink(directory.resolve("etcd"), home.resolve("bin/etcd"));

        // Where there are such paths, one that is the same wherever the archive was unpacked.
        String jars = Files.exists(Path.of("/proc/self/fd"))
                ? "/proc/self/fd/8"
                : home.resolve("lib").toString();
        assertThat(run(link, "--name", "a b", "--data-dir=*"))
                .endsWith("-cp", jars + "/server.jar", SERVER, "--name", "a b", "--data-dir=*")
                .contains("-XX:AOTCache=" + home.resolve("lib/server.aot"), "@" + home.resolve("lib/server.options"));
    }

    /** A shell that stayed would keep signals from the server. */
    @Test
    void java_takes_the_place_of_the_script() throws Exception {
        Process process = start(home.resolve("bin/nightjarctl"));

        assertThat(said(process)).startsWith("process " + process.pid());
    }

    @Test
    void the_version_is_told_without_java() throws Exception {
        Files.delete(home.resolve("runtime/bin/java"));

        assertThat(run(home.resolve("bin/etcd"), "--version")).containsExactly("etcd Version: 3");
    }

    @Test
    void the_client_has_a_name_of_its_own() throws Exception {
        Path link = Files.createSymbolicLink(directory.resolve("c"), home.resolve("bin/nightjarctl"));

        assertThat(run(link, "get", "k")).endsWith("dev.nightjar.ctl.Ctl", "get", "k");
        assertThat(run(home.resolve("bin/nightjar"), "ctl", "get", "k")).endsWith("dev.nightjar.ctl.Ctl", "get", "k");
    }

    @Test
    void the_heap_has_a_least_size_unless_its_largest_is_given() throws Exception {
        assertThat(run(home.resolve("bin/nightjar"))).contains("-XX:MinHeapSize=128m");
        environment.put("NIGHTJAR_JAVA_OPTS", "-Xmx64m -Da=b");
        assertThat(run(home.resolve("bin/nightjar")))
                .contains("-Xmx64m", "-Da=b")
                .doesNotContain("-XX:MinHeapSize=128m");
    }

    /** A key that nobody knows would mean nothing, and not be told. */
    @Test
    void the_settings_to_begin_with_have_their_effect() {
        Path file = TREE.resolve("etc/nightjar.yaml");

        assertThat(CommandLine.read(List.of("--config-file=" + file), Map.of()))
                .isInstanceOfSatisfying(StartRequest.Serve.class, serve -> {
                    assertThat(serve.config().member().dataDir()).isEqualTo(Path.of("/var/lib/nightjar/data"));
                    assertThat(serve.config().storage().compaction().retention())
                            .isEqualTo(Duration.ofHours(1).toNanos());
                });
    }

    private List<String> run(Path program, String... arguments) throws Exception {
        return said(start(program, arguments));
    }

    private Process start(Path program, String... arguments) throws IOException {
        List<String> command = Stream.concat(Stream.of(program.toString()), Stream.of(arguments))
                .toList();
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectInput(new File("/dev/null"));
        builder.environment().clear();
        builder.environment().putAll(environment);
        return builder.start();
    }

    /** All lines, when it has ended. */
    private static List<String> said(Process process) throws Exception {
        List<String> lines = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                .lines()
                .toList();
        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).as(String.join("\n", lines)).isZero();
        return lines;
    }
}
