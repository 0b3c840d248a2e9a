/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.consensus.Consensus;
import dev.nightjar.state.ApiError;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ReadBarrierTest {
    private static final int READS = 10_000;

    @Test
    void reads_that_wait_for_a_leader_start_no_worker_threads() {
        Consensus withoutLeader = new LogModel(Runnable::run).member(0);
        ThreadTracker threads = new ThreadTracker();
        try (ExecutorService loop = Executors.newSingleThreadExecutor();
                TaskRunner tasks = new TaskRunner(threads, "barrier-test")) {
            ReadBarrier barrier = new ReadBarrier(withoutLeader, tasks, () -> false, Duration.ofMillis(300));
            List<CompletableFuture<@Nullable ApiError>> reads = new ArrayList<>();
            for (int i = 0; i < READS; i++) {
                CompletableFuture<@Nullable ApiError> read = new CompletableFuture<>();
                reads.add(read);
                barrier.await(loop, read::complete);
            }

            assertThat(reads.stream().map(CompletableFuture::join)).containsOnly(ApiError.TIMEOUT);
            assertThat(barrier.retryCount()).isPositive();
            long workers = Thread.getAllStackTraces().keySet().stream()
                    .filter(thread -> thread.getName().startsWith("barrier-test-worker"))
                    .count();
            assertThat(workers).as("the threads that an idle runner has").isEqualTo(2);
        } finally {
            threads.join();
        }
    }
}
