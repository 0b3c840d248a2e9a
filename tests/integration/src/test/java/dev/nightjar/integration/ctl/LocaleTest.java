/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Arguments, variables, paths and output are UTF-8 in every locale. Commands are run as shell scripts, because the
 * locale of the test JVM may be unable to encode them as arguments.
 */
@Tag("operations")
class LocaleTest {

    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    @TempDir
    Path directory = Path.of("");

    @Test
    void start_script_supports_non_ascii_text_without_a_locale() throws IOException {
        Path wrapper = script("wrapper", """
                mkdir -p wörk && cd wörk && exec env -i PATH="$PATH" ETCD_WAL_DIR=wäl "$@" \\
                  --name=nähe --initial-cluster= --data-dir=dätä --warning-unary-request-duration=1µs
                """);
        try (ServerUnderTest server = Installation.newServer(directory, List.of(), "sh", wrapper.toString())) {
            server.start();

            Commands.Result result = shell("""
                    set -e
                    export ETCDCTL_ENDPOINTS=%s
                    ls -d wörk/dätä wörk/wäl | cat
                    LC_ALL=POSIX "$nightjar" ctl member list
                    LANG=xx_XX.ISO-8859-1 "$nightjar" ctl snapshot save säve.db
                    "$nightjar" snapshot status säve.db
                    LC_ALL=C "$nightjar" ctl lock ö -- sh -c 'echo "child $LC_ALL $0"' ü
                    """.formatted(server.endpoint()));

            assertThat(result.exitCode()).as("%s", result).isZero();
            assertThat(result.output()).contains("wörk/dätä\n", "wörk/wäl\n", ", nähe, ", "säve.db", "child C ü\n");
        } finally {
            var _ = shell("rm -rf wörk säve.db"); // the test JVM may be unable to name these
        }
    }

    @Test
    void binary_argument_reaches_the_server_unchanged() throws IOException {
        try (ServerUnderTest server = Installation.newServer(directory, List.of())) {
            server.start();

            Commands.Result result = shell("""
                    export ETCDCTL_ENDPOINTS=%s
                    "$nightjar" ctl put "$(printf 'ä\\377')" value && "$nightjar" ctl get --prefix '' --hex
                    """.formatted(server.endpoint()));

            assertThat(result.output()).as("%s", result).contains("\\xc3\\xa4\\xff\n");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            run_java --warning-unary-request-duration=1µs --heartbeat-interval=ä | invalid value "ä" for flag -heartbeat-interval
            export ETCD_DATA_DIR=dätä; run_java                                  | invalid path "dätä": the JVM's locale uses US-ASCII
            "$nightjar" --name="$(printf 'n\\344he')"                         | cannot read argument 1 as UTF-8
            """)
    void text_that_cannot_be_used_is_reported_without_a_stack_trace(String command, String error) throws IOException {
        Commands.Result result = shell(command);

        assertThat(result.exitCode()).isNotZero();
        assertThat(result.errors()).contains(error).doesNotContain("Exception");
    }

    /** Runs commands without any locale variables. {@code run_java} starts the server without the start script. */
    private Commands.Result shell(String commands) throws IOException {
        Path script = script("commands", """
                nightjar=$1
                run_java() { "${nightjar%/*}/../runtime/bin/java" -cp "${nightjar%/*}/../lib/server.jar" dev.nightjar.launcher.Main "$@"; }
                """ + commands);
        List<String> command = List.of(
                "env",
                "-i",
                "PATH=" + System.getenv("PATH"),
                "ETCDCTL_DIAL_TIMEOUT=60s",
                "ETCDCTL_COMMAND_TIMEOUT=60s",
                "sh",
                script.toString(),
                Installation.script());
        return Commands.tryRun(directory, TIMEOUT, command, Map.of());
    }

    private Path script(String name, String text) throws IOException {
        return Files.writeString(directory.resolve(name), text);
    }
}
