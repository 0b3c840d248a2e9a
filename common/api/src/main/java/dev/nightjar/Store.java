/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Flow;

/**
 * A watchable key-value store: a remote Nightjar or etcd cluster ({@code NightjarClient.store()}), or a server in this
 * JVM ({@link Nightjar#store()}). Thread-safe.
 *
 * <p>Reads are linearizable by default, and a write returns once it is durable on a quorum. Strings are encoded as
 * UTF-8.
 *
 * <p>Methods block for at most the {@linkplain #withTimeout request timeout}. Within it, a remote store retries reads,
 * and writes that are known not to have been applied. Each method may throw {@link UnavailableException},
 * {@link AuthException}, {@link InvalidRequestException} and {@link ResponseTooLargeException}; a write may also throw
 * {@link OutcomeUnknownException}.
 */
public interface Store {
    /** Reads one key. */
    default Optional<KeyValue> get(Bytes key) {
        return range(KeyRange.of(key)).entries().stream().findFirst();
    }

    /** Reads one key. */
    default Optional<KeyValue> get(String key) {
        return get(Bytes.of(key));
    }

    /** Reads all keys of a range, in ascending order. */
    default Result.Range range(KeyRange range) {
        return range(Op.range(range));
    }

    /**
     * Reads keys with options. The whole result is held on the heap, so {@linkplain #scan(Op.Range) scan} a large
     * range.
     *
     * @throws CompactedException if the requested revision has been compacted
     * @throws ResponseTooLargeException if the result can never fit into memory
     */
    Result.Range range(Op.Range read);

    /** Reads all keys of a range at the current revision; see {@link #scan(Op.Range)}. */
    default Scan scan(KeyRange range) {
        return scan(Op.range(range));
    }

    /**
     * Reads a range of any size at one revision, page by page. Returns once the first page has been read.
     *
     * @throws IllegalArgumentException if the read has a limit, only counts, or is not in ascending key order
     * @throws CompactedException if the requested revision has been compacted
     */
    Scan scan(Op.Range read);

    /** Sets a key; see {@link #put(Op.Put)}. */
    default Result.Put put(Bytes key, Bytes value) {
        return put(Op.put(key, value));
    }

    /** Sets a key; see {@link #put(Op.Put)}. */
    default Result.Put put(String key, String value) {
        return put(Op.put(key, value));
    }

    /**
     * Sets a key with options.
     *
     * @throws LeaseNotFoundException if the lease does not exist
     * @throws NoSpaceException if the store is full
     */
    Result.Put put(Op.Put write);

    /** Deletes one key, if it exists. */
    default Result.Delete delete(String key) {
        return delete(Op.delete(key));
    }

    /** Deletes all keys of a range, in one revision. */
    default Result.Delete delete(KeyRange range) {
        return delete(Op.delete(range));
    }

    /** Deletes keys with options. */
    Result.Delete delete(Op.Delete deletion);

    /** Runs a transaction. Throws the exceptions of its operations; a condition that does not hold is not an error. */
    Result.Txn txn(Op.Txn transaction);

    /**
     * Discards the history before a revision. Current values are kept.
     *
     * @throws CompactedException if the revision has already been compacted
     * @throws InvalidRequestException if the revision is in the future
     */
    void compact(long revision);

    /**
     * Finds the revision that was current at a time: the newest one whose {@linkplain Event#time time} is not after it.
     * A time in the future selects the current revision. Linearizable; needs no permission for any key.
     *
     * <p>Times come from the leader's clock and have a resolution of one millisecond, so several revisions can have the
     * same time.
     *
     * @return a revision for {@link Op.Range#withRevision}
     * @throws CompactedException if the time is before the compacted revision; the message names the oldest available
     *     time
     * @throws InvalidRequestException if the time is before the first recorded one, or the cluster is etcd, which
     *     records no times
     */
    long revisionAt(Instant time);

    /**
     * Creates a lease, which expires unless it is {@linkplain #renewLease renewed}.
     *
     * @param ttl rounded up to whole seconds, and to the server's minimum (2 seconds by default)
     * @throws IllegalArgumentException unless {@code ttl} is positive
     * @throws NoSpaceException if the store is full
     */
    Lease grantLease(Duration ttl);

    /**
     * Renews a lease once. To keep a lease alive, call this about three times within each TTL.
     *
     * @throws LeaseNotFoundException if the lease has expired or was revoked
     */
    Lease renewLease(long id);

    /**
     * Revokes a lease and deletes its keys.
     *
     * @throws LeaseNotFoundException if the lease has already expired or was revoked
     */
    void revokeLease(long id);

    /** Returns a lease with its keys, or an empty optional if it does not exist. */
    Optional<Lease> lease(long id);

    /** Returns the ids of all leases. */
    List<Long> leaseIds();

    /**
     * Watches a key range.
     *
     * <p>Events arrive in revision order, each exactly once; the events of one transaction arrive in one batch. Without
     * a start revision, a subscriber receives every write that begins after {@code subscribe} returns. A subscriber
     * without demand costs constant memory and delays neither writers nor other watches: it later catches up from the
     * history on disk. {@code subscribe} blocks until the watch is registered, and calls {@code onSubscribe} on the
     * calling thread. Batches are delivered on callback threads, which a subscriber may block.
     *
     * <p>A remote store resumes the watch after a failure of the connection or the member, however long that takes. An
     * embedded store observes its own member, and delivers no events while that member is partitioned from the cluster.
     *
     * @return a cold publisher that never completes normally. It fails with {@link CompactedException} if history that
     *     the subscriber still needs is gone or one revision is too large for the heap, {@link AuthException},
     *     {@link InvalidRequestException}, or {@link UnavailableException} if the watch cannot be registered, the store is
     *     closed, or an embedded server is short of memory
     */
    Flow.Publisher<WatchBatch> watch(Watch watch);

    /**
     * Like {@link #watch(Watch)}, with a listener that receives one batch at a time. Returns once the watch is
     * registered, and throws if it is rejected. Compaction is always reported to the listener.
     */
    WatchListener.Registration watch(Watch watch, WatchListener listener);

    /**
     * Streams the state of key ranges and then every change to them; see {@link SubscriptionMessage} for the sequence.
     * To keep a copy in memory, {@link #cache} is simpler.
     *
     * <p>Unlike a watch, a subscription does not fail if history that it needs has been compacted: it starts again with
     * a new snapshot. Threads, backpressure and failover are as described for {@link #watch(Watch)}.
     *
     * <p>With etcd, the client lists and watches the ranges instead, and filters the literal prefix of a pattern. Messages may then exceed 1 MiB, events have no
     * times and authors, and a revoked permission is noticed only on reconnecting.
     *
     * @return a cold publisher that never completes normally. It fails with {@link AuthException} if the user lacks or
     *     loses permission to read one of the ranges, {@link InvalidRequestException} if a range or pattern is malformed,
     *     {@link ResponseTooLargeException} if a single entry is too large, or {@link UnavailableException}, after which
     *     the subscriber can {@linkplain Subscription#withResumeToken resume}
     */
    Flow.Publisher<SubscriptionMessage> subscribe(Subscription subscription);

    /**
     * Loads key ranges into a cache that stays current until it is closed. Returns once the cache is loaded.
     *
     * @param subscription the keys, whether to omit values, and whether events have times and authors; the cache
     *     chooses its own bookmark interval, and always provides previous entries
     * @throws IllegalArgumentException if the subscription has a resume token
     * @throws InvalidRequestException if a range or pattern is malformed
     * @throws UnavailableException if the load makes no progress for the {@linkplain #withTimeout
     *     request timeout}; the whole load may take longer
     */
    LocalCache cache(Subscription subscription);

    /** Returns whether the client or embedded server has been closed, after which every request fails. */
    boolean isClosed();

    /** Returns a view whose requests do not block. */
    AsyncStore async();

    /**
     * Returns a view with another request timeout, which covers connecting, logging in and retries.
     *
     * @throws IllegalArgumentException unless {@code timeout} is positive
     */
    Store withTimeout(Duration timeout);

    /**
     * Returns a view of the keys with a prefix, which is added to keys in requests and removed from those in results.
     * Views can be nested. Revisions, compaction and leases remain shared with all other keys.
     */
    Store withNamespace(String prefix);

    /**
     * Returns a view that reports its requests to an observer, sends the observer's trace context with them, and runs
     * callbacks in the context that the observer captures. The observers of this store stay, and are called first.
     */
    Store withObserver(StoreObserver observer);
}
