/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.KeyValue;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Makes the threads that update a key through one store take turns, so that they do not conflict. A queue exists while it
 * has threads. Thread-safe.
 */
final class UpdateQueue {
    private record Id(Store store, Bytes key) {}

    private static final Map<Id, UpdateQueue> QUEUES = new ConcurrentHashMap<>();

    private final ReentrantLock lock = new ReentrantLock(true);

    /** Guarded by the queue's entry in {@link #QUEUES}. */
    private int threads;

    /** Guarded by {@link #lock}. */
    private Optional<KeyValue> lastWritten = Optional.empty();

    /** Fails the threads that were waiting meanwhile, which would otherwise time out one after another. */
    private volatile @Nullable UnavailableException lastOutage;

    private UpdateQueue() {}

    /** @param update receives what the previous thread wrote, if there was one, and returns what it has written */
    static KeyValue run(Store store, Bytes key, Function<Optional<KeyValue>, KeyValue> update) {
        Id id = new Id(store, key);
        UpdateQueue queue = QUEUES.compute(id, (same, existing) -> {
            UpdateQueue joined = existing == null ? new UpdateQueue() : existing;
            joined.threads++;
            return joined;
        });
        try {
            return queue.run(key, update);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw AtomicUpdate.interrupted(key);
        } finally {
            QUEUES.computeIfPresent(id, (same, left) -> --left.threads == 0 ? null : left);
        }
    }

    private KeyValue run(Bytes key, Function<Optional<KeyValue>, KeyValue> update) throws InterruptedException {
        UnavailableException earlier = lastOutage;
        lock.lockInterruptibly();
        try {
            if (!Objects.equals(lastOutage, earlier)) {
                throw new UnavailableException(
                        "the store failed while an update of \"" + key + "\" waited", lastOutage);
            }
            return runLocked(update);
        } finally {
            lock.unlock();
        }
    }

    private KeyValue runLocked(Function<Optional<KeyValue>, KeyValue> update) {
        Optional<KeyValue> guess = lastWritten;
        lastWritten = Optional.empty();
        try {
            KeyValue written = update.apply(guess);
            lastWritten = Optional.of(written);
            return written;
        } catch (UnavailableException e) {
            if (!(e instanceof OutcomeUnknownException)
                    && !Thread.currentThread().isInterrupted()) {
                lastOutage = e;
            }
            throw e;
        }
    }
}
