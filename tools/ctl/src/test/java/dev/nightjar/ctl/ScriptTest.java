/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.ctl.ScriptRunner.Outcome;
import dev.nightjar.ctl.ScriptRunner.Result;
import dev.nightjar.ctl.command.Console;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TimeZone;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicContainer;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;

/** Runs every script against ctl in-process. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("operations")
class ScriptTest {

    /** The fake clock advances by this amount on each read. */
    private static final long TICK_NANOS = 1_234_567;

    private final TimeZone localZone = TimeZone.getDefault();
    private final ScriptRunner runner;

    ScriptTest() throws IOException {
        runner = new ScriptRunner();
    }

    @AfterAll
    void close() throws IOException {
        TimeZone.setDefault(localZone);
        runner.close();
    }

    @BeforeAll
    void printTimesInUtc() {
        TimeZone.setDefault(TimeZone.getTimeZone(ZoneOffset.UTC));
    }

    @BeforeAll
    void requireScripts() {
        assertThat(ScriptFiles.all()).isNotEmpty();
    }

    @TestFactory
    Stream<DynamicContainer> scripts_match_ctl() {
        return ScriptFiles.all().stream()
                .map(file -> DynamicContainer.dynamicContainer(
                        file.getFileName().toString(),
                        Script.read(file).stream()
                                .map(script -> DynamicTest.dynamicTest(script.title, () -> check(script)))));
    }

    private void check(Script script) throws Exception {
        Outcome outcome = runner.run(script, this::run);

        assertThat(outcome).isEqualTo(ScriptRunner.expected(script));
    }

    private Result run(Script script, List<String> words, byte[] input) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        AtomicLong clock = new AtomicLong();
        Map<String, String> environment = new HashMap<>(script.environment);
        environment.replaceAll((name, value) -> runner.expandPorts(value));
        Console console = new Console(
                environment,
                new ByteArrayInputStream(input),
                new PrintStream(out, false, StandardCharsets.UTF_8),
                new PrintStream(err, false, StandardCharsets.UTF_8),
                () -> clock.getAndAdd(TICK_NANOS),
                pause -> {},
                () -> null,
                interrupt -> {});
        int exit = Ctl.run(words.toArray(String[]::new), console);
        return new Result(out.toByteArray(), err.toByteArray(), exit);
    }
}
