/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.cache;

import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.LocalCache.Snapshot;
import dev.nightjar.NightjarException;
import dev.nightjar.base.Heap;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Observers;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delivers the updates of a cache to one listener, in order, on callback threads. Thread-safe.
 *
 * <p>The queue is bounded without blocking the cache. On overflow, its updates are replaced by the newest snapshot, and
 * the listener receives the difference from the last one that it saw.
 */
final class ListenerQueue {
    private static final Logger LOG = LoggerFactory.getLogger(ListenerQueue.class);
    private static final long MAX_QUEUED_BYTES = 16 << 20;

    /** An estimate for the objects of an event and the tree nodes that its snapshot retains. */
    private static final int EVENT_OVERHEAD_BYTES = 1024;

    /** The events are null if they have to be computed as a difference. */
    private record Update(Snapshot snapshot, @Nullable List<Event> events, long bytes) {}

    private final LocalCache.Listener listener;
    private final Runnable drain;
    private final Consumer<Throwable> onListenerFailure = this::onListenerFailure;

    // Guarded by this.
    private final Queue<Update> updates = new ArrayDeque<>();
    private long queuedBytes;
    private @Nullable NightjarException failure;
    private boolean draining;
    private boolean closed;

    /** The snapshot that the listener has, or null before its first call. Accessed only by the drain. */
    private @Nullable Snapshot delivered;

    ListenerQueue(LocalCache.Listener listener, CallbackThreads callbacks, Observers.Context context) {
        this.listener = listener;
        drain = callbacks.forListener(context.wrap(() -> {
            drain();
            return true;
        }));
    }

    /** Queues the events that lead from the previous snapshot to this one. */
    synchronized void add(Snapshot snapshot, List<Event> events) {
        long bytes = events.stream().mapToLong(ListenerQueue::estimateBytes).sum();
        if (updates.isEmpty() || queuedBytes + bytes <= MAX_QUEUED_BYTES) {
            enqueue(new Update(snapshot, events, bytes));
        } else {
            skipTo(snapshot);
        }
    }

    /** Replaces the queued updates by the difference to a snapshot. */
    synchronized void skipTo(Snapshot snapshot) {
        clear();
        enqueue(new Update(snapshot, null, 0));
    }

    /** Reports an error to the listener after the queued updates. */
    synchronized void fail(NightjarException error) {
        failure = error;
        scheduleDrain();
    }

    /** Prevents further calls of the listener. Returns whether the queue was open. */
    synchronized boolean close() {
        boolean open = !closed;
        closed = true;
        clear();
        return open;
    }

    synchronized boolean isClosed() {
        return closed;
    }

    private void clear() {
        updates.clear();
        queuedBytes = 0;
    }

    private void enqueue(Update update) {
        if (!closed) {
            updates.add(update);
            queuedBytes += update.bytes();
            scheduleDrain();
        }
    }

    private void scheduleDrain() {
        if (!draining) {
            draining = true;
            drain.run();
        }
    }

    private void drain() {
        while (true) {
            Update update;
            NightjarException error;
            synchronized (this) {
                update = updates.poll();
                error = failure;
                if (update == null && error == null) {
                    draining = false;
                    return;
                }
                queuedBytes -= update == null ? 0 : update.bytes();
            }
            if (update != null) {
                deliver(update);
            } else {
                end(Objects.requireNonNull(error));
                return;
            }
        }
    }

    private void deliver(Update update) {
        Snapshot before = delivered;
        Snapshot after = update.snapshot();
        delivered = after;
        try {
            List<Event> events = update.events() != null
                    ? update.events()
                    : difference(before == null ? Map.of() : before.entries(), after);
            if (before == null || !events.isEmpty()) {
                listener.onChange(after, events);
            }
        } catch (Throwable e) { // other JVM languages throw checked exceptions here
            Heap.awaitSpaceAfter(e);
            Heap.retry(onListenerFailure, e);
        }
    }

    private void onListenerFailure(Throwable cause) {
        long revision = Objects.requireNonNull(delivered).revision();
        try {
            LOG.warn("a cache listener failed at revision {} and was removed", revision, cause);
        } finally {
            end(new NightjarException("the listener failed at revision " + revision, cause));
        }
    }

    private void end(NightjarException error) {
        if (close()) {
            try {
                listener.onError(error);
            } catch (Throwable e) {
                LOG.error("a cache listener threw an exception from onError", e);
            }
        }
    }

    private static List<Event> difference(Map<Bytes, KeyValue> before, Snapshot after) {
        List<Event> events = new ArrayList<>();
        for (KeyValue entry : after.entries().values()) {
            KeyValue previous = before.get(entry.key());
            if (!entry.equals(previous)) {
                events.add(new Event(Event.Type.PUT, entry, Optional.ofNullable(previous)));
            }
        }
        events.sort(Comparator.comparingLong(Event::revision));
        for (KeyValue previous : before.values()) {
            if (!after.entries().containsKey(previous.key())) {
                KeyValue tombstone = new KeyValue(previous.key(), Bytes.EMPTY, 0, after.revision(), 0, 0);
                events.add(new Event(Event.Type.DELETE, tombstone, Optional.of(previous)));
            }
        }
        return Collections.unmodifiableList(events);
    }

    private static long estimateBytes(Event event) {
        long previous = event.previous().map(entry -> entry.value().size()).orElse(0);
        return previous + event.key().size() + event.value().size() + EVENT_OVERHEAD_BYTES;
    }
}
