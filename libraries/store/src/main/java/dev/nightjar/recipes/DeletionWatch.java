/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.NightjarException;
import dev.nightjar.Store;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Waits for the deletion of keys. Used once, by one thread. */
final class DeletionWatch implements WatchListener {
    private final Signal changed = new Signal();
    private volatile @Nullable NightjarException failure;

    private DeletionWatch() {}

    /**
     * Returns when a key may have been deleted after a revision, or a signal fires. The caller then reads the keys
     * again, which also covers a deletion that was compacted.
     */
    static void await(Store store, List<Bytes> keys, long revision, Signal... cancellations) {
        DeletionWatch listener = new DeletionWatch();
        List<Registration> registrations = new ArrayList<>();
        try {
            for (Signal cancellation : cancellations) {
                registrations.add(cancellation.onFire(listener.changed::fire));
            }
            for (Bytes key : keys) {
                if (!listener.changed.hasFired()) {
                    Watch watch = Watch.of(KeyRange.of(key)).withOnly(Event.Type.DELETE);
                    registrations.add(store.watch(watch.withStartRevision(revision + 1), listener));
                }
            }
            Signal.awaitAny(listener.changed);
        } finally {
            registrations.forEach(Registration::close);
        }
        NightjarException error = listener.failure;
        if (error != null && !(error instanceof CompactedException)) {
            throw error;
        }
    }

    @Override
    public void onEvents(WatchBatch batch) {
        changed.fire();
    }

    @Override
    public void onError(NightjarException error) {
        failure = error;
        changed.fire();
    }
}
