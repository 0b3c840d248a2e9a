/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FairExecutorTest {
    private final Queue<Runnable> workers = new ArrayDeque<>();
    private final FairExecutor executor = new FairExecutor(workers::add);
    private final List<String> order = new ArrayList<>();

    @Test
    void hosts_take_turns_and_so_do_the_connections_of_a_host() {
        submit("flood", "a", 3);
        submit("flood", "b", 2);
        submit("operator", "c", 2);

        workers.forEach(Runnable::run);

        assertThat(order).containsExactly("a0", "c0", "b0", "c1", "a1", "b1", "a2");
    }

    private void submit(String host, String connection, int tasks) {
        IntStream.range(0, tasks).forEach(i -> executor.execute(host, connection, () -> order.add(connection + i)));
    }
}
