/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import java.io.IOException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** States that an installed snapshot has replaced; each is freed after its last reader is done. Thread-safe. */
final class ReplacedStates implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplacedStates.class);

    private final Set<StoreState> states = ConcurrentHashMap.newKeySet();
    private final Executor background;

    /** @param background frees the states, because the last reader may be an event loop */
    ReplacedStates(Executor background) {
        this.background = background;
    }

    /** Takes over the store's reference to a state that new readers no longer find. */
    void add(StoreState state) {
        states.add(state);
        state.past(() -> {
            try {
                background.execute(() -> free(state));
            } catch (RejectedExecutionException e) {
                LOG.debug("the store is closing, which frees all states");
            }
        });
    }

    private synchronized void free(StoreState state) {
        if (states.contains(state)) {
            try {
                state.discard();
            } catch (IOException e) {
                LOG.atWarn().setCause(e).log("failed to close the files of a replaced store");
            }
            states.remove(state);
        }
    }

    /** Bytes of the deleted files that the states keep mapped. */
    long diskBytes() {
        return states.stream()
                .map(StoreState::records)
                .mapToLong(records -> records.sizeBytes() + records.removedBytes())
                .sum();
    }

    /** Frees all states, regardless of readers. */
    @Override
    public synchronized void close() {
        states.forEach(this::free);
    }
}
