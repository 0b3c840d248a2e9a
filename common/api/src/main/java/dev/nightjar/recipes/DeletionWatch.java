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
import java.util.function.Predicate;

/**
 * Reports the deletion of keys with a signal. Used once.
 *
 * <p>The signal also fires when the watch fails, or with one of {@code cancelled}. The caller then reads the keys again,
 * which also covers a deletion that was compacted, and reports a lasting error.
 */
record DeletionWatch(Signal changed, Predicate<WatchBatch> until) implements WatchListener {
    /** Waits for the deletion of any of these keys after a revision. */
    static Signal start(Store store, List<Bytes> keys, long revision, Signal... cancelled) {
        List<Watch> watches = keys.stream()
                .map(key -> Watch.of(KeyRange.of(key)).withOnly(Event.Type.DELETE))
                .toList();
        return new DeletionWatch(Signal.any(cancelled), batch -> true).watch(store, watches, revision);
    }

    /** Passes the events after a revision to {@code until}, until that returns true. */
    static Signal start(Store store, Watch watch, long revision, Predicate<WatchBatch> until, Signal cancelled) {
        return new DeletionWatch(Signal.any(cancelled), until).watch(store, List.of(watch), revision);
    }

    private Signal watch(Store store, List<Watch> watches, long revision) {
        try {
            for (Watch watch : watches) {
                if (!changed.hasFired()) {
                    changed.onFire(store.watch(watch.withStartRevision(revision + 1), this)::close);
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
        if (!changed.hasFired() && until.test(batch)) {
            changed.fire();
        }
    }

    @Override
    public void onError(NightjarException error) {
        Threads.schedule(changed::fire, error instanceof CompactedException ? 0 : Session.RETRY_NANOS);
    }
}
