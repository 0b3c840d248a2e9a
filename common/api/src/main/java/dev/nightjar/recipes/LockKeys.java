/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.AsyncStore;
import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Lease;
import dev.nightjar.Op;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lock keys of one session. Thread-safe; the monitor guards the collections and is never held during a request.
 *
 * <p>A session has one key for each exclusive lock, so its contenders claim that key one after another.
 *
 * <p>A put with an unknown outcome may create the key at any later time, even after its contender has cleaned up. Such
 * a key is suspect for the rest of the session, and is deleted whenever it exists without a claim. This cannot hit a
 * later contender: each deletion names a create revision, and no contender adopts a key that already exists.
 */
final class LockKeys {
    private static final Logger LOG = LoggerFactory.getLogger(LockKeys.class);

    /** About ten megabytes. Each stands for a different lock that had a write in flight during a failure. */
    private static final int MAX_SUSPECTS = 100_000;

    private static final int MAX_STALLS = 1000;

    private final AsyncStore store;
    private final long leaseId;
    private final Map<Bytes, List<Claim>> claims = new HashMap<>();
    private final Set<Bytes> suspects = new HashSet<>();

    /** The locks that the session has last given up on. */
    private final Map<Bytes, Stall> stalls = new LinkedHashMap<>();

    private long sequence;

    /** A contender may write the key once {@code granted} fires, and is only cleaning up once {@code ended} has. */
    record Claim(Bytes key, Signal granted, Signal ended) {}

    /** The token of the holder that an attempt gave up behind, and the longest timeout with which one did. */
    private record Stall(long holder, long timeoutNanos) {}

    LockKeys(AsyncStore store, long leaseId) {
        this.store = store;
        this.leaseId = leaseId;
    }

    /** Returns a number for a key that is used once. */
    synchronized long nextSequence() {
        return ++sequence;
    }

    synchronized void recordStall(Bytes name, long holder, long timeoutNanos) {
        Stall earlier = stalls.remove(name);
        boolean waitedLonger = earlier != null && earlier.holder() == holder && earlier.timeoutNanos() > timeoutNanos;
        stalls.put(name, waitedLonger ? earlier : new Stall(holder, timeoutNanos));
        if (stalls.size() > MAX_STALLS) {
            stalls.remove(stalls.keySet().iterator().next());
        }
    }

    synchronized void forgetStall(Bytes name) {
        stalls.remove(name);
    }

    /** Returns the token of the holder behind which an attempt with at least half this timeout has given up, or 0. */
    synchronized long stalledBehind(Bytes name, long timeoutNanos) {
        Stall stall = stalls.get(name);
        return stall != null && timeoutNanos / 2 <= stall.timeoutNanos() ? stall.holder() : 0;
    }

    /** Queues a claim, and returns whether an earlier contender still holds or wants the lock. */
    synchronized boolean add(Claim claim) {
        List<Claim> queue = claims.computeIfAbsent(claim.key(), key -> new ArrayList<>());
        boolean contended = queue.stream().anyMatch(earlier -> !earlier.ended().hasFired());
        queue.add(claim);
        queue.get(0).granted().fire();
        return contended;
    }

    /** Idempotent. */
    synchronized void remove(Claim claim) {
        List<Claim> queue = claims.computeIfAbsent(claim.key(), key -> new ArrayList<>());
        queue.remove(claim);
        if (queue.isEmpty()) {
            claims.remove(claim.key());
        } else {
            queue.get(0).granted().fire();
        }
    }

    /** Marks a key as suspect. Returns false if there are too many, in which case the session has to end. */
    synchronized boolean suspect(Bytes key) {
        suspects.add(key);
        return suspects.size() <= MAX_SUSPECTS;
    }

    private synchronized boolean isAbandoned(Bytes key) {
        return suspects.contains(key) && !claims.containsKey(key);
    }

    private synchronized boolean hasSuspects() {
        return !suspects.isEmpty();
    }

    /** Starts deleting the abandoned keys. One request finds them, however many are suspect. */
    void sweep() {
        if (hasSuspects()) {
            then(
                    store.lease(leaseId),
                    lease -> lease.map(Lease::keys).orElse(List.of()).stream()
                            .filter(this::isAbandoned)
                            .forEach(key -> then(store.get(key), entry -> entry.ifPresent(this::deleteIfAbandoned))));
        }
    }

    /** Checks again, because a contender may have created the entry before it was read. */
    private void deleteIfAbandoned(KeyValue entry) {
        if (isAbandoned(entry.key())) {
            then(
                    store.txn(deletion(entry.key(), entry.createRevision())),
                    result -> LOG.debug("removed the abandoned lock key \"{}\"", entry.key()));
        }
    }

    private static <T> void then(CompletableFuture<T> request, Consumer<T> action) {
        var unused = request.thenAccept(action).whenComplete((result, error) -> {
            if (error != null) {
                LOG.debug("cannot remove abandoned lock keys; the next sweep tries again", error);
            }
        });
    }

    static Compare createdAt(Bytes key, long revision) {
        return Compare.number(KeyRange.of(key), Compare.Field.CREATE_REVISION, Compare.Relation.EQUAL, revision);
    }

    static Op.Txn deletion(Bytes key, long createRevision) {
        return Op.when(createdAt(key, createRevision)).then(Op.delete(KeyRange.of(key)));
    }
}
