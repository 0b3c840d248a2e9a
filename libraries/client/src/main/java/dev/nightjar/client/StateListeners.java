/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.WatchListener;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The connection state, and a bounded queue of changes for each listener. Thread-safe. */
final class StateListeners {
    private static final Logger LOG = LoggerFactory.getLogger(StateListeners.class);
    private static final int MAX_QUEUED = 64;

    private final Executor executor;

    /** The head of a queue is the state that is being delivered. */
    @GuardedBy("this")
    private final IdentityHashMap<Deque<ConnectionState>, Consumer<ConnectionState>> listeners =
            new IdentityHashMap<>();

    @GuardedBy("this")
    private ConnectionState state = ConnectionState.CONNECTING;

    StateListeners(Executor executor) {
        this.executor = executor;
    }

    synchronized ConnectionState state() {
        return state;
    }

    synchronized void set(ConnectionState next) {
        if (state != next) {
            state = next;
            for (var entry : listeners.entrySet()) {
                enqueue(entry.getKey(), entry.getValue());
            }
        }
    }

    synchronized WatchListener.Registration add(Consumer<ConnectionState> listener) {
        Deque<ConnectionState> queue = new ArrayDeque<>();
        listeners.put(queue, listener);
        enqueue(queue, listener);
        return () -> {
            synchronized (this) {
                listeners.remove(queue);
            }
        };
    }

    @GuardedBy("this")
    private void enqueue(Deque<ConnectionState> queue, Consumer<ConnectionState> listener) {
        if (queue.size() == MAX_QUEUED) { // drops one outage
            queue.removeLast();
            queue.removeLast();
        }
        ConnectionState added = state;
        queue.add(added);
        if (queue.size() == 1) {
            executor.execute(() -> deliver(added, queue, listener));
        }
    }

    private void deliver(ConnectionState first, Deque<ConnectionState> queue, Consumer<ConnectionState> listener) {
        for (ConnectionState next = first; next != null; next = advance(queue)) {
            try {
                listener.accept(next);
            } catch (Throwable e) { // other JVM languages throw checked exceptions here
                LOG.error("a connection state listener threw an exception", e);
            }
        }
    }

    private synchronized @Nullable ConnectionState advance(Deque<ConnectionState> queue) {
        queue.remove();
        return listeners.containsKey(queue) ? queue.peek() : null;
    }
}
