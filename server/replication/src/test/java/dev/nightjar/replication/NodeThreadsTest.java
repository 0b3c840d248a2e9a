/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.base.Supervisor;
import dev.nightjar.fs.DiskReads;
import dev.nightjar.wire.testing.Polling;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(300)
final class NodeThreadsTest {
    private static final int BACKLOG = 20_000;

    @Test
    void error_in_a_task_of_any_kind_of_pool_reaches_the_supervisor() {
        Error error = new Error("expected by the test");
        Runnable task = () -> {
            throw error;
        };
        List<Consumer<NodeThreads>> submissions = List.of(
                threads -> threads.readers.execute(task),
                threads -> threads.json.execute(task),
                threads -> threads.maintenance.execute(task),
                threads -> NodeThreads.repeat(threads.ticker, 1, task),
                threads -> threads.tasks.execute(task),
                threads -> threads.tasks.executeAfter(1, Runnable::run, task));
        for (Consumer<NodeThreads> submission : submissions) {
            try (Supervisor supervisor = Supervisor.start()) {
                CompletableFuture<Throwable> failure = new CompletableFuture<>();
                supervisor.onFailure(failure::complete);
                supervisor.supervise(() -> {
                    try (NodeThreads threads = new NodeThreads()) {
                        submission.accept(threads);
                        assertThat(failure)
                                .succeedsWithin(Duration.ofSeconds(30))
                                .isSameAs(error);
                    }
                });
            }
        }
    }

    @Test
    void close_cancels_delayed_tasks() {
        NodeThreads threads = new NodeThreads();
        Future<?> later = threads.ticker.schedule(() -> {}, 1, TimeUnit.HOURS);
        threads.close();
        assertThat(later.isCancelled()).isTrue();
    }

    @Test
    void backlog_of_reads_does_not_block_history_scans() throws Exception {
        try (NodeThreads threads = new NodeThreads()) {
            CountDownLatch release = new CountDownLatch(1);
            assertThat(fill(threads.readers, release)).isEqualTo(BACKLOG);
            CompletableFuture<String> scanned = new CompletableFuture<>();
            threads.history.execute(
                    () -> scanned.complete(Thread.currentThread().getName()));
            assertThat(scanned.get()).startsWith("nightjar-history");
            release.countDown();
        }
    }

    @Test
    void reads_that_wait_for_the_disk_leave_the_reader_threads_free() throws Exception {
        try (NodeThreads threads = new NodeThreads()) {
            for (int round = 0; round < 2; round++) {
                CountDownLatch disk = new CountDownLatch(1);
                List<Future<?>> cold = new ArrayList<>();
                while (cold.size() < ReaderPool.MAX_COLD_TASKS) {
                    cold.add(threads.readers.submit(() -> {
                        DiskReads.beforeRead();
                        await(disk);
                    }));
                }
                assertThat(threads.readers.submit(() -> "cached").get()).isEqualTo("cached");
                disk.countDown();
                for (Future<?> read : cold) {
                    read.get();
                }
                Polling.await()
                        .until(() -> ((ReaderPool) threads.readers).getCorePoolSize() == NodeThreads.READER_THREADS);
            }
        }
    }

    @Test
    void scrape_queue_is_bounded_and_independent_of_reads() throws Exception {
        try (NodeThreads threads = new NodeThreads()) {
            CountDownLatch release = new CountDownLatch(1);
            fill(threads.readers, release);
            CompletableFuture<String> scraped = new CompletableFuture<>();
            threads.scrapes.execute(
                    () -> scraped.complete(Thread.currentThread().getName()));
            assertThat(scraped.get()).startsWith("nightjar-scrape");
            assertThat(fill(threads.scrapes, release))
                    .isBetween(NodeThreads.MAX_QUEUED_SCRAPES, NodeThreads.MAX_QUEUED_SCRAPES + 1);
            release.countDown();
        }
    }

    @Test
    void backlog_of_hashes_does_not_block_reads() throws Exception {
        try (NodeThreads threads = new NodeThreads()) {
            CountDownLatch release = new CountDownLatch(1);
            assertThat(fill(threads.hashes, release)).isEqualTo(BACKLOG);
            CompletableFuture<String> read = new CompletableFuture<>();
            threads.readers.execute(() -> read.complete(Thread.currentThread().getName()));
            assertThat(read.get()).startsWith("nightjar-reader");
            release.countDown();
        }
    }

    @Test
    void periodic_task_continues_after_a_failure() throws Exception {
        try (NodeThreads threads = new NodeThreads()) {
            CountDownLatch runs = new CountDownLatch(2);
            NodeThreads.repeat(threads.ticker, 1, () -> {
                runs.countDown();
                throw new IllegalStateException("injected");
            });
            runs.await();
        }
    }

    private static int fill(ExecutorService readers, CountDownLatch release) {
        for (int accepted = 0; accepted < BACKLOG; accepted++) {
            try {
                readers.execute(() -> await(release));
            } catch (RejectedExecutionException e) {
                return accepted;
            }
        }
        return BACKLOG;
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void tasks_are_rejected_after_close() {
        NodeThreads threads = new NodeThreads();
        threads.close();
        assertThatThrownBy(() -> threads.readers.execute(() -> {})).isInstanceOf(RejectedExecutionException.class);
        assertThat(threads.readers.isTerminated()).isTrue();
        assertThat(threads.history.isTerminated()).isTrue();
    }
}
