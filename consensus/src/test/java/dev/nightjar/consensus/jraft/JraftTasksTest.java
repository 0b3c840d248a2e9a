/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.util.ThreadPoolsFactory;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

final class JraftTasksTest {
    private static final String GROUP = "jraft-tasks-test";

    private final Queue<Runnable> executor = new ArrayDeque<>();
    private final List<String> completed = new ArrayList<>();

    @Test
    void tasks_submitted_inline_run_afterwards_and_others_run_on_the_executor() {
        JraftTasks.register(GROUP, executor::add);
        JraftTasks.runInline(() -> {
            submit("two");
            JraftTasks.runInline(() -> submit("three"));
            completed.add("one");
        });
        assertThat(completed).containsExactly("one", "two", "three");
        assertThat(executor).isEmpty();
        submit("four");
        assertThat(completed).hasSize(3);
        executor.remove().run();
        assertThat(completed).endsWith("four");
    }

    private void submit(String name) {
        var _ = ThreadPoolsFactory.runInThread(GROUP, () -> completed.add(name));
    }
}
