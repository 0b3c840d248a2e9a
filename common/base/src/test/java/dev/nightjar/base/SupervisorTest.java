/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class SupervisorTest {
    private final Error fullHeap = new OutOfMemoryError("Java heap space");

    @Test
    void handler_that_runs_out_of_heap_is_repeated() throws Exception {
        try (Supervisor supervisor = Supervisor.start()) {
            AtomicInteger attempts = new AtomicInteger();
            CompletableFuture<Throwable> handled = new CompletableFuture<>();
            supervisor.fail(fullHeap);
            supervisor.onFailure(cause -> {
                if (attempts.incrementAndGet() < 3) {
                    throw fullHeap;
                }
                handled.complete(cause);
            });

            assertThat(handled.get(30, TimeUnit.SECONDS)).isSameAs(fullHeap);
        }
    }

    @Test
    void error_in_an_observed_stage_fails_only_its_own_server() {
        try (Supervisor own = Supervisor.start();
                Supervisor other = Supervisor.start()) {
            other.supervise(() -> own.supervise(() -> Supervisor.observe(CompletableFuture.runAsync(
                    () -> {
                        throw fullHeap;
                    },
                    Runnable::run))));

            assertThat(own.failure()).isSameAs(fullHeap);
            assertThat(other.failure()).isNull();
        }
    }

    @Test
    void shutdown_continues_after_a_failed_step() {
        Error error = new NoClassDefFoundError();
        AtomicBoolean released = new AtomicBoolean();

        assertThatThrownBy(() -> Supervisor.runAll(
                        () -> {
                            throw error;
                        },
                        () -> released.set(true)))
                .isSameAs(error);
        assertThat(released).isTrue();
    }
}
