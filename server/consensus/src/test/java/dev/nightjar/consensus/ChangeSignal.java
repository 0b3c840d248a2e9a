/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Lets tests wait for a condition that is re-evaluated on every change in the cluster. Thread-safe. */
final class ChangeSignal {
    /** Some state changes do not reach the state machine, so conditions are also polled. */
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition signal = lock.newCondition();
    private long count;

    void signal() {
        lock.lock();
        try {
            count++;
            signal.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private long count() {
        lock.lock();
        try {
            return count;
        } finally {
            lock.unlock();
        }
    }

    /** Waits until there have been more than {@code seen} changes, or the timeout expires. */
    private void awaitNext(long seen, long timeoutNanos) {
        long remainingNanos = timeoutNanos;
        lock.lock();
        try {
            while (count == seen && remainingNanos > 0) {
                remainingNanos = signal.awaitNanos(remainingNanos);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted", e);
        } finally {
            lock.unlock();
        }
    }

    /** Waits until a value is present. Bounded only by the test's timeout. */
    <T> T await(Supplier<Optional<T>> supplier) {
        while (true) {
            long seen = count();
            Optional<T> value = supplier.get();
            if (value.isPresent()) {
                return value.get();
            }
            awaitNext(seen, POLL_INTERVAL.toNanos());
        }
    }

    /** Waits until a condition holds. Bounded only by the test's timeout. */
    void awaitThat(BooleanSupplier condition) {
        var _ = await(() -> condition.getAsBoolean() ? Optional.of(true) : Optional.empty());
    }

    /** Waits until a condition holds or the timeout expires. */
    void awaitThat(BooleanSupplier condition, Duration timeout) {
        long end = System.nanoTime() + timeout.toNanos();
        long seen = count();
        while (!condition.getAsBoolean()) {
            long remainingNanos = end - System.nanoTime();
            if (remainingNanos <= 0) {
                return;
            }
            awaitNext(seen, Math.min(remainingNanos, POLL_INTERVAL.toNanos()));
            seen = count();
        }
    }

    /** Waits for the next change or until the timeout expires. */
    void awaitAny(Duration timeout) {
        awaitNext(count(), timeout.toNanos());
    }
}
