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
import java.util.function.Function;

/**
 * An atomic read-modify-write of one key, by compare-and-swap. It needs no session.
 *
 * <pre>{@code
 * AtomicUpdate.update(store, "visits", old -> Long.toString(Long.parseLong(old.orElse("0")) + 1));
 * }</pre>
 */
public final class AtomicUpdate {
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
        Optional<KeyValue> current = store.get(key);
        Op.Range read = Op.range(KeyRange.of(key));
        while (!Thread.currentThread().isInterrupted()) {
            Bytes value = change.apply(current.map(KeyValue::value));
            Op.Txn swap = Op.when(current.map(Compare::unchanged).orElseGet(() -> LockKeys.createdAt(key, 0)))
                    .then(
                            Op.put(key, value)
                                    .withLease(current.map(KeyValue::leaseId).orElse(0L)),
                            read)
                    .orElse(read);
            Result.Txn result;
            try {
                result = store.txn(swap);
            } catch (OutcomeUnknownException e) {
                // A creation is not repeated: its condition holds again if the key was deleted in between.
                result = repeat(store, swap, current.orElseThrow(() -> e), value, e);
            }
            current = entry(result);
            if (result.succeeded()) {
                return current.orElseThrow();
            }
        }
        throw new UnavailableException("interrupted while updating \"" + key + "\"", null);
    }

    /**
     * Sends a swap again; only one of the two can succeed. If this one fails, so did the first if the next version has
     * another value. An equal value proves nothing, because another writer may have computed it too.
     */
    private static Result.Txn repeat(
            Store store, Op.Txn swap, KeyValue old, Bytes value, OutcomeUnknownException unknown) {
        try {
            Result.Txn result = store.txn(swap);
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
