/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.AsyncStore;
import dev.nightjar.Lease;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A lease that renews itself, at least once a second. Thread-safe.
 *
 * <p><b>Suspended connection.</b> The session stays valid for nine tenths of its time to live, counted from when the
 * last successful renewal was sent. The server counts the full time to live, from when it received that renewal. So the
 * application learns of a loss before the lease expires, unless its process is paused.
 *
 * <p><b>Lost session.</b> The session is lost when those nine tenths have passed, or when the next renewal finds the
 * lease revoked or the store closed. This is final; a {@link SessionSupplier} opens the next one. After the remaining
 * tenth, the session tries to revoke its lease.
 */
public final class Session implements AutoCloseable {
    /** The default time to live: ten seconds. With it, a session survives an outage of about seven seconds. */
    public static final Duration DEFAULT_TTL = Duration.ofSeconds(10);

    /** How long a caller waits for a release, and beyond the timeout of a tryLock. Enough for a leader election. */
    static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** The pause before a request is repeated; an embedded store fails some at once. */
    static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    static final String REVOKED = "its lease was revoked or has expired";

    private static final Logger LOG = LoggerFactory.getLogger(Session.class);
    private static final long MAX_RENEWAL_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final int MIN_RENEWALS_PER_TTL = 6;
    private static final int MAX_RENEWALS_IN_FLIGHT = 10;
    private static final int MAX_ATTEMPTS = 3;
    private static final String CLOSED = "it was closed";

    private final Store store;
    private final Scheduler scheduler;
    private final Lease lease;
    private final long marginNanos;
    private final long intervalNanos;
    private final AsyncStore background;
    private final LockKeys lockKeys;
    private final Executor executor = Threads.newPool("lock");
    private final Signal ended = new Signal();
    private final Signal lost = new Signal();
    private final Signal revoked = new Signal();
    private final AtomicReference<@Nullable String> endReason = new AtomicReference<>();

    /** Guards {@link #renewedAtNanos} together with reading the clock, so that an expired session stays expired. */
    private final Object deadlineLock = new Object();

    private long renewedAtNanos;
    private volatile String lastError = "";
    private volatile @Nullable SessionSupplier supplier;

    private Session(Store store, Lease lease, long sentAtNanos, Scheduler scheduler) {
        this.scheduler = scheduler;
        this.store = store;
        this.lease = lease;
        renewedAtNanos = sentAtNanos;
        marginNanos = lease.ttl().toNanos() / 10;
        intervalNanos = Math.min(lease.ttl().toNanos() / MIN_RENEWALS_PER_TTL, MAX_RENEWAL_INTERVAL_NANOS);
        background = store.withTimeout(Duration.ofNanos(intervalNanos * MAX_RENEWALS_IN_FLIGHT))
                .async();
        lockKeys = new LockKeys(background, lease.id());
    }

    /** Like {@link #open(Store, Duration)}, with {@link #DEFAULT_TTL}. */
    public static Session open(Store store) {
        return open(store, DEFAULT_TTL);
    }

    /**
     * Grants a lease and starts renewing it. Makes up to three attempts if a response is lost or late.
     *
     * @param ttl how long the session's keys outlive a crashed process; rounded up as by {@link Store#grantLease}
     * @throws UnavailableException if no lease was granted in time
     */
    public static Session open(Store store, Duration ttl) {
        return open(store, ttl, () -> store, SystemScheduler.INSTANCE);
    }

    /** Makes each attempt on the view that {@code views} then supplies. */
    static Session open(Store store, Duration ttl, Supplier<Store> views, Scheduler scheduler) {
        OutcomeUnknownException failure = null;
        for (int i = 0; i < MAX_ATTEMPTS && !Thread.currentThread().isInterrupted(); i++) {
            long sentAtNanos = scheduler.nanoTime();
            try {
                Lease lease = views.get().grantLease(ttl);
                if (scheduler.nanoTime() - sentAtNanos < lease.ttl().toNanos() / 2) {
                    Session session = new Session(store, lease, sentAtNanos, scheduler);
                    session.run();
                    return session;
                }
            } catch (OutcomeUnknownException e) {
                failure = e; // an unused lease has no keys, and expires
            }
        }
        throw new UnavailableException("the request for the session's lease timed out or was interrupted", failure);
    }

    /** Returns the store that the session was opened on. */
    public Store store() {
        return store;
    }

    /** Returns the id of the lease, to {@linkplain Op.Put#withLease attach} keys that end with the session. */
    public long leaseId() {
        return lease.id();
    }

    /** Returns the time to live that the server granted. */
    public Duration ttl() {
        return lease.ttl();
    }

    /**
     * Returns whether the session is neither lost nor closed. Sends no request, but reads the monotonic clock, so it is
     * correct immediately after a pause of the process.
     */
    public boolean isValid() {
        return endReason.get() == null && remainingNanos() > 0 && !store.isClosed();
    }

    /**
     * Calls a listener once, on a thread of its own, when the session is lost, or at once if it is already lost.
     * Closing a session does not call the listener.
     *
     * @return a handle that removes the listener
     */
    public WatchListener.Registration onLost(Runnable listener) {
        return lost.onFire(Threads.detached(listener));
    }

    /**
     * Revokes the lease, which deletes its keys and releases its locks. Waits at most three seconds, and does not
     * throw: a lease that cannot be revoked expires. If the session is already lost, its lease is not revoked early, so
     * that the holders of its locks have time to stop. Idempotent.
     */
    @Override
    public void close() {
        if (remainingNanos() <= 0) {
            lose(expiry());
        }
        endReason.compareAndSet(null, CLOSED);
        ended.fire();
        if (CLOSED.equals(endReason.get())) {
            revoked.awaitUninterruptibly(scheduler, GRACE_NANOS);
        }
    }

    @Override
    public String toString() {
        return "session " + Long.toHexString(lease.id());
    }

    Scheduler scheduler() {
        return scheduler;
    }

    /** Returns how long a holder may take to stop after a loss. */
    long marginNanos() {
        return marginNanos;
    }

    Signal ended() {
        return ended;
    }

    LockKeys lockKeys() {
        return lockKeys;
    }

    /** Returns the threads on which the session's locks make their requests. */
    Executor executor() {
        return executor;
    }

    /** Returns the supplier that has opened this session, if any. */
    @Nullable
    SessionSupplier supplier() {
        return supplier;
    }

    void setSupplier(SessionSupplier supplier) {
        this.supplier = supplier;
    }

    boolean wasRevoked() {
        return REVOKED.equals(endReason.get());
    }

    SessionLostException lostException() {
        return new SessionLostException(this + " has ended: " + Objects.requireNonNullElse(endReason.get(), expiry()));
    }

    void lose(String reason) {
        if (endReason.compareAndSet(null, reason)) {
            ended.fire();
            lost.fire();
            if (!store.isClosed()) {
                LOG.warn("{} is lost: {}", this, reason);
            }
        }
    }

    private String expiry() {
        return store.isClosed() ? "the store is closed" : "its lease was not renewed in time" + lastError;
    }

    private long remainingNanos() {
        synchronized (deadlineLock) {
            return lease.ttl().toNanos() - marginNanos - (scheduler.nanoTime() - renewedAtNanos);
        }
    }

    private void run() {
        new Step(Signal.fired(), this::step).run(task -> scheduler.schedule(task, 0), error -> {
            lose(error == null ? expiry() : "its renewal has failed with " + error);
            boolean hasHolders = !store.isClosed() && !CLOSED.equals(endReason.get()) && !wasRevoked();
            scheduler.schedule(() -> revoke(1), hasHolders ? marginNanos : 0); // their time to stop
        });
    }

    /** Never waits for a response, so that a request that hangs delays neither the next one nor the deadline. */
    private @Nullable Step step() {
        if (!isValid()) {
            return null;
        }
        renew();
        lockKeys.sweep();
        return new Step(ended.orAfter(scheduler, Math.min(intervalNanos, remainingNanos())), this::step);
    }

    private void renew() {
        long sentAtNanos = scheduler.nanoTime();
        var unused = background.renewLease(lease.id()).whenComplete((renewed, error) -> {
            if (error == null) {
                lastError = "";
                // If grpc-proxy cannot renew a lease, it responds with the time that is left.
                long startNanos = sentAtNanos
                        - Math.max(0, lease.ttl().minus(renewed.ttl()).toNanos());
                synchronized (deadlineLock) {
                    if (remainingNanos() > 0 && startNanos - renewedAtNanos > 0) {
                        renewedAtNanos = startNanos;
                    }
                }
            } else if (unwrap(error) instanceof LeaseNotFoundException) {
                lose(REVOKED);
            } else {
                lastError = "; last error: " + error.getMessage();
                LOG.debug("cannot renew {}", this, error);
            }
        });
    }

    private void revoke(int attempt) {
        var unused = background.revokeLease(lease.id()).whenComplete((result, error) -> {
            if (error != null) {
                LOG.debug("cannot revoke {}", this, error);
                if (unwrap(error) instanceof OutcomeUnknownException && attempt < MAX_ATTEMPTS) {
                    revoke(attempt + 1);
                    return;
                }
            }
            revoked.fire();
        });
    }

    private static @Nullable Throwable unwrap(Throwable error) {
        return error instanceof NightjarException ? error : error.getCause();
    }
}
