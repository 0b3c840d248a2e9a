/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.KeyValue;
import dev.nightjar.NightjarException;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A number that is stored in one key, as {@link Codec#LONG}. It is 0 while the key does not exist, and needs no session.
 * Reads are linearizable; for local reads and listeners, open a {@link TypedMap} that contains the key. Thread-safe.
 *
 * <p>Share one instance: the additions of threads that wait at the same time are written in one transaction, and also fail
 * together. Errors are those of {@link AtomicUpdate}. If the key holds no number, the methods throw
 * {@link NightjarException}.
 */
public final class Counter {
    private final Store store;
    private final Bytes key;

    /** The batch that still accepts additions. Guarded by this. */
    private @Nullable Batch open;

    private static final class Batch {
        /** The value before the batch. */
        final CompletableFuture<Long> base = new CompletableFuture<>();

        /** Guarded by the counter. */
        long sum;
    }

    /**
     * Creates the counter object. Sends no request.
     *
     * @throws IllegalArgumentException if the key is empty
     */
    public Counter(Store store, String key) {
        if (key.isEmpty()) {
            throw new IllegalArgumentException("the key is empty");
        }
        this.store = Objects.requireNonNull(store, "store");
        this.key = Bytes.of(key);
    }

    /** Reads the current value. */
    public long get() {
        return decode(store.get(key).map(KeyValue::value));
    }

    /** Adds 1, and returns the result. No other call returns the same number, unless the counter is lowered. */
    public long incrementAndGet() {
        return addAndGet(1);
    }

    /**
     * Adds a number atomically and at most once, and returns the result.
     *
     * @param guards conditions for the write, such as {@link Ownership#guard}
     * @throws FencedException if a guard does not hold
     * @throws ArithmeticException if the result overflows, in which case nothing is written
     */
    public long addAndGet(long delta, Compare... guards) {
        // A large addition is written alone, so that it cannot overflow the sum of a batch.
        if (guards.length > 0 || delta != (int) delta || Thread.currentThread().isInterrupted()) {
            return write(() -> delta, guards);
        }
        Batch batch;
        boolean first;
        long offset;
        synchronized (this) {
            first = open == null;
            batch = Objects.requireNonNullElseGet(open, Batch::new);
            open = batch;
            batch.sum += delta;
            offset = batch.sum;
        }
        if (first) {
            try {
                batch.base.complete(write(() -> seal(batch)) - seal(batch));
            } catch (RuntimeException | Error e) {
                long unused = seal(batch);
                batch.base.completeExceptionally(e);
                throw e;
            }
        }
        try {
            return batch.base.join() + offset;
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause
                    ? cause
                    : new OutcomeUnknownException("the thread that wrote the addition has failed", e);
        }
    }

    /** Closes a batch, and returns its sum. */
    private synchronized long seal(Batch batch) {
        if (batch.equals(open)) {
            open = null;
        }
        return batch.sum;
    }

    private long write(LongSupplier delta, Compare... guards) {
        KeyValue written = AtomicUpdate.update(
                store,
                key,
                Optional::empty,
                old -> Codec.LONG.encode(Math.addExact(decode(old), delta.getAsLong())),
                guards);
        return Codec.LONG.decode(written.value());
    }

    private long decode(Optional<Bytes> value) {
        return value.map(bytes -> Values.decode(Codec.LONG, key, bytes)).orElse(0L);
    }
}
