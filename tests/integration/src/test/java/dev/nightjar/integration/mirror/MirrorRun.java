/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.driver.ApiClient;
import dev.nightjar.integration.driver.Await;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A {@code make-mirror} command that runs in this JVM until it is closed. Confined to the test thread. */
final class MirrorRun implements AutoCloseable {

    static final Duration TIMEOUT = Duration.ofMinutes(2);

    private static final Pattern CAUGHT_UP = Pattern.compile("mirrored revision (\\d+), lag 0 revisions");

    private final Queue<String> lines = new ConcurrentLinkedQueue<>();
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final CompletableFuture<Runnable> onInterrupt = new CompletableFuture<>();
    private final CompletableFuture<Integer> exitCode;

    /**
     * Starts the command.
     *
     * @param home the value of {@code HOME}, which holds the checkpoint
     * @param onLine receives each line of standard error, on the thread that prints it
     */
    MirrorRun(Path home, List<String> arguments, Consumer<String> onLine) {
        PrintStream err = new PrintStream(OutputStream.nullOutputStream()) {
            @Override
            public void print(@Nullable String text) {
                String.valueOf(text).lines().forEach(onLine.andThen(lines::add));
            }
        };
        Console console = new Console(
                Map.of("HOME", home.toString()),
                InputStream.nullInputStream(),
                new PrintStream(out, false, StandardCharsets.UTF_8),
                err,
                System::nanoTime,
                pause -> {},
                () -> null,
                onInterrupt::complete);
        String[] command = Stream.concat(
                        Stream.of(
                                "make-mirror", "--command-timeout=60s", "--dial-timeout=60s", "--status-interval=20ms"),
                        arguments.stream())
                .toArray(String[]::new);
        exitCode = CompletableFuture.supplyAsync(
                () -> Ctl.run(command, console),
                task -> Thread.ofPlatform().daemon().start(task));
    }

    /** Waits for a line of standard error that contains {@code text}. */
    void await(String text) {
        await(text, line -> line.contains(text));
    }

    private void await(String description, Predicate<String> expected) {
        try {
            Await.until(
                    description,
                    TIMEOUT,
                    () -> exitCode.isDone() || lines.stream().anyMatch(expected));
        } catch (AssertionError e) {
            throw new AssertionError(messages(), e);
        }
        assertThat(lines).as(description).anyMatch(expected);
    }

    /** Waits until the status reports that the source's current revision is mirrored. */
    void awaitCaughtUp(ApiClient source) {
        long revision = source.revision();
        await("revision " + revision, line -> {
            Matcher status = CAUGHT_UP.matcher(line);
            return status.lookingAt() && Long.parseLong(status.group(1)) >= revision;
        });
    }

    /** Returns the distinct lines of standard error. */
    String messages() {
        return lines.stream().distinct().collect(Collectors.joining("\n"));
    }

    String output() {
        return out.toString(StandardCharsets.UTF_8);
    }

    int awaitExit() {
        Await.until("the exit of make-mirror", TIMEOUT, exitCode::isDone);
        return exitCode.join();
    }

    /** Simulates Ctrl-C, which must end a running mirror successfully. */
    @Override
    public void close() {
        if (!exitCode.isDone()) {
            var _ = onInterrupt.thenAccept(Runnable::run);
            assertThat(awaitExit()).as(this::messages).isZero();
        }
    }
}
