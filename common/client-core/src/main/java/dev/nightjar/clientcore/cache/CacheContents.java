/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.cache;

import dev.nightjar.Event;
import dev.nightjar.LocalCache;
import dev.nightjar.LocalCache.Snapshot;
import dev.nightjar.LocalCache.State;
import dev.nightjar.NightjarException;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Observers;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The published snapshot and state of a cache, with the threads and listeners that wait for them to change.
 * Thread-safe: all writes hold the monitor, under which no user code runs.
 */
final class CacheContents {
    private final CallbackThreads callbacks;
    private final Set<ListenerQueue> listeners = ConcurrentHashMap.newKeySet();

    /** Has revision 0 until the first load is complete. */
    private volatile Snapshot snapshot = new Snapshot(0, Collections.emptyNavigableMap());

    private volatile State state = State.RECONNECTING;

    /** Why the cache is not connected; null while it is, and before the first attempt has failed. */
    private volatile @Nullable NightjarException error;

    CacheContents(CallbackThreads callbacks) {
        this.callbacks = callbacks;
    }

    Snapshot snapshot() {
        return snapshot;
    }

    State state() {
        return state;
    }

    @Nullable
    NightjarException error() {
        return error;
    }

    boolean isTerminated() {
        State current = state;
        return current == State.FAILED || current == State.CLOSED;
    }

    /**
     * Publishes a snapshot, unless {@link #advance} has already passed its revision.
     *
     * @param events the changes since the previous snapshot, or null after a reload
     */
    synchronized void publish(Snapshot next, @Nullable List<Event> events) {
        if (markConnected() && next.revision() > snapshot.revision()) {
            // A key may have been created and deleted in revisions that a read has shown to have no effect.
            boolean overlaps =
                    events != null && !events.isEmpty() && events.get(0).revision() <= snapshot.revision();
            setSnapshot(next, overlaps ? null : events);
        }
    }

    /** Publishes a snapshot of another history, whose revision may be lower. */
    synchronized void replace(Snapshot next) {
        if (markConnected()) {
            setSnapshot(next, null);
        }
    }

    /** Returns false if the cache has terminated. */
    private boolean markConnected() {
        if (isTerminated()) {
            return false;
        }
        state = State.CONNECTED;
        error = null;
        return true;
    }

    private void setSnapshot(Snapshot next, @Nullable List<Event> events) {
        snapshot = next;
        notifyAll();
        listeners.removeIf(ListenerQueue::isClosed);
        if (events == null) {
            listeners.forEach(listener -> listener.skipTo(next));
        } else if (!events.isEmpty()) {
            listeners.forEach(listener -> listener.add(next, events));
        }
    }

    /** Raises the revision to {@code to} if it is at least {@code from}. The ranges must not change in between. */
    synchronized void advance(long from, long to) {
        if (!isTerminated() && from <= snapshot.revision() && snapshot.revision() < to) {
            snapshot = new Snapshot(to, snapshot.entries());
            notifyAll();
        }
    }

    /** Raises the revision of a snapshot, if it is still the published one. */
    synchronized void advanceUnlessChanged(Snapshot expected, long to) {
        if (state == State.CONNECTED && snapshot.revision() == expected.revision()) {
            advance(expected.revision(), to);
        }
    }

    synchronized void disconnect(NightjarException cause) {
        if (!isTerminated()) {
            state = State.RECONNECTING;
            error = cause;
        }
    }

    synchronized void fail(NightjarException cause) {
        if (!isTerminated()) {
            terminate(State.FAILED, cause);
        }
        // An earlier call may have run out of memory before it reached all listeners.
        listeners.forEach(listener -> listener.fail(Objects.requireNonNull(error)));
    }

    synchronized void close() {
        terminate(State.CLOSED, new UnavailableException("the cache is closed", null));
        listeners.forEach(ListenerQueue::close);
        listeners.clear();
    }

    private void terminate(State end, NightjarException cause) {
        error = cause;
        state = end;
        notifyAll();
    }

    synchronized WatchListener.Registration addListener(LocalCache.Listener listener, Observers.Context context) {
        if (state == State.CLOSED) {
            throw new IllegalStateException("the cache is closed");
        }
        ListenerQueue queue = new ListenerQueue(listener, callbacks, context);
        listeners.add(queue);
        queue.skipTo(snapshot);
        if (state == State.FAILED) {
            queue.fail(Objects.requireNonNull(error));
        }
        return () -> {
            queue.close();
            listeners.remove(queue);
        };
    }

    /**
     * Waits for the first snapshot, and returns false once a whole timeout has passed without progress.
     *
     * @param progress a count that starts at 0 and grows while the load advances
     * @param arrivingBytes how much has arrived of a message that is not complete
     * @throws NightjarException as {@link #await} does
     */
    boolean awaitLoad(IntSupplier progress, LongSupplier arrivingBytes, long timeoutNanos) {
        int before = 0;
        long bytesBefore = 0;
        while (!await(1, timeoutNanos)) {
            int after = progress.getAsInt();
            long bytesAfter = arrivingBytes.getAsLong();
            if (after == before && bytesAfter <= bytesBefore) {
                return false;
            }
            before = after;
            bytesBefore = bytesAfter;
        }
        return true;
    }

    /**
     * Waits for a revision, and returns false if the timeout elapses first.
     *
     * @throws NightjarException if the cache terminates first, or the thread is interrupted
     */
    synchronized boolean await(long revision, long timeoutNanos) {
        long start = callbacks.scheduler().nanoTime();
        while (snapshot.revision() < revision) {
            if (isTerminated()) {
                throw Objects.requireNonNull(error);
            }
            long elapsed = callbacks.scheduler().nanoTime() - start;
            if (elapsed >= timeoutNanos) {
                return false;
            }
            try {
                TimeUnit.NANOSECONDS.timedWait(this, timeoutNanos - elapsed);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new UnavailableException("interrupted while waiting for the cache", e);
            }
        }
        return true;
    }
}
