/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.NightjarException;
import dev.nightjar.UnavailableException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * A distributed mutex, compatible with {@code etcdctl lock} and etcd's Lock service. Thread-safe.
 *
 * <pre>{@code
 * try (Session session = Session.open(store);
 *         Ownership held = new Lock(session, "locks/report").lock()) {
 *     store.txn(Op.when(held.guard()).then(Op.put("report", "done")));
 * }
 * }</pre>
 *
 * <p>Sessions acquire the lock in the order of their requests. It is <b>not reentrant</b>: acquisitions exclude each
 * other even if they share a session, an instance or a thread. Holding or waiting for a lock uses no thread other than
 * the caller's. A waiter whose key is deleted queues again.
 *
 * <p><b>Suspended connection.</b> The holder keeps the lock and waiters keep their positions.
 *
 * <p><b>Lost session.</b> The holder is {@linkplain Ownership#onLost notified}, and current and later attempts throw
 * {@link SessionLostException}. A {@link SessionSupplier} cannot know that its lease has just been revoked, so an attempt
 * that finds this out before it has had to wait continues with the supplier's next session.
 *
 * <p><b>Lost access.</b> A holder whose permission or password is no longer valid cannot watch its key, so it loses the
 * lock, with a {@linkplain Ownership#failure failure}. If it may not delete the key, the key ends with the session.
 */
public final class Lock {
    private final Session session;
    private final QueueLayout layout;
    private final int limit;

    /** Whether each attempt has a key of its own, instead of the session's one key in etcd's layout. */
    private final boolean numbered;

    /**
     * Creates the lock object. Sends no request.
     *
     * @param name the lock's keys are under {@code name/}. Other keys there, including those of the lock
     *     {@code name/other}, do not affect it, but each attempt reads them
     * @throws IllegalArgumentException if the name is empty
     */
    public Lock(Session session, String name) {
        this(session, Bytes.of(name));
    }

    /** Like {@link #Lock(Session, String)}, with a name that need not be text. */
    public Lock(Session session, Bytes name) {
        this(session, name, 1, false);
    }

    /** Creates a lock for at most {@code limit} holders, whose threads queue individually. */
    static Lock withLimit(Session session, String name, int limit) {
        return new Lock(session, Bytes.of(name), limit, true);
    }

    private Lock(Session session, Bytes name, int limit, boolean numbered) {
        this.session = Objects.requireNonNull(session, "session");
        this.limit = limit;
        this.numbered = numbered;
        layout = new QueueLayout(name);
    }

    /**
     * Waits for the lock.
     *
     * @throws InterruptedException if the thread is interrupted; the attempt is withdrawn
     * @throws SessionLostException if the session ends first
     * @throws NightjarException if the store rejects a request, such as for lack of permission or space
     */
    public Ownership lock() throws InterruptedException {
        return tryLock(Duration.ofNanos(Contender.FOREVER)).orElseThrow();
    }

    /** Acquires the lock if it is free, and otherwise writes nothing; see {@link #tryLock(Duration)}. */
    public Optional<Ownership> tryLock() throws InterruptedException {
        return tryLock(Duration.ZERO);
    }

    /**
     * Like {@link #lock}, with a timeout. If the store is slow or unreachable, the call may exceed the timeout by up to
     * three seconds.
     *
     * <p>If the session has already timed out behind the current holder, with at least half this timeout, the attempt joins
     * the queue only when the holder changes. So a loop of attempts writes nothing meanwhile.
     *
     * @param timeout how long to wait for other owners; with zero or less, only a free lock is acquired
     * @return an empty optional if, as far as this client knows, another session or thread still held the lock or was
     *     ahead in the queue
     * @throws UnavailableException if the store did not respond at all; the attempt is withdrawn
     */
    public Optional<Ownership> tryLock(Duration timeout) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        long timeoutNanos = Math.max(0, TimeUnit.NANOSECONDS.convert(timeout));
        long start = session.scheduler().nanoTime();
        Contender contender = start(session, timeoutNanos);
        try {
            return acquire(contender);
        } catch (SessionLostException e) {
            SessionSupplier supplier = session.supplier();
            if (supplier == null || !session.wasRevoked() || contender.hasWaited()) {
                throw e;
            }
            if (timeoutNanos == Contender.FOREVER) {
                return acquire(start(supplier.get(), timeoutNanos));
            }
            LongSupplier left =
                    () -> Math.max(0, timeoutNanos - (session.scheduler().nanoTime() - start));
            return acquire(start(supplier.get(Duration.ofNanos(left.getAsLong())), left.getAsLong()));
        }
    }

    private Contender start(Session owner, long timeoutNanos) {
        Bytes key = numbered
                ? layout.key(owner.leaseId(), limit, owner.lockKeys().nextSequence())
                : layout.key(owner.leaseId());
        return Contender.forLock(owner, layout, key, limit, timeoutNanos);
    }

    private static Optional<Ownership> acquire(Contender contender) throws InterruptedException {
        return contender.acquire() ? Optional.of(new Ownership(contender)) : Optional.empty();
    }
}
