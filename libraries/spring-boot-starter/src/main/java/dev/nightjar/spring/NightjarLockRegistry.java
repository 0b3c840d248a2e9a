/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.UnavailableException;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.Session;
import dev.nightjar.recipes.SessionLostException;
import dev.nightjar.recipes.SessionSupplier;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ConcurrentModificationException;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * A Spring Integration {@link LockRegistry}, version 6.5 or 7, of {@linkplain dev.nightjar.recipes.Lock locks} that are
 * reentrant for each thread. Thread-safe.
 *
 * <p>If an outage ends the session, waiters and later attempts continue with a new one. A holder has then lost its
 * lock, and gets a {@link ConcurrentModificationException} when it unlocks or locks again, as with Spring's own
 * registries. Locking throws {@link UnavailableException} if it cannot reach the store, except for the methods that
 * wait indefinitely. A call with a timeout may exceed it by up to three seconds.
 */
public final class NightjarLockRegistry implements LockRegistry {
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final SessionSupplier sessions;
    private final String prefix;

    /** An ownership is repeated for each time that its thread has locked it. */
    private final Map<Holder, Deque<Ownership>> holds = new ConcurrentHashMap<>();

    private record Holder(String name, Thread thread) {}

    /** Creates a registry whose lock for a key is named {@code prefix + key}. */
    public NightjarLockRegistry(SessionSupplier sessions, String prefix) {
        this.sessions = Objects.requireNonNull(sessions, "sessions");
        this.prefix = Objects.requireNonNull(prefix, "prefix");
    }

    @Override
    public Lock obtain(Object key) {
        return new Handle(prefix + key);
    }

    private final class Handle implements Lock {
        private final String name;

        Handle(String name) {
            this.name = name;
        }

        @Override
        public void lock() {
            boolean unused = tryLockUninterruptibly(Long.MAX_VALUE);
        }

        /** Repeats an attempt that was interrupted, and restores the interrupt status afterwards. */
        private boolean tryLockUninterruptibly(long timeoutNanos) {
            boolean interrupted = false;
            try {
                while (true) {
                    try {
                        return tryLock(timeoutNanos, TimeUnit.NANOSECONDS);
                    } catch (InterruptedException e) {
                        interrupted = true;
                    }
                }
            } finally {
                if (interrupted) {
                    Thread.currentThread().interrupt();
                }
            }
        }

        @Override
        public void lockInterruptibly() throws InterruptedException {
            boolean unused = tryLock(Long.MAX_VALUE, TimeUnit.NANOSECONDS);
        }

        @Override
        public boolean tryLock() {
            return tryLockUninterruptibly(0);
        }

        @Override
        public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            var holder = new Holder(name, Thread.currentThread());
            Deque<Ownership> held = holds.get(holder);
            if (held != null) {
                checkHeld(held.element().isHeld());
                return held.add(held.element());
            }
            Optional<Ownership> acquired = acquire(Math.max(0, unit.toNanos(time)));
            acquired.ifPresent(ownership -> holds.put(holder, new ArrayDeque<>(List.of(ownership))));
            return acquired.isPresent();
        }

        private Optional<Ownership> acquire(long timeoutNanos) throws InterruptedException {
            long start = System.nanoTime();
            Duration timeout = Duration.ofNanos(timeoutNanos);
            while (true) {
                try {
                    Session session = sessions.get(timeout.minusNanos(System.nanoTime() - start));
                    var lock = new dev.nightjar.recipes.Lock(session, name);
                    return timeoutNanos == Long.MAX_VALUE
                            ? Optional.of(lock.lock())
                            : lock.tryLock(timeout.minusNanos(System.nanoTime() - start));
                } catch (SessionLostException e) {
                    // The next attempt opens a session, or finds the store unavailable.
                } catch (UnavailableException e) {
                    if (!Thread.currentThread().isInterrupted()
                            && (System.nanoTime() - start >= timeoutNanos
                                    || sessions.store().isClosed())) {
                        throw e;
                    }
                    LockSupport.parkNanos(RETRY_NANOS);
                    if (Thread.interrupted()) {
                        throw new InterruptedException();
                    }
                }
            }
        }

        @Override
        public void unlock() {
            var holder = new Holder(name, Thread.currentThread());
            Deque<Ownership> held = holds.get(holder);
            if (held == null) {
                throw new IllegalMonitorStateException("this thread does not hold the lock " + name);
            }
            Ownership ownership = held.remove();
            boolean wasHeld = ownership.isHeld();
            if (held.isEmpty()) {
                holds.remove(holder);
                ownership.close();
            }
            checkHeld(wasHeld);
        }

        private void checkHeld(boolean held) {
            if (!held) {
                throw new ConcurrentModificationException("the lock " + name + " was lost, and may have another owner");
            }
        }

        @Override
        public Condition newCondition() {
            throw new UnsupportedOperationException("a distributed lock does not support conditions");
        }
    }
}
