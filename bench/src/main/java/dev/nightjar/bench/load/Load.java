/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.load;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Delays;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/**
 * Repeats an operation and records its latency in nanoseconds. A load can be run several times, one run after the
 * other. A run ends when all its operations have completed, or with the exception of the first one that fails.
 */
public final class Load {
    /** Limits the memory of a paced load. Operations that wait for this limit are charged for the wait. */
    private static final int MAX_PACED_IN_FLIGHT = 10_000;

    private static final Duration UNLIMITED = Duration.ofDays(365);

    private final Operation operation;
    private final Consumer<Run> driver;
    private final AtomicLong sequence = new AtomicLong();

    private Load(Operation operation, Consumer<Run> driver) {
        this.operation = operation;
        this.driver = driver;
    }

    /** Returns a load in which each client sends its next request when it has the response to the previous one. */
    public static Load closedLoop(int clients, Operation operation) {
        return new Load(operation, run -> run.startClients(clients));
    }

    /**
     * Returns a load that sends requests on a fixed schedule. Latency is measured from the scheduled time, so a stall
     * counts for every request that it delays (no coordinated omission).
     */
    public static Load paced(double perSecond, Operation operation) {
        return new Load(operation, run -> run.startPacer(perSecond));
    }

    /** Returns an empty, thread-safe histogram for latencies in nanoseconds. */
    public static Histogram newHistogram() {
        return new ConcurrentHistogram(3);
    }

    /** Runs the given number of operations. */
    public Histogram run(long operations) throws InterruptedException {
        return start(operations, UNLIMITED).await();
    }

    /** Starts operations for the given time, and waits for them. */
    public Histogram runFor(Duration duration) throws InterruptedException {
        return start(Long.MAX_VALUE, duration).await();
    }

    /** Starts a run in the background, which lasts until it is stopped or closed. */
    public Run start() {
        return start(Long.MAX_VALUE, UNLIMITED);
    }

    private Run start(long operations, Duration duration) {
        Run run = new Run(operations, duration);
        driver.accept(run);
        return run;
    }

    /** A run in progress. Thread-safe. */
    public final class Run implements AutoCloseable {
        private final Histogram latency = newHistogram();
        private final CompletableFuture<Histogram> result = new CompletableFuture<>();
        private final long startNanos = System.nanoTime();
        private final AtomicLong remaining;

        /** The clients of a closed loop, or the pacer and its operations in flight. */
        private final AtomicInteger active = new AtomicInteger();

        private volatile long durationNanos;

        private Run(long operations, Duration duration) {
            remaining = new AtomicLong(operations);
            durationNanos = duration.toNanos();
        }

        /** Waits for the operations that have started or are overdue, and returns the latencies of the run. */
        public Histogram stop() throws InterruptedException {
            durationNanos = System.nanoTime() - startNanos;
            return await();
        }

        /** Abandons the run, unless it has ended. */
        @Override
        public void close() {
            result.cancel(false);
        }

        private Histogram await() throws InterruptedException {
            try {
                long completed = -1;
                while (latency.getTotalCount() > completed) {
                    completed = latency.getTotalCount();
                    try {
                        return result.get(Client.TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
                    } catch (TimeoutException e) {
                        // Wait again if any operation has completed meanwhile.
                    } catch (ExecutionException e) {
                        return Client.await(result); // throws the cause
                    }
                }
                throw new IllegalStateException("no response within " + Client.TIMEOUT.toSeconds() + " s");
            } finally {
                close();
            }
        }

        private void startClients(int clients) {
            active.set(clients);
            for (int client = 0; client < clients; client++) {
                loop(client);
            }
        }

        private void loop(int client) {
            for (long now = System.nanoTime(); admits(now); now = System.nanoTime()) {
                CompletableFuture<?> completion = send(client, now);
                // Iterating instead of recursing keeps the stack flat if operations complete at once.
                if (!completion.isDone()) {
                    var _ = completion.thenRun(() -> loop(client));
                    return;
                }
            }
            leave();
        }

        private void startPacer(double perSecond) {
            active.set(1);
            Thread pacer = Thread.ofPlatform().name("bench-pacer").daemon().start(() -> pace(perSecond));
            var _ = result.whenComplete((_, _) -> pacer.interrupt());
        }

        private void pace(double perSecond) {
            Semaphore inFlight = new Semaphore(MAX_PACED_IN_FLIGHT);
            try {
                for (long i = 0; ; i++) {
                    long due = startNanos + (long) (i * 1e9 / perSecond);
                    Delays.waitUntil(due);
                    if (!admits(due)) {
                        break;
                    }
                    inFlight.acquire();
                    active.incrementAndGet();
                    var _ = send(0, due).thenRun(() -> {
                        inFlight.release();
                        leave();
                    });
                }
                leave();
            } catch (InterruptedException e) {
                result.completeExceptionally(e);
            }
        }

        private boolean admits(long dueNanos) {
            return !result.isDone() && dueNanos - startNanos < durationNanos && remaining.getAndDecrement() > 0;
        }

        /** Returns a future that completes normally once the latency or the failure is recorded. */
        private CompletableFuture<?> send(int client, long dueNanos) {
            CompletableFuture<?> response;
            try {
                response = operation.start(client, sequence.getAndIncrement());
            } catch (RuntimeException e) {
                response = CompletableFuture.failedFuture(e);
            }
            return response.handle((_, failure) -> {
                if (failure == null) {
                    latency.recordValue(System.nanoTime() - dueNanos);
                } else {
                    result.completeExceptionally(failure);
                }
                return true;
            });
        }

        private void leave() {
            if (active.decrementAndGet() == 0) {
                result.complete(latency);
            }
        }
    }
}
