/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.ctl.Ctl;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs ctl as a process, for what it does with its terminal and with the program of {@code lock}. */
@SuppressWarnings("NullAway.Init") // set before the first test
@EnabledOnOs(OS.LINUX)
@Tag("operations")
class CtlProcessTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** Prints the IDs of a child, of a process whose parent has gone, and its own. All of them ignore SIGTERM. */
    private static final String STUBBORN_PROGRAM = """
            trap '' TERM
            sleep 600 & echo pid $!
            (sleep 600 & echo pid $!)
            echo pid $$; echo started; wait
            """;

    private static ServerUnderTest server;
    private static ApiClient api;

    private final String name = UUID.randomUUID().toString();
    private final List<ProcessHandle> started = new ArrayList<>();

    @TempDir
    private Path directory;

    private Process process;

    @BeforeAll
    static void startServer(@TempDir Path directory) {
        server = ServerKind.NIGHTJAR.newServer(directory, List.of());
        server.start();
        api = new ApiClient(server.endpoint());
    }

    @AfterAll
    static void stopServer() {
        api.close();
        server.close();
    }

    @AfterEach
    void stopProcesses() {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        started.forEach(ProcessHandle::destroyForcibly);
    }

    @ParameterizedTest
    @ValueSource(strings = {"revoked", "deleted", "unreachable"})
    void lost_lock_stops_the_program_and_all_its_processes(String loss) throws Exception {
        List<ProcessHandle> program = lock(loss.equals("unreachable") ? 10 : 60, STUBBORN_PROGRAM);
        KeyValue key = lockKey();
        try {
            switch (loss) {
                case "revoked" ->
                    api.lease()
                            .leaseRevoke(LeaseRevokeRequest.newBuilder()
                                    .setID(key.getLease())
                                    .build());
                case "deleted" -> api.delete(key.getKey().toStringUtf8());
                default -> server.pause();
            }

            assertThat(awaitExit()).isOne();
        } finally {
            server.resume();
        }
        assertThat(output()).endsWith("Error: session expired; the lock was lost, and the program was stopped\n");
        assertThat(program).hasSize(3);
        Await.until("the end of the program", TIMEOUT, () -> program.stream().noneMatch(CtlProcessTest::isRunning));
    }

    @Test
    void lost_lock_is_an_error_even_if_the_program_handles_the_signal_and_succeeds() throws Exception {
        lock(60, "trap 'echo cleaned up; exit 0' TERM; sleep 600 & echo pid $!; echo started; wait");

        api.delete(lockKey().getKey().toStringUtf8());

        assertThat(awaitExit()).isOne();
        assertThat(output()).contains("cleaned up\nError: session expired");
    }

    @Test
    void lock_that_is_lost_while_the_command_is_suspended_is_an_error() throws Exception {
        ProcessHandle program = lock(60, "echo pid $$; echo started; until [ -e go ]; do sleep 0.1; done")
                .getFirst();
        signal("STOP");
        api.delete(lockKey().getKey().toStringUtf8());
        Files.createFile(directory.resolve("go"));
        Await.until("the end of the program", TIMEOUT, () -> !isRunning(program));

        signal("CONT");

        assertThat(awaitExit()).isOne();
        assertThat(output()).contains("Error: session expired");
    }

    @Test
    void killed_command_takes_the_program_with_it() throws Exception {
        List<ProcessHandle> program = lock(60, STUBBORN_PROGRAM);

        signal("KILL");

        Await.until("the end of the program", TIMEOUT, () -> program.stream().noneMatch(CtlProcessTest::isRunning));
    }

    @Test
    void program_that_keeps_its_lock_may_leave_a_daemon_behind() throws Exception {
        ProcessHandle daemon = lock(
                        60,
                        "sleep 600 >/dev/null 2>&1 & echo pid $!; echo started; until [ -e go ]; do sleep 0.1; done")
                .getFirst();
        List<ProcessHandle> children = process.children().toList();

        Files.createFile(directory.resolve("go"));

        assertThat(awaitExit()).isZero();
        Await.until("the end of the children", TIMEOUT, () -> children.stream().noneMatch(CtlProcessTest::isRunning));
        assertThat(isRunning(daemon)).isTrue();
    }

    @Test
    void leader_fails_when_its_key_is_deleted() throws Exception {
        start(ctl("elect", name, "elected"));
        awaitOutput("elected\n");

        api.delete(lockKey().getKey().toStringUtf8());

        assertThat(awaitExit()).isOne();
        assertThat(output()).endsWith("Error: session expired\n");
    }

    @ParameterizedTest
    @CsvSource({"'', ''", ">out, value", "| cat >out, value", ">out 2>&1, value", "2>out, ''"})
    void typed_password_is_hidden_and_its_prompt_stays_out_of_the_output(String redirection, String file)
            throws Exception {
        api.put(name, "value");
        Files.createFile(directory.resolve("out"));
        onTerminal("get " + name + " --print-value-only --user root " + redirection);

        type("Password: ", "secret\n");

        assertThat(awaitExit()).isZero();
        assertThat(output()).doesNotContain("secret").contains(" echo ");
        assertThat(Files.readString(directory.resolve("out")).strip()).isEqualTo(file);
    }

    @Test
    void new_password_is_hidden() throws Exception {
        onTerminal("user add ann >out");

        type("Password of ann: ", "secret\n");
        type("confirmation: ", "secret\n");

        assertThat(awaitExit()).isZero();
        assertThat(output()).doesNotContain("secret");
        assertThat(directory.resolve("out")).hasContent("User ann created");
    }

    @Test
    void echo_returns_after_an_interrupt() throws Exception {
        onTerminal("get key --user root >out");

        type("Password: ", "\003");

        awaitExit();
        assertThat(output()).contains(" echo ");
    }

    /** Runs a shell script under the lock, and returns the processes that it names before it prints "started". */
    private List<ProcessHandle> lock(int ttlSeconds, String script) throws IOException {
        start(ctl("lock", name, "--ttl=" + ttlSeconds, "--", "sh", "-c", script));
        awaitOutput("started\n");
        List<ProcessHandle> named = output().lines()
                .filter(line -> line.startsWith("pid "))
                .map(line -> ProcessHandle.of(Long.parseLong(line.substring(4))).orElseThrow())
                .toList();
        started.addAll(named);
        return named;
    }

    private KeyValue lockKey() {
        ByteString prefix = ByteString.copyFromUtf8(name + "/");
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(prefix)
                        .setRangeEnd(ApiClient.prefixEnd(prefix))
                        .build())
                .getKvs(0);
    }

    /** A process that has ended but has not been reaped has no command. */
    private static boolean isRunning(ProcessHandle process) {
        return process.isAlive() && process.info().command().isPresent();
    }

    /** Runs ctl on a pseudo-terminal, and then prints the terminal's settings. */
    private void onTerminal(String arguments) throws IOException {
        String command = "trap : INT; '" + String.join("' '", ctl()) + "' " + arguments + "; s=$?; stty -a; exit $s";
        // A build that runs in the background inherits an ignored SIGINT.
        start(List.of(
                "env",
                "--default-signal=INT",
                "script",
                "--quiet",
                "--return",
                "--flush",
                "--command",
                command,
                "/dev/null"));
    }

    private void type(String prompt, String text) throws IOException {
        awaitOutput(prompt);
        process.getOutputStream().write(text.getBytes(UTF_8));
        process.getOutputStream().flush();
    }

    private static List<String> ctl(String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow",
                Ctl.class.getName()));
        command.addAll(List.of(arguments));
        return command;
    }

    private void start(List<String> command) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile());
        builder.environment().putAll(ClusterTool.environment(server.endpoint()));
        builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        builder.environment().put("SHELL", "/bin/sh");
        process = builder.start();
        started.add(process.toHandle());
    }

    private void signal(String signal) throws Exception {
        assertThat(new ProcessBuilder("sh", "-c", "kill -" + signal + " " + process.pid())
                        .start()
                        .waitFor())
                .isZero();
    }

    private String output() {
        try {
            return Files.readString(directory.resolve("output"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void awaitOutput(String text) {
        Await.until("the output " + text, TIMEOUT, () -> !process.isAlive() || output().contains(text));
        assertThat(output()).contains(text);
    }

    private int awaitExit() throws InterruptedException {
        assertThat(process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                .as("the exit after: %s", output())
                .isTrue();
        return process.exitValue();
    }
}
