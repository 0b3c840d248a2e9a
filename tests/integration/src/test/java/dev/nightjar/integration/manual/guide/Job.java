/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual.guide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;

/** A shell that runs one block, and the file that receives both its standard output and its standard error. */
record Job(Block block, Process shell, Path file) {
    static final Duration TIMEOUT = Duration.ofSeconds(90);

    /** Times, IDs, sizes and resume tokens. */
    private static final Pattern VARYING = Pattern.compile(
            "\\d{4}-\\d\\d-\\d\\dT[\\d:.]+(Z|[+-][\\d:]+)|\\b\\p{XDigit}{12,16}\\b|[\\d.]+ k?B\\b|[\\w-]{40}");

    /** Masks what differs between runs, and removes the alignment and the echo of a confirmation. */
    static String comparable(String output) {
        return VARYING.matcher(output)
                .replaceAll("*")
                .replace("[y/N] y\n", "[y/N] ")
                .replaceAll(" +", " ")
                .strip();
    }

    /** Returns the first group of the first match. */
    static String find(String regex, String output) {
        return Pattern.compile(regex)
                .matcher(output)
                .results()
                .findFirst()
                .orElseThrow(() -> new AssertionError("no match for " + regex + " in:\n" + output))
                .group(1);
    }

    String output() {
        try {
            return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    Job awaitOutput(String text) {
        await(text, () -> !shell.isAlive() || output().contains(text));
        assertThat(output()).as("%s", block).contains(text);
        return this;
    }

    Job awaitReady() {
        return awaitOutput("ready to serve client requests");
    }

    /** Waits until a command that keeps running has printed what the guide shows. */
    void awaitShownOutput() {
        String shown = comparable(block.shownOutput());
        await(shown, () -> !shell.isAlive() || comparable(output()).equals(shown));
        assertThat(comparable(output())).as("%s", block).isEqualTo(shown);
    }

    /** Returns the exit code. */
    int awaitExit() {
        await("the exit", () -> !shell.isAlive());
        return shell.exitValue();
    }

    /** Sends SIGTERM to the running command, and waits for its end. */
    void stop() {
        shell.children().forEach(ProcessHandle::destroy);
        awaitExit();
    }

    void kill() {
        List<ProcessHandle> descendants = shell.descendants().toList();
        shell.destroyForcibly();
        descendants.forEach(ProcessHandle::destroyForcibly);
    }

    private void await(String description, BooleanSupplier condition) {
        try {
            Await.until(description, TIMEOUT, condition);
        } catch (AssertionError e) {
            throw new AssertionError(block + " has printed:\n" + output(), e);
        }
    }
}
