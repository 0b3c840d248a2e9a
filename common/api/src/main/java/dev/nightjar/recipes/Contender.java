/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.AuthException;
import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.Compare;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.NightjarException;
import dev.nightjar.NoSpaceException;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.ResponseTooLargeException;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attempt to acquire a lock or leadership, from creating its key to deleting it. Thread-safe.
 *
 * <p>All requests are made in sequence on the threads of the session. The caller waits only for signals, so a timeout,
 * an interrupt or the end of the session takes effect at once, and does not make the outcome of a write unknown.
 *
 * <p>A waiter near the front of the {@link LockQueue} watches all deletions under the name, and so learns that it holds
 * the lock without another request. One further back watches only a few keys, so a release wakes few waiters, unless
 * the name has many permits.
 *
 * <p>An attempt that is bound to give up stays out of the queue, where it would cost two writes and could keep a free
 * lock from others. That is an attempt that does not wait, or the repetition of one that has timed out behind the
 * current holder.
 */
final class Contender {
    private static final Logger LOG = LoggerFactory.getLogger(Contender.class);

    static final long FOREVER = Long.MAX_VALUE;

    /** A holder starts to watch its key after this time, which most locks do not last. */
    private static final long WATCH_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final Session session;
    private final Store store;
    private final QueueLayout layout;
    private final Bytes key;
    private final int limit;
    private final Bytes value;
    private final long timeoutNanos;

    /** The token of the holder behind which a similar attempt of the session has given up, or 0. */
    private final long stalledBehind;

    /** It is known whether the contender has to wait, or it has ended. */
    private final Signal checked = new Signal();

    /** The contender holds the lock, or has ended. */
    private final Signal decided = new Signal();

    private final Signal ended = new Signal();
    private final Signal lost = new Signal();
    private final Signal released = new Signal();
    private final Signal cleanedUp = new Signal();

    /** The create revision of the key; 0 while there is none. Constant once acquired. */
    private volatile long revision;

    /** The token of the newest holder that this contender has had to wait for, or 0. */
    private volatile long blocker;

    /** The revision at which the lock was seen to be held, until the key is watched from there; otherwise 0. */
    private volatile long heldAt;

    private volatile boolean watchDelayed;
    private volatile boolean acquired;
    private volatile @Nullable RuntimeException failure;

    /** Whether a request was denied since the last success. A change of users or roles can deny a single one. */
    private volatile boolean denied;

    private Contender(Session session, QueueLayout layout, Bytes key, int limit, Bytes value, long timeoutNanos) {
        this.session = session;
        this.layout = layout;
        this.key = key;
        this.limit = limit;
        this.value = value;
        this.timeoutNanos = timeoutNanos;
        store = session.store();
        stalledBehind = session.lockKeys().stalledBehind(layout.name(), timeoutNanos);
    }

    static Contender forLock(Session session, QueueLayout layout, Bytes key, int limit, long timeoutNanos) {
        return new Contender(session, layout, key, limit, Bytes.EMPTY, timeoutNanos).run();
    }

    static Contender forElection(Session session, QueueLayout layout, Bytes value) {
        return new Contender(session, layout, layout.key(session.leaseId()), 1, value, FOREVER).run();
    }

    /** Waits for the lock, and otherwise leaves the queue. Returns false after the timeout or {@link #cancel}. */
    boolean acquire() throws InterruptedException {
        Scheduler scheduler = session.scheduler();
        long graceEnd;
        try {
            decided.await(scheduler, timeoutNanos);
            graceEnd = scheduler.nanoTime() + Session.GRACE_NANOS;
            checked.await(scheduler, Session.GRACE_NANOS);
        } catch (InterruptedException | Error e) {
            cancel();
            throw e;
        }
        boolean responded = checked.hasFired();
        if (acquired && session.isValid()) {
            session.lockKeys().forgetStall(layout.name());
            return true;
        }
        cancel();
        if (!session.isValid()) {
            throw session.lostException();
        }
        RuntimeException error = failure;
        if (error != null) {
            throw error;
        }
        if (!responded) {
            throw new UnavailableException(
                    "timed out before the store reported the current owner of \"" + layout.name() + "\"", null);
        }
        if (hasWaited()) {
            session.lockKeys().recordStall(layout.name(), blocker, timeoutNanos);
        }
        cleanedUp.await(scheduler, graceEnd - scheduler.nanoTime());
        return false;
    }

    boolean hasWaited() {
        return blocker != 0;
    }

    Session session() {
        return session;
    }

    Bytes key() {
        return key;
    }

    long revision() {
        return revision;
    }

    @Nullable
    RuntimeException failure() {
        return failure;
    }

    Signal decided() {
        return decided;
    }

    Signal lost() {
        return lost;
    }

    Signal ended() {
        return ended;
    }

    void cancel() {
        ended.fire();
        decided.fire();
        checked.fire();
    }

    void release() {
        cancel();
        released.fire();
        cleanedUp.awaitUninterruptibly(session.scheduler(), Session.GRACE_NANOS);
    }

    void lose() {
        if (!ended.hasFired()) {
            cancel();
            lost.fire();
        }
    }

    private Contender run() {
        WatchListener.Registration sessionListener = session.ended().onFire(this::lose);
        LockKeys.Claim claim = new LockKeys.Claim(key, new Signal(), ended);
        Step first = new Step(Signal.any(claim.granted(), ended), this::step);
        Consumer<@Nullable Throwable> cleanUp = error -> {
            try {
                if (error instanceof LeaseNotFoundException) {
                    session.lose(Session.REVOKED);
                } else if (error != null) {
                    failure = error instanceof RuntimeException e ? e : new NightjarException("the lock failed", error);
                }
                if (error instanceof Error) {
                    suspectKey(); // it may have cut off the response to a write
                }
                lose();
                sessionListener.close();
                deleteKey();
            } finally {
                session.lockKeys().remove(claim);
                cleanedUp.fire();
            }
        };
        if (session.lockKeys().add(claim)) {
            checked.fire();
        }
        first.run(session.executor(), cleanUp);
        return this;
    }

    private @Nullable Step step() {
        if (ended.hasFired()) {
            return null;
        }
        try {
            Signal changed = heldAt != 0 ? hold() : revision == 0 ? enter() : follow(read());
            denied = false;
            return new Step(changed, this::step);
        } catch (NightjarException e) {
            if (e instanceof OutcomeUnknownException
                    || e instanceof NoSpaceException
                    || e instanceof ResponseTooLargeException) {
                suspectKey(); // etcd applies the write that exceeds its quota
            }
            if (!acquired && !(e instanceof UnavailableException || e instanceof CompactedException)) {
                throw e; // a holder keeps the lock through other errors
            }
            if (e instanceof AuthException denial) {
                if (denied) {
                    return loseAccess(denial);
                }
                denied = true;
            }
            LOG.debug("retrying a request for \"{}\"", key, e);
            return new Step(ended.orAfter(session.scheduler(), Session.RETRY_NANOS), this::step);
        }
    }

    /** A holder that may not read its key would miss a deletion. It gets time to stop before it deletes the key. */
    private Step loseAccess(AuthException denial) {
        if (!ended.hasFired()) {
            failure = denial;
            lose();
            LOG.warn("the ownership of \"{}\" is lost, because it cannot be read: {}", key, denial.getMessage());
        }
        return new Step(released.orAfter(session.scheduler(), session.marginNanos()), this::step);
    }

    /** Joins the queue, unless that is pointless. Like the following methods, returns the signal for the next step. */
    private Signal enter() {
        if (timeoutNanos > 0 && stalledBehind == 0) {
            return follow(enqueue());
        }
        LockQueue queue = stalledBehind == 0 ? enqueue(layout.hasNoLeases()) : read();
        if (revision == 0 && queue.admits(limit)) {
            queue = enqueue(layout.hasNoKeyCreatedAfter(queue.revision()));
        }
        if (revision != 0 || queue.indexOf(key) >= 0) {
            return follow(queue);
        }
        if (queue.admits(limit) || (timeoutNanos > 0 && queue.newestHolder() != stalledBehind)) {
            return follow(enqueue());
        }
        blocker = queue.newestHolder();
        if (timeoutNanos <= 0) {
            cancel();
            return ended;
        }
        checked.fire();
        return DeletionWatch.start(store, deletions(), queue.revision(), batch -> true, ended);
    }

    private LockQueue read() {
        return layout.complete(store, store.range(layout.firstRead()), key);
    }

    /** Creates the key if it is missing and the conditions hold, and reads the queue. */
    private LockQueue enqueue(Compare... conditions) {
        List<Compare> all = new ArrayList<>(List.of(conditions));
        all.add(LockKeys.createdAt(key, 0));
        Op.Range read = layout.firstRead();
        Op.Put put = Op.put(key, value).withLease(session.leaseId());
        Result.Txn result = store.txn(new Op.Txn(all, List.of(put, read), List.of(read)));
        if (result.succeeded()) {
            revision = result.revision();
        }
        return layout.complete(
                store, (Result.Range) result.results().get(result.results().size() - 1), key);
    }

    private Signal follow(LockQueue queue) {
        int position = queue.indexOf(key);
        if (position < 0 || queue.entries().get(position).token() != revision) {
            if (acquired) {
                lose();
                return ended;
            }
            revision = 0;
            if (position >= 0) { // left by an earlier write; a deletion of it may be in flight
                store.txn(LockKeys.deletion(key, queue.entries().get(position).token()));
            }
            return Signal.fired();
        }
        LockQueue ahead = queue.ahead(position);
        if (ahead.admits(limit)) {
            admit(queue.revision());
            return hold();
        }
        blocker = ahead.newestHolder();
        checked.fire();
        List<Bytes> blockers = new ArrayList<>(ahead.blockers(limit));
        if (blockers.isEmpty()) {
            return awaitAdmission(ahead);
        }
        blockers.add(key);
        return DeletionWatch.start(store, blockers, queue.revision(), ended);
    }

    /** One watch reports all deletions in order, so the key still exists when those ahead of it are gone. */
    private Signal awaitAdmission(LockQueue ahead) {
        AtomicReference<LockQueue> remaining = new AtomicReference<>(ahead);
        Predicate<WatchBatch> until = batch -> {
            Set<Bytes> deleted = batch.events().stream().map(Event::key).collect(Collectors.toSet());
            if (deleted.contains(key)) {
                return true;
            }
            if (remaining.updateAndGet(queue -> queue.without(deleted)).admits(limit)) {
                admit(batch.revision());
            }
            return acquired;
        };
        return DeletionWatch.start(store, deletions(), ahead.revision(), until, ended);
    }

    private Watch deletions() {
        return Watch.of(layout.range()).withOnly(Event.Type.DELETE);
    }

    private void admit(long atRevision) {
        heldAt = atRevision;
        acquired = true;
        checked.fire();
        decided.fire();
    }

    private Signal hold() {
        if (!watchDelayed) {
            watchDelayed = true;
            return ended.orAfter(session.scheduler(), WATCH_DELAY_NANOS);
        }
        long since = heldAt;
        heldAt = 0;
        // A key that is written without its lease is no contender any more, and a waiter does not watch for that.
        if (hasWaited() && store.get(key).filter(entry -> entry.leaseId() != 0).isEmpty()) {
            lose();
            return ended;
        }
        Predicate<WatchBatch> untilLost = batch -> {
            if (batch.events().stream().anyMatch(event -> event.entry().leaseId() == 0)) {
                lose();
            }
            return ended.hasFired();
        };
        return DeletionWatch.start(store, Watch.of(KeyRange.of(key)), since, untilLost, ended);
    }

    /** The key of a lost session is left to its lease, which gives the holder time to stop. */
    private void deleteKey() {
        if (revision != 0 && session.isValid()) {
            try {
                store.txn(LockKeys.deletion(key, revision));
            } catch (NightjarException e) {
                LOG.debug("cannot delete \"{}\"; the session tries again", key, e);
                suspectKey();
            }
        }
    }

    private void suspectKey() {
        if (!session.lockKeys().suspect(key)) {
            session.lose("too many writes of its lock keys had an unknown outcome");
        }
    }
}
