/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.testing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.testing.Polling;
import java.util.List;
import java.util.function.Predicate;

/** Checks for leaked server threads. */
public final class ServerThreads {

    private ServerThreads() {}

    /** Waits until all server threads have exited. A thread can briefly outlive the shutdown of its pool. */
    public static void awaitExit() {
        awaitExit(name -> true);
    }

    /** Like {@link #awaitExit()}, but ignores event loops, for tests that own them. */
    public static void awaitExitExceptEventLoops() {
        awaitExit(name -> !name.startsWith("nightjar-loop"));
    }

    private static void awaitExit(Predicate<String> filter) {
        Polling.await()
                .untilAsserted(
                        () -> assertThat(running(filter)).as("leaked threads").isEmpty());
    }

    private static List<String> running(Predicate<String> filter) {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(Thread::isAlive)
                .map(Thread::getName)
                .filter(name -> name.startsWith("nightjar-") && filter.test(name))
                .toList();
    }
}
