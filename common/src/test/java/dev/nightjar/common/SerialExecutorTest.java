/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

final class SerialExecutorTest {
    private final Queue<Runnable> delegate = new ArrayDeque<>();
    private final List<String> completed = new ArrayList<>();
    private final SerialExecutor executor = new SerialExecutor(delegate::add, 10);

    private boolean tryRunInline(String name) {
        return executor.tryRunInline(() -> completed.add(name));
    }

    @Test
    void task_runs_inline_when_the_queue_is_empty() {
        assertThat(tryRunInline("one")).isTrue();
        assertThat(completed).containsExactly("one");
        assertThat(delegate).isEmpty();
    }

    @Test
    void inline_task_does_not_overtake_queued_tasks() {
        executor.execute(() -> completed.add("one"));
        assertThat(tryRunInline("two")).isFalse();

        delegate.remove().run();
        assertThat(completed).containsExactly("one");
        assertThat(tryRunInline("two")).isTrue();
    }

    @Test
    void task_submitted_during_an_inline_task_runs_afterwards_on_the_delegate() {
        boolean ranInline = executor.tryRunInline(() -> {
            executor.execute(() -> completed.add("two"));
            assertThat(tryRunInline("three")).isFalse();
            return completed.add("one");
        });
        assertThat(ranInline).isTrue();
        assertThat(completed).containsExactly("one");

        delegate.remove().run();
        assertThat(completed).containsExactly("one", "two");
    }

    @Test
    void declined_or_failed_inline_task_does_not_block_the_executor() {
        assertThat(executor.tryRunInline(() -> false)).isFalse();
        assertThat(executor.tryRunInline(() -> {
                    throw new IllegalStateException("expected by the test");
                }))
                .isTrue();
        assertThat(tryRunInline("one")).isTrue();
    }
}
