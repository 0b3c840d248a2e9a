/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.ctl.Script.Exchange;
import dev.nightjar.ctl.ScriptRunner.Outcome;
import dev.nightjar.ctl.ScriptRunner.Result;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicContainer;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/**
 * Runs the scripts against the real etcdctl to verify their expectations. Builds it with Go, unless
 * {@code -Dnightjar.etcdctl} names an etcdctl 3.7 binary. {@code -Dnightjar.etcdctl.record=true} rewrites the scripts
 * with the observed behavior.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("on-etcd")
class EtcdctlScriptTest {

    private static final long TIMEOUT_SECONDS = 60;
    /** Log lines of etcd's client library, and stty's errors when there is no terminal. */
    private static final Pattern LOG_LINE = Pattern.compile("(?m)^(\\{\"level\":|stty: ).*\\n");

    private static final Pattern TIME = Pattern.compile("\\b\\d+(\\.\\d+)?(µs|ms)");

    private final ScriptRunner runner;
    private String etcdctl = System.getProperty("nightjar.etcdctl", "");

    EtcdctlScriptTest() throws IOException {
        runner = new ScriptRunner();
    }

    @BeforeAll
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    void buildEtcdctl() throws IOException, InterruptedException {
        if (etcdctl.isEmpty()) {
            etcdctl = Path.of("target/etcdctl").toAbsolutePath().toString();
            Process go = new ProcessBuilder("go", "build", "-trimpath", "-o", etcdctl, "go.etcd.io/etcd/etcdctl/v3")
                    .directory(new File("../../tests/integration/clients/peers"))
                    .redirectErrorStream(true)
                    .start();
            String output = new String(read(go.getInputStream()), StandardCharsets.UTF_8);
            assertThat(go.waitFor()).as(output).isZero();
        }
    }

    @AfterAll
    void close() throws IOException {
        runner.close();
    }

    @TestFactory
    Stream<DynamicContainer> scripts_match_etcdctl() {
        return ScriptFiles.all().stream().map(this::container);
    }

    private DynamicContainer container(Path file) {
        List<Script> scripts = Script.read(file);
        List<DynamicTest> tests = new ArrayList<>();
        for (Script script : scripts) {
            if (script.differs.isEmpty()) {
                tests.add(DynamicTest.dynamicTest(script.title, () -> check(script)));
            }
        }
        if (Boolean.getBoolean("nightjar.etcdctl.record")) {
            tests.add(DynamicTest.dynamicTest("record", () -> Script.write(file, scripts)));
        }
        return DynamicContainer.dynamicContainer(file.getFileName().toString(), tests);
    }

    private void check(Script script) throws Exception {
        Outcome outcome = normalize(runner.run(script, this::run));
        if (Boolean.getBoolean("nightjar.etcdctl.record")) {
            record(script, outcome);
            return;
        }

        assertThat(outcome).isEqualTo(ScriptRunner.expected(script));
    }

    private static void record(Script script, Outcome outcome) {
        for (int i = 0; i < outcome.requests().size(); i++) {
            String request = outcome.requests().get(i);
            boolean second = request.startsWith(">2 ");
            String words = request.substring(second ? 3 : 2);
            if (i < script.exchanges.size()) {
                script.exchanges.get(i).request = words;
            } else {
                script.exchanges.add(new Exchange(second ? 2 : 1, words));
            }
        }
        script.output.setLength(0);
        script.output.append(outcome.output());
        script.error.setLength(0);
        script.error.append(outcome.error());
        script.exit = outcome.exit();
    }

    private Result run(Script script, List<String> words, byte[] input) throws Exception {
        List<String> command = new ArrayList<>(words);
        command.addFirst(etcdctl);
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().keySet().removeIf(name -> name.startsWith("ETCDCTL_"));
        script.environment.forEach((name, value) -> builder.environment().put(name, runner.expandPorts(value)));
        Process process = builder.start();
        try {
            CompletableFuture<byte[]> output = CompletableFuture.supplyAsync(() -> read(process.getInputStream()));
            CompletableFuture<byte[]> error = CompletableFuture.supplyAsync(() -> read(process.getErrorStream()));
            process.getOutputStream().write(input);
            process.getOutputStream().close();
            assertThat(process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS))
                    .as("exits before the timeout")
                    .isTrue();
            return new Result(output.get(), error.get(), process.exitValue());
        } finally {
            process.destroyForcibly();
        }
    }

    /** Removes log lines and normalizes durations, which vary between runs. */
    private static Outcome normalize(Outcome outcome) {
        return new Outcome(outcome.requests(), normalize(outcome.output()), normalize(outcome.error()), outcome.exit());
    }

    private static String normalize(String text) {
        return TIME.matcher(LOG_LINE.matcher(text).replaceAll("")).replaceAll("1.234567ms");
    }

    private static byte[] read(InputStream in) {
        try (in) {
            return in.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
