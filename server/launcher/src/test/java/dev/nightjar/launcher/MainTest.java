/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.Version;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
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
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MainTest {
    private static final String JSON_LINE =
            "\\{\"level\":\"[a-z]+\",\"ts\":\"[^\"]+\",\"caller\":\"[^\"]+\",\"msg\":\"[^\"]*\".*}";

    /** Lists the classes that a started process has loaded. Loading picocli would slow down the start of a server. */
    private static final String CLASS_LOG = "classes.log";

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();

    @TempDir
    Path directory;

    @Test
    void version_starts_with_etcds_and_ends_with_nightjars() {
        assertThat(run("--version")).isZero();

        assertThat(text(out).lines()).first().isEqualTo("etcd Version: 3.7.3");
        assertThat(text(out).lines()).last().isEqualTo("Nightjar Version: " + Version.NIGHTJAR);
        assertThat(text(err)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
    -h                    | nightjar [SERVER_FLAG...]        | --listen-client-urls 'http://localhost:2379'
    --name=a --help       | nightjar [SERVER_FLAG...]        | dev-cluster
    help                  | nightjar [SERVER_FLAG...]        | Run 'nightjar --help' for the server flags.
    help store            | nightjar store                   | verify
    store                 | nightjar store                   | verify
    store verify -h       | nightjar store verify            | --data-dir=DIR
    snapshot              | nightjar snapshot                | nightjar ctl snapshot save
    help snapshot restore | nightjar snapshot restore        | --bump-revision=N
    dev-cluster --help    | nightjar dev-cluster [OPTION...] | --base-port=PORT
    """)
    void help_goes_to_stdout(String line, String synopsis, String excerpt) {
        assertThat(run(line.split(" "))).isZero();
        assertThat(text(out)).startsWith("Usage: " + synopsis).contains(excerpt);
        assertThat(text(err)).isEmpty();
    }

    @Test
    void version_command_prints_the_same_as_the_flag() {
        assertThat(run("version")).isZero();
        assertThat(text(out)).isEqualTo(Main.version());
    }

    @Test
    void unknown_flag_exits_with_2() {
        assertThat(run("--nope")).isEqualTo(2);
        assertThat(text(err)).isEqualTo("flag provided but not defined: -nope\nRun 'nightjar --help' for usage.\n");
        assertThat(text(out)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
    start                                | 1 | The server starts without a command
    serve --data-dir=d                   | 1 | The server starts without a command
    verison                              | 1 | Did you mean 'version'?
    clt get a                            | 1 | Did you mean 'ctl'?
    help snapshots                       | 1 | Did you mean 'snapshot'?
    put a b                              | 1 | Did you mean 'nightjar ctl put'?
    defrag --data-dir=d                  | 1 | Use 'nightjar ctl defrag'
    get --prefix store                   | 1 | Did you mean 'nightjar ctl get'?
    lease grant --help                   | 1 | Did you mean 'nightjar ctl lease'?
    gateway start                        | 1 | Nightjar has no built-in proxy.
    grpc-proxy start                     | 1 | Nightjar has no built-in proxy.
    store verfy                          | 2 | Did you mean 'verify'?
    store verify --datadir=d             | 2 | Did you mean '--data-dir'?
    snapshot restor f                    | 2 | Did you mean 'restore'?
    snapshot restore f --skip-hash       | 2 | Did you mean '--skip-hash-check'?
    snapshot status f -w xml             | 2 | Expected one of: simple, json, table.
    completion fish                      | 2 | Expected one of: bash, zsh.
    dev-cluster --snapshot-cuont=5       | 2 | Did you mean '--snapshot-count'?
    dev-cluster -heartbeat-interval=50   | 2 | Did you mean '--heartbeat-interval'?
    --listen-client-url=http://h:1       | 2 | Did you mean '--listen-client-urls'?
    --name=a -data_dir d                 | 2 | Did you mean '--data-dir'?
    --experimental-max-learners=2        | 2 | etcd 3.7 no longer has this setting. Use --max-learners instead.
    --write-out=table snapshot status f  | 2 | Options follow the command
    """)
    void usage_error_has_a_hint(String line, int exitCode, String hint) {
        assertThat(run(line.split(" "))).isEqualTo(exitCode);
        assertThat(text(err).lines()).hasSize(3).element(1).asString().startsWith(hint);
        assertThat(text(out)).isEmpty();
    }

    @Test
    void process_logs_its_lifecycle_as_json_and_exits_on_sigterm() throws Exception {
        Process process = start(List.of("--data-dir=" + directory));
        List<String> lines = new ArrayList<>();
        try (BufferedReader reader = process.inputReader(StandardCharsets.UTF_8)) {
            String line = reader.readLine();
            while (line != null) {
                lines.add(line);
                if (line.contains("serving client traffic insecurely")) {
                    process.toHandle().destroy(); // unlike Process.destroy, this leaves the stream open
                }
                line = reader.readLine();
            }
        }

        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).isEqualTo(143);
        assertThat(Files.readString(directory.resolve(CLASS_LOG)))
                .contains(Main.class.getName())
                .doesNotContain("] picocli.");
        assertThat(lines).allMatch(line -> line.matches(JSON_LINE));
        assertThat(String.join("\n", lines))
                .containsPattern(
                        "launcher/StubServerMain\\.java:[1-9]\\d*\",\"msg\":\"a line through java.util.logging")
                .containsPattern("launcher/StubServerMain\\.java:[1-9]\\d*\",\"msg\":\"a printed line")
                .contains("\"msg\":\"ready to serve client requests\"")
                .contains("\"msg\":\"received signal; shutting down\",\"signal\":\"terminated\"")
                .contains("\"msg\":\"closed etcd server\"");
    }

    @Test
    void invalid_configuration_exits_with_1() throws Exception {
        Process process = start(List.of("--heartbeat-interval=0"));
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).isEqualTo(1);
        assertThat(output.lines())
                .singleElement()
                .asString()
                .matches(JSON_LINE)
                .contains(
                        "\"level\":\"warn\"",
                        "\"msg\":\"failed to verify flags\",\"error\":\"--heartbeat-interval must be >0 (set to 0ms)\"");
    }

    @Test
    void unwritable_log_output_exits_with_1() throws Exception {
        Process process = start(List.of("--log-outputs=" + directory.resolve("no/such/file")));
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).isEqualTo(1);
        assertThat(output).contains("\"msg\":\"failed to verify flags\",\"error\":\"open sink ");
    }

    @Test
    @Tag("full")
    void log_output_can_be_a_file() throws Exception {
        Path file = directory.resolve("log");
        Process process = start(List.of("--election-timeout=1", "--log-outputs=" + file));
        process.getInputStream().readAllBytes();
        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(file).doesNotExist(); // configuration errors go to stderr

        process = start(List.of("--data-dir=" + directory, "--initial-cluster=b=http://h:1", "--log-outputs=" + file));
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).isEqualTo(1);
        assertThat(output).isEmpty();
        assertThat(Files.readString(file)).contains("\"level\":\"fatal\"", "couldn't find local name");
    }

    private int run(String... arguments) {
        Main main = new Main(
                _ -> {
                    throw new AssertionError("unexpected server start");
                },
                new PrintStream(out, true, StandardCharsets.UTF_8),
                new PrintStream(err, true, StandardCharsets.UTF_8));
        return main.run(List.of(arguments), Map.of());
    }

    /** Starts {@link StubServerMain} in a new JVM, with stderr merged into stdout. */
    private Process start(List<String> arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx64m",
                "--enable-native-access=ALL-UNNAMED",
                "-Xlog:class+load:file=" + directory.resolve(CLASS_LOG),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                StubServerMain.class.getName()));
        command.addAll(arguments);
        ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
        builder.redirectInput(new File("/dev/null"));
        builder.environment().keySet().removeIf(name -> name.startsWith("ETCD_") || name.startsWith("NIGHTJAR_"));
        return builder.start();
    }

    private static String text(ByteArrayOutputStream bytes) {
        return bytes.toString(StandardCharsets.UTF_8);
    }
}
