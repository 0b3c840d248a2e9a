/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ElasticExecutorTest {
    private final CompletableFuture<Boolean> refused = new CompletableFuture<>();
    private final CompletableFuture<Throwable> uncaught = new CompletableFuture<>();
    private final CompletableFuture<Boolean> unblocked = new CompletableFuture<>();
    private volatile boolean atLimit;
    private final ElasticExecutor executor = new ElasticExecutor(this::newThread);

    @AfterEach
    void close() {
        unblocked.complete(true);
        executor.close();
    }

    @Test
    void task_without_a_thread_runs_on_the_next_free_worker() throws Exception {
        Future<?> task = submitAtLimit();
        unblocked.complete(true);
        assertThat(task).succeedsWithin(Duration.ofSeconds(30));
    }

    @Test
    void task_without_a_thread_gets_one_when_the_limit_is_lifted() throws Exception {
        Future<?> task = submitAtLimit();
        atLimit = false;
        assertThat(task).succeedsWithin(Duration.ofSeconds(30));
    }

    @Test
    void last_worker_survives_an_error() throws Exception {
        atLimit = true;
        Error error = new Error("expected by the test");
        executor.execute(() -> {
            throw error;
        });

        assertThat(uncaught.get(30, TimeUnit.SECONDS)).isSameAs(error);
        assertThat(CompletableFuture.runAsync(() -> {}, executor)).succeedsWithin(Duration.ofSeconds(30));
    }

    @Test
    void tasks_that_wait_for_each_other_all_get_a_thread() {
        for (int round = 0; round < 500; round++) {
            CompletableFuture<Boolean> last = new CompletableFuture<>();
            for (int i = 0; i < round % 20; i++) {
                executor.execute(last::join);
            }
            executor.execute(() -> last.complete(true));
            assertThat(last).succeedsWithin(Duration.ofSeconds(30));
        }
    }

    private Future<?> submitAtLimit() throws Exception {
        atLimit = true;
        executor.execute(unblocked::join);
        Future<?> task = CompletableFuture.runAsync(() -> {}, executor);
        refused.get(30, TimeUnit.SECONDS);
        assertThat(task).isNotDone();
        return task;
    }

    private Thread newThread(Runnable task) {
        Thread thread = new Thread(task) {
            @Override
            public void start() {
                if (atLimit) {
                    refused.complete(true);
                    throw new OutOfMemoryError("unable to create native thread");
                }
                super.start();
            }
        };
        thread.setUncaughtExceptionHandler((_, thrown) -> uncaught.complete(thrown));
        return thread;
    }
}
