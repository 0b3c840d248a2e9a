/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Repeats a task on its own thread, each time with a new session, until this or the store is closed. Thread-safe. */
final class SessionLoop implements WatchListener.Registration {
    private static final Logger LOG = LoggerFactory.getLogger(SessionLoop.class);
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long CLOSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Signal stop = new Signal();
    private final Signal finished = new Signal();

    /** The threads that the loop waits for, which therefore must not wait for it. */
    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();

    private volatile boolean hasSession;

    /** Returns when the session has ended or {@link #stopSignal} has fired. */
    interface Task {
        void run(Session session) throws InterruptedException;
    }

    static Duration checkTtl(Duration ttl) {
        if (ttl.isNegative() || ttl.isZero()) {
            throw new IllegalArgumentException("the time to live is not positive: " + ttl);
        }
        return ttl;
    }

    /** Starts the loop, with {@code first} as its first session if there is one. */
    void start(String role, Store store, Duration ttl, @Nullable Session first, Task task) {
        hasSession = first != null;
        fork(
                role,
                () -> {
                    Session given = first;
                    while (given != null || !(stop.hasFired() || store.isClosed())) {
                        try (Session session = given != null ? given : Session.open(store, ttl)) {
                            hasSession = true;
                            if (!stop.hasFired()) {
                                task.run(session);
                            }
                        } catch (UnavailableException | SessionLostException e) {
                            LOG.debug("the {} needs a new session", role, e);
                        } catch (RuntimeException | InterruptedException e) {
                            LOG.warn("the {} failed, and starts again", role, e);
                        }
                        given = null;
                        hasSession = false;
                        stop.awaitUninterruptibly(PAUSE_NANOS);
                    }
                },
                finished);
    }

    /** Starts a thread that may call {@link #close}, and fires {@code done} when it ends. */
    Thread fork(String role, Runnable body, Signal done) {
        Thread thread = Threads.create(role, () -> {
            threads.add(Thread.currentThread());
            try {
                body.run();
            } finally {
                threads.remove(Thread.currentThread());
                done.fire();
            }
        });
        thread.start();
        return thread;
    }

    Signal stopSignal() {
        return stop;
    }

    @Override
    public void close() {
        stop.fire();
        if (hasSession && !threads.contains(Thread.currentThread())) {
            finished.awaitUninterruptibly(CLOSE_TIMEOUT_NANOS);
        }
    }
}
