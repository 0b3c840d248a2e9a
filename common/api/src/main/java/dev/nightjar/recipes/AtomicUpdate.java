/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * An atomic read-modify-write of one key, by compare-and-swap. It needs no session. Thread-safe.
 *
 * <pre>{@code
 * AtomicUpdate.update(store, "visits", old -> Long.toString(Long.parseLong(old.orElse("0")) + 1));
 * }</pre>
 *
 * <p>Threads that update a key through the same {@link Store} object wait for each other, and need one transaction each, so
 * the function should not block. After repeated conflicts with other writers, an update backs off for a random time.
 */
public final class AtomicUpdate {
    /** The longest backoff, in the durations of a transaction. */
    private static final int MAX_BACKOFF_FACTOR = 32;

    private AtomicUpdate() {}

    /** Like {@link #update(Store, Bytes, Function)}, with key and values encoded as UTF-8. */
    public static KeyValue update(Store store, String key, Function<Optional<String>, String> change) {
        return update(store, Bytes.of(key), old -> Bytes.of(change.apply(old.map(Bytes::toString))));
    }

    /**
     * Replaces a value with the result of applying a function to it. The update is written at most once. The key keeps
     * its lease.
     *
     * @param change receives the current value, if any. It is called again whenever another writer has changed the key
     *     in the meantime, so it should have no side effects. If it throws, nothing is written
     * @return the entry that was written
     * @throws OutcomeUnknownException if a response was lost, and the key does not show whether the update was applied
     * @throws UnavailableException if the connection is suspended for the request timeout or the thread is interrupted,
     *     and it is certain that nothing was written
     * @throws dev.nightjar.NoSpaceException if the store is full; etcd may have applied the update nevertheless
     */
    public static KeyValue update(Store store, Bytes key, Function<Optional<Bytes>, Bytes> change) {
        return update(store, key, Optional::empty, change);
    }

    /**
     * @param cached supplies an entry that may be current, which saves the first read
     * @throws FencedException if a guard does not hold
     */
    static KeyValue update(
            Store store,
            Bytes key,
            Supplier<Optional<KeyValue>> cached,
            Function<Optional<Bytes>, Bytes> change,
            Compare... guards) {
        return UpdateQueue.run(store, key, written -> swap(store, key, written.or(cached), change, guards));
    }

    private static KeyValue swap(
            Store store,
            Bytes key,
            Optional<KeyValue> guess,
            Function<Optional<Bytes>, Bytes> change,
            Compare... guards) {
        Optional<KeyValue> current = guess.or(() -> store.get(key));
        Op.Range read = Op.range(KeyRange.of(key));
        for (int conflicts = 0; !Thread.currentThread().isInterrupted(); conflicts++) {
            Bytes value;
            try {
                value = change.apply(current.map(KeyValue::value));
            } catch (RuntimeException e) {
                if (conflicts > 0 || guess.isEmpty()) {
                    throw e;
                }
                current = store.get(key); // the function may have rejected a value that is out of date
                if (current.equals(guess)) {
                    throw e;
                }
                continue;
            }
            Op.Txn swap = Op.when(current.map(Compare::unchanged).orElseGet(() -> LockKeys.createdAt(key, 0)))
                    .then(
                            Op.put(key, value)
                                    .withLease(current.map(KeyValue::leaseId).orElse(0L)),
                            read)
                    .orElse(read);
            long start = SystemScheduler.INSTANCE.nanoTime();
            Result.Txn result;
            try {
                result = Guards.txn(store, swap, guards);
            } catch (OutcomeUnknownException e) {
                // A creation is not repeated: its condition holds again if the key was deleted in between.
                result = repeat(store, swap, current.orElseThrow(() -> e), value, e, guards);
            }
            current = entry(result);
            if (result.succeeded()) {
                return current.orElseThrow();
            }
            // The attempt after a pause has an old value, and fetches a new one for an attempt without a pause.
            if (conflicts % 2 == 1) {
                long factor = Math.min(MAX_BACKOFF_FACTOR, 2L * conflicts);
                long limit = Math.min(Session.RETRY_NANOS, factor * (SystemScheduler.INSTANCE.nanoTime() - start));
                LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(limit + 1));
            }
        }
        throw interrupted(key);
    }

    static UnavailableException interrupted(Bytes key) {
        return new UnavailableException("interrupted while updating \"" + key + "\"", null);
    }

    /**
     * Sends a swap again; only one of the two can succeed. If this one fails, so did the first if the next version has
     * another value. An equal value proves nothing, because another writer may have computed it too.
     */
    private static Result.Txn repeat(
            Store store, Op.Txn swap, KeyValue old, Bytes value, OutcomeUnknownException unknown, Compare... guards) {
        try {
            Result.Txn result = Guards.txn(store, swap, guards);
            Optional<KeyValue> next = entry(result)
                    .filter(now -> now.createRevision() == old.createRevision() && now.version() == old.version() + 1);
            if (result.succeeded() || (next.isPresent() && !next.get().value().equals(value))) {
                return result;
            }
        } catch (NightjarException e) {
            unknown.addSuppressed(e);
        }
        throw unknown;
    }

    private static Optional<KeyValue> entry(Result.Txn result) {
        Result.Range read = (Result.Range) result.results().get(result.results().size() - 1);
        return read.entries().stream().findFirst();
    }
}
