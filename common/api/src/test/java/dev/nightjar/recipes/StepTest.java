/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class StepTest {
    private final OutOfMemoryError fullHeap = new OutOfMemoryError("Java heap space");

    private final AtomicInteger calls = new AtomicInteger();

    private void failTwice() {
        if (calls.incrementAndGet() <= 2) {
            throw fullHeap;
        }
    }

    @Test
    void a_task_that_a_full_heap_ends_is_cleaned_up_once_there_is_space() {
        CompletableFuture<Throwable> cleanedUp = new CompletableFuture<>();

        new Step(Signal.fired(), () -> {
                    throw fullHeap;
                })
                .run(task -> new Thread(task).start(), error -> {
                    failTwice();
                    cleanedUp.complete(error);
                });

        assertThat(cleanedUp).succeedsWithin(Duration.ofMinutes(1)).isSameAs(fullHeap);
    }

    @Test
    void a_signal_reaches_its_listener_despite_a_full_heap() {
        Signal signal = new Signal();
        signal.onFire(this::failTwice);

        signal.fire();

        assertThat(calls).hasValue(3);
    }

    @Test
    void a_step_acts_once_if_its_executor_fails_after_accepting_it() {
        AtomicInteger acted = new AtomicInteger();
        CompletableFuture<Boolean> accepted = new CompletableFuture<>();

        new Step(Signal.fired(), () -> {
                    acted.incrementAndGet();
                    return null;
                })
                .run(
                        task -> {
                            task.run();
                            failTwice();
                            accepted.complete(true);
                        },
                        error -> {});

        assertThat(accepted).succeedsWithin(Duration.ofMinutes(1));
        assertThat(acted).hasValue(1);
    }
}
