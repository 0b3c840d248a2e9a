/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The requests of a {@link Store} as futures, with the same timeout, retries and exceptions. Thread-safe.
 *
 * <p>Futures complete on callback threads, which may block and may use the store. Requests that are in flight together
 * may be applied in any order. Cancelling a future does not undo a write.
 *
 * <p>At most 128 MiB of requests can be in flight, and each request counts as at least 1 KiB. Further requests fail at
 * once with {@link UnavailableException}; lease renewals have a separate limit.
 */
public interface AsyncStore {
    /** See {@link Store#get(Bytes)}. */
    default CompletableFuture<Optional<KeyValue>> get(Bytes key) {
        return range(Op.range(KeyRange.of(key)))
                .thenApply(result -> result.entries().stream().findFirst());
    }

    /** See {@link Store#get(String)}. */
    default CompletableFuture<Optional<KeyValue>> get(String key) {
        return get(Bytes.of(key));
    }

    /** See {@link Store#range(Op.Range)}. */
    CompletableFuture<Result.Range> range(Op.Range read);

    /** See {@link Store#put(String, String)}. */
    default CompletableFuture<Result.Put> put(String key, String value) {
        return put(Op.put(key, value));
    }

    /** See {@link Store#put(Op.Put)}. */
    CompletableFuture<Result.Put> put(Op.Put write);

    /** See {@link Store#delete(String)}. */
    default CompletableFuture<Result.Delete> delete(String key) {
        return delete(Op.delete(key));
    }

    /** See {@link Store#delete(Op.Delete)}. */
    CompletableFuture<Result.Delete> delete(Op.Delete deletion);

    /** See {@link Store#txn(Op.Txn)}. */
    CompletableFuture<Result.Txn> txn(Op.Txn transaction);

    /** See {@link Store#compact(long)}. */
    CompletableFuture<@Nullable Void> compact(long revision);

    /** See {@link Store#revisionAt(Instant)}. */
    CompletableFuture<Long> revisionAt(Instant time);

    /** See {@link Store#grantLease(Duration)}. */
    CompletableFuture<Lease> grantLease(Duration ttl);

    /** See {@link Store#renewLease(long)}. */
    CompletableFuture<Lease> renewLease(long id);

    /** See {@link Store#revokeLease(long)}. */
    CompletableFuture<@Nullable Void> revokeLease(long id);

    /** See {@link Store#lease(long)}. */
    CompletableFuture<Optional<Lease>> lease(long id);

    /** See {@link Store#leaseIds()}. */
    CompletableFuture<List<Long>> leaseIds();
}
