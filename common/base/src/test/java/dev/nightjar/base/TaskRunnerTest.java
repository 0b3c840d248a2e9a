/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class TaskRunnerTest {
    private static final Duration NEVER = Duration.ofDays(1);

    private final ThreadTracker threads = new ThreadTracker();
    private final TaskRunner tasks = new TaskRunner(threads, "test");

    @Test
    void closing_ends_delays_and_timeouts() {
        CompletableFuture<Thread> ran = new CompletableFuture<>();
        tasks.executeAfter(NEVER.toMillis(), () -> ran.complete(Thread.currentThread()));
        CompletableFuture<Void> waiting = tasks.orTimeout(new CompletableFuture<>(), NEVER);

        tasks.close();
        threads.join();

        assertThat(ran.resultNow().isAlive()).isFalse();
        assertThat(waiting.exceptionNow()).isInstanceOf(TimeoutException.class);
    }

    @Test
    void tasks_still_run_after_closing() {
        tasks.close();
        CompletableFuture<Thread> ran = new CompletableFuture<>();

        tasks.executeAfter(NEVER.toMillis(), () -> ran.complete(Thread.currentThread()));
        threads.join();

        assertThat(ran.resultNow()).isNotSameAs(Thread.currentThread());
    }
}
