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
import java.util.List;

/** Reports the deletion of keys. Used once. */
record DeletionWatch(Signal changed) implements WatchListener {
    /**
     * Returns a signal that fires when a key may have been deleted after a revision, or with {@code cancelled}. The caller
     * then reads the keys again, which also covers a deletion that was compacted, and reports a lasting error.
     */
    static Signal start(Store store, List<Bytes> keys, long revision, Signal... cancelled) {
        Signal changed = Signal.any(cancelled);
        try {
            for (Bytes key : keys) {
                if (!changed.hasFired()) {
                    Watch watch = Watch.of(KeyRange.of(key)).withOnly(Event.Type.DELETE);
                    changed.onFire(
                            store.watch(watch.withStartRevision(revision + 1), new DeletionWatch(changed))::close);
                }
            }
            return changed;
        } catch (RuntimeException e) {
            changed.fire();
            throw e;
        }
    }

    @Override
    public void onEvents(WatchBatch batch) {
        changed.fire();
    }

    @Override
    public void onError(NightjarException error) {
        Threads.schedule(changed::fire, error instanceof CompactedException ? 0 : Session.RETRY_NANOS);
    }
}
