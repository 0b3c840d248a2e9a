/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.StartException;
import dev.nightjar.UnavailableException;
import dev.nightjar.junit.NightjarCluster;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@Tag("packaging")
class ChildProcessTest {
    private static final Path JAVA = Path.of(System.getProperty("java.home"), "bin", "java");
    private static final ClusterSpec SPEC = new ClusterSpec(1, Map.of(), Map.of(), true, null, null, List.of(), true);

    @Test
    void killed_child_fails_its_calls_and_leaves_no_files() {
        ChildProcess child = ChildProcess.launch(JAVA);
        Backend backend = child.start(SPEC);
        Path certificate = Path.of(backend.caFile());

        ProcessHandle process = ProcessHandle.of(child.pid()).orElseThrow();
        process.destroyForcibly();
        process.onExit().join();

        assertThatThrownBy(backend::revision)
                .isInstanceOf(UnavailableException.class)
                .hasMessageContaining("has ended with exit code");
        assertThat(certificate.getParent()).doesNotExist();
        backend.close();
    }

    @Test
    void start_failure_includes_the_output_of_the_child(@TempDir Path directory) throws IOException {
        Path broken = OS.WINDOWS.isCurrentOs()
                ? Files.writeString(directory.resolve("java.cmd"), "@echo out\r\n@echo err >&2\r\n@exit 7\r\n")
                : Files.writeString(directory.resolve("java"), "#!/bin/sh\necho out\necho err >&2\nexit 7\n");
        assertThat(broken.toFile().setExecutable(true)).isTrue();

        assertThatThrownBy(() -> ChildProcess.launch(broken).start(SPEC))
                .isInstanceOf(StartException.class)
                .hasMessageContainingAll("exit code 7", "\nout", "\nerr");
    }

    @Test
    void unrelated_output_does_not_corrupt_a_message() throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes("no line end".getBytes(StandardCharsets.UTF_8));
        Protocol.write(out, "message");

        assertThat(Protocol.parse(out.toString(StandardCharsets.UTF_8).strip(), String.class))
                .isEqualTo("message");
        assertThat(Protocol.parse("[warning] noise", String.class)).isNull();
    }

    @Test
    void child_exits_and_cleans_up_when_the_test_jvm_is_killed(@TempDir Path directory) throws Exception {
        Path temporary = Files.createDirectory(directory.resolve("with space"));
        Process parent = startUser(temporary, "-Dnightjar.child.process=true");
        List<ProcessHandle> children;
        try {
            awaitReady(parent);
            children = parent.children().toList();
            assertThat(temporary).isNotEmptyDirectory();
        } finally {
            parent.destroyForcibly();
        }

        assertThat(children).hasSize(1);
        children.get(0).onExit().get(60, TimeUnit.SECONDS);
        assertThat(temporary).isEmptyDirectory();
    }

    @Test
    void unclosed_cluster_serves_shutdown_hooks_and_leaves_no_files(@TempDir Path temporary) throws Exception {
        Process parent = startUser(temporary, "-Dnightjar.child.process=false");
        try {
            BufferedReader output = awaitReady(parent);
            parent.getOutputStream().close();

            assertThat(output.lines()).contains("hook read value");
            assertThat(parent.waitFor()).isZero();
            assertThat(temporary).isEmptyDirectory();
        } finally {
            parent.destroyForcibly();
        }
    }

    private static Process startUser(Path temporary, String option) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(
                        JAVA.toString(), option, "-Djava.io.tmpdir=" + temporary, User.class.getName())
                .redirectErrorStream(true);
        builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        // The child selects another garbage collector, and would fail to start if it inherited these options.
        builder.environment().put("JAVA_TOOL_OPTIONS", "-XX:+UseParallelGC -XX:TieredStopAtLevel=1");
        return builder.start();
    }

    private static BufferedReader awaitReady(Process process) throws IOException {
        BufferedReader output =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
        List<String> before = new ArrayList<>();
        for (String line = output.readLine(); !"ready".equals(line); line = output.readLine()) {
            assertThat(line).as("output after %s", before).isNotNull();
            before.add(line);
        }
        return output;
    }

    /** Starts a cluster without ever closing it, and exits when standard input closes. */
    static final class User {
        private User() {}

        public static void main(String[] arguments) throws IOException {
            PrintStream out = System.out;
            NightjarCluster cluster =
                    NightjarCluster.builder().seed("key", "value").start();
            Runtime.getRuntime()
                    .addShutdownHook(new Thread(
                            () -> out.println("hook read " + cluster.get("key").orElseThrow())));
            out.println("ready");
            System.in.transferTo(out);
        }
    }
}
