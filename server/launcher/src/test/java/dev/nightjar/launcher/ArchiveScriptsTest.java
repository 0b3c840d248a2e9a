/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.CommandLine;
import dev.nightjar.config.StartRequest;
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
 * Tests the scripts in the distribution's {@code bin/}. A stub replaces {@code java} and prints its process ID and
 * arguments, one per line; {@code packaging/check} tests with the real JVM.
 */
class ArchiveScriptsTest {
    private static final Path TREE =
            Path.of("../../packaging/tree").toAbsolutePath().normalize();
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
    void arguments_are_passed_unchanged_through_a_symlink() throws Exception {
        Path link = Files.createSymbolicLink(directory.resolve("etcd"), home.resolve("bin/etcd"));

        // With procfs, the jar path is independent of the installation directory.
        String jars = Files.exists(Path.of("/proc/self/fd"))
                ? "/proc/self/fd/8"
                : home.resolve("lib").toString();
        assertThat(run(link, "--name", "a b", "--data-dir=*"))
                .endsWith("-cp", jars + "/server.jar", SERVER, "--name", "a b", "--data-dir=*")
                .contains("-XX:AOTCache=" + home.resolve("lib/server.aot"), "@" + home.resolve("lib/server.options"));
    }

    /** Otherwise signals would reach the shell instead of the server. */
    @Test
    void script_execs_the_jvm() throws Exception {
        Process process = start(home.resolve("bin/nightjarctl"));

        assertThat(output(process)).startsWith("process " + process.pid());
    }

    @Test
    void version_is_printed_without_a_jvm() throws Exception {
        Files.delete(home.resolve("runtime/bin/java"));

        assertThat(run(home.resolve("bin/etcd"), "--version")).containsExactly("etcd Version: 3");
    }

    @Test
    void nightjarctl_and_the_ctl_subcommand_start_the_client() throws Exception {
        Path link = Files.createSymbolicLink(directory.resolve("c"), home.resolve("bin/nightjarctl"));

        assertThat(run(link, "get", "k")).endsWith("dev.nightjar.ctl.Ctl", "get", "k");
        assertThat(run(home.resolve("bin/nightjar"), "ctl", "get", "k")).endsWith("dev.nightjar.ctl.Ctl", "get", "k");
    }

    @Test
    void help_is_printed_by_the_program_that_has_the_command() throws Exception {
        Path nightjar = home.resolve("bin/nightjar");

        assertThat(run(nightjar, "help", "ctl", "put")).endsWith("dev.nightjar.ctl.Ctl", "help", "put");
        assertThat(run(nightjar, "help", "snapshot", "save"))
                .endsWith("dev.nightjar.ctl.Ctl", "help", "snapshot", "save");
        assertThat(run(nightjar, "help", "snapshot")).endsWith(SERVER, "help", "snapshot");
    }

    @Test
    void minimum_heap_is_set_unless_a_maximum_is_given() throws Exception {
        assertThat(run(home.resolve("bin/nightjar"))).anyMatch(argument -> argument.startsWith("-Xms"));
        environment.put("NIGHTJAR_JAVA_OPTS", "-Xmx64m -Da=b");
        assertThat(run(home.resolve("bin/nightjar")))
                .contains("-Xmx64m", "-Da=b")
                .noneMatch(argument -> argument.startsWith("-Xms"));
    }

    @Test
    void unknown_jvm_options_are_errors_only_on_java_25() throws Exception {
        String strict = "-XX:-IgnoreUnrecognizedVMOptions";

        Files.writeString(home.resolve("runtime/release"), "JAVA_VERSION=\"25.0.3\"\n");
        assertThat(run(home.resolve("bin/nightjar"))).contains(strict);
        Files.writeString(home.resolve("runtime/release"), "JAVA_VERSION=\"26\"\n");
        assertThat(run(home.resolve("bin/nightjar"))).doesNotContain(strict);
    }

    @Test
    void temporary_directory_follows_tmpdir_if_it_is_usable() throws Exception {
        Path nightjar = home.resolve("bin/nightjar");

        environment.put("TMPDIR", home.toString());
        assertThat(run(nightjar)).contains("-Djava.io.tmpdir=" + home);
        assertThat(run(nightjar, "ctl", "revert")).contains("-Djava.io.tmpdir=" + home);
        environment.put("TMPDIR", home.resolve("missing").toString());
        assertThat(run(nightjar)).contains("-Djava.io.tmpdir=/tmp");
        environment.put("JAVA_TOOL_OPTIONS", "-Djava.io.tmpdir=/chosen");
        assertThat(run(nightjar)).noneMatch(argument -> argument.startsWith("-Djava.io.tmpdir"));
    }

    /** A misspelled key would be silently ignored. */
    @Test
    void sample_configuration_takes_effect() {
        Path file = TREE.resolve("etc/nightjar.yaml");

        assertThat(CommandLine.read(List.of("--config-file=" + file), Map.of()))
                .isInstanceOfSatisfying(StartRequest.Serve.class, serve -> {
                    assertThat(serve.config().member().dataDir()).isEqualTo(Path.of("/var/lib/nightjar/data"));
                    assertThat(serve.config().storage().compaction().retention())
                            .isEqualTo(Duration.ofHours(1).toNanos());
                });
    }

    private List<String> run(Path program, String... arguments) throws Exception {
        return output(start(program, arguments));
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

    /** Waits for a successful exit and returns the output lines. */
    private static List<String> output(Process process) throws Exception {
        List<String> lines = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                .lines()
                .toList();
        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).as(String.join("\n", lines)).isZero();
        return lines;
    }
}
