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

final class EngineTasksTest {
    private static final String GROUP = "engine-tasks-test";

    private final Queue<Runnable> borrowed = new ArrayDeque<>();
    private final List<String> done = new ArrayList<>();

    @Test
    void what_a_step_leaves_is_done_after_it_and_all_else_on_borrowed_threads() {
        EngineTasks.register(GROUP, borrowed::add);
        EngineTasks.runWithTasks(() -> {
            leave("two");
            EngineTasks.runWithTasks(() -> leave("three"));
            done.add("one");
        });
        assertThat(done).containsExactly("one", "two", "three");
        assertThat(borrowed).isEmpty();
        leave("four");
        assertThat(done).hasSize(3);
        borrowed.remove().run();
        assertThat(done).endsWith("four");
    }

    private void leave(String name) {
        var _ = ThreadPoolsFactory.runInThread(GROUP, () -> done.add(name));
    }
}
