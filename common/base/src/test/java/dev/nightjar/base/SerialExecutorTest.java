/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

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

    @Test
    void tasks_run_in_order_in_one_task_of_the_delegate() {
        executor.execute(() -> {
            executor.execute(() -> completed.add("three"));
            completed.add("one");
        });
        executor.execute(() -> completed.add("two"));
        assertThat(completed).isEmpty();
        delegate.remove().run();
        assertThat(completed).containsExactly("one", "two", "three");
        assertThat(delegate).isEmpty();
    }

    @Test
    void task_that_throws_does_not_affect_later_ones() {
        executor.execute(() -> {
            throw new IllegalStateException("thrown on purpose");
        });
        executor.execute(() -> completed.add("one"));
        delegate.remove().run();
        assertThat(completed).containsExactly("one");
    }
}
