/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Repeats a task, each time with a new session, until this or the store is closed. Thread-safe. */
final class SessionLoop implements WatchListener.Registration {
    private static final Logger LOG = LoggerFactory.getLogger(SessionLoop.class);
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long CLOSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Signal stop = new Signal();
    private final Signal finished = new Signal();

    /** The threads that the loop waits for, which therefore must not wait for it. */
    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();

    private final String role;
    private final Store store;
    private final Duration ttl;
    private final ThreadFactory factory;
    private volatile @Nullable Session session;

    SessionLoop(String role, Store store, Duration ttl) {
        this.role = role;
        this.store = store;
        this.ttl = ttl;
        factory = Threads.forApplication(role);
    }

    static Duration checkTtl(Duration ttl) {
        if (ttl.isNegative() || ttl.isZero()) {
            throw new IllegalArgumentException("the time to live is not positive: " + ttl);
        }
        return ttl;
    }

    /**
     * Starts the loop, with {@code first} as its first session if there is one.
     *
     * @param task returns its first step; the last one follows the end of the session or the {@link #stopSignal}
     */
    void start(@Nullable Session first, Function<Session, Step> task) {
        session = first;
        runAfter(Signal.fired(), task);
    }

    /** Starts the loop with a task that blocks until its session ends or the {@link #stopSignal} fires. */
    void startBlocking(Task task) {
        start(
                null,
                current -> new Step(Signal.fired(), () -> {
                    task.run(current);
                    return null;
                }));
    }

    interface Task {
        void run(Session session) throws InterruptedException;
    }

    private void runAfter(Signal start, Function<Session, Step> task) {
        Step open = new Step(start, () -> {
            Session current = session;
            if (current == null && !isOver()) {
                current = Session.open(store, ttl);
                session = current;
            }
            return current == null || stop.hasFired() ? null : task.apply(current);
        });
        open.run(this::fork, error -> {
            Optional.ofNullable(session).ifPresent(Session::close);
            session = null;
            if (error instanceof UnavailableException
                    || error instanceof SessionLostException
                    || error instanceof LeaseNotFoundException) {
                LOG.debug("the {} needs a new session", role, error);
            } else if (error != null) {
                LOG.warn("the {} failed and is retried with a new session", role, error);
            }
            if (isOver()) {
                finished.fire();
            } else {
                runAfter(stop.orAfter(SystemScheduler.INSTANCE, PAUSE_NANOS), task);
            }
        });
    }

    private boolean isOver() {
        return stop.hasFired() || store.isClosed();
    }

    /** Starts a thread that may call {@link #close}. */
    Thread fork(Runnable body) {
        Thread thread = newThread(body);
        thread.start();
        return thread;
    }

    /** Like {@link #fork}, without starting the thread. */
    Thread newThread(Runnable body) {
        return factory.newThread(() -> {
            threads.add(Thread.currentThread());
            try {
                body.run();
            } finally {
                threads.remove(Thread.currentThread());
            }
        });
    }

    Signal stopSignal() {
        return stop;
    }

    @Override
    public void close() {
        stop.fire();
        if (session != null && !threads.contains(Thread.currentThread())) {
            finished.awaitUninterruptibly(SystemScheduler.INSTANCE, CLOSE_TIMEOUT_NANOS);
            if (!finished.hasFired()) {
                LOG.warn(
                        "the {} has not stopped within ten seconds; it keeps its keys until it does, or its lease expires",
                        role);
            }
        }
    }
}
