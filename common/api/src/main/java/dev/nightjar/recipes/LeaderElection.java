/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/**
 * Elects the candidate that has waited longest. Compatible with {@code etcdctl elect} and etcd's Election service. A
 * service normally {@linkplain #join joins} once. Each campaign has a {@link Session} of its own. Thread-safe.
 *
 * <p><b>Suspended connection.</b> The leader remains the leader, and candidates keep their positions in the queue.
 *
 * <p><b>Lost session.</b> The leader is {@linkplain Ownership#onLost notified}, and {@link #campaign} throws. A
 * candidate that has joined queues again with a new session.
 *
 * <p><b>Lost access.</b> A leader that may no longer read its key loses its term, as with a {@link Lock}.
 */
public final class LeaderElection {
    private final Store store;
    private final QueueLayout layout;
    private final Duration ttl;

    /**
     * A leader as others see it.
     *
     * @param key its {@linkplain Ownership#key key}
     * @param value what it campaigned with or last proclaimed, such as its address
     * @param token its {@linkplain Ownership#token fencing token}
     */
    public record Leader(Bytes key, String value, long token) {}

    /** The callbacks of a candidate. They alternate, do not overlap, and may use the store. */
    public interface Listener {
        /**
         * Called when this candidate becomes the leader. The method may return at once, and the term continues. It may
         * also do the leader's work until its thread is interrupted, which happens at the end of the term. If it
         * throws, the term ends.
         *
         * @throws InterruptedException if it was interrupted
         */
        void onElected(Leadership leadership) throws InterruptedException;

        /**
         * Called when a term has ended for any reason, after {@link #onElected} has returned. Stop the leader's work
         * here.
         */
        void onRevoked();
    }

    /** Like {@link #LeaderElection(Store, String, Duration)}, with {@link Session#DEFAULT_TTL}. */
    public LeaderElection(Store store, String name) {
        this(store, name, Session.DEFAULT_TTL);
    }

    /**
     * Creates the election object. Sends no request.
     *
     * @param name the election's keys are under {@code name/}. Other keys there do not affect it, but are read with them
     * @param ttl the time to live of a candidate's session
     * @throws IllegalArgumentException if the name is empty or {@code ttl} is not positive
     */
    public LeaderElection(Store store, String name, Duration ttl) {
        this(store, Bytes.of(name), ttl);
    }

    /** Like {@link #LeaderElection(Store, String, Duration)}, with a name that need not be text. */
    public LeaderElection(Store store, Bytes name, Duration ttl) {
        this.store = Objects.requireNonNull(store, "store");
        this.ttl = SessionLoop.checkTtl(ttl);
        layout = new QueueLayout(name);
    }

    /**
     * Waits to be elected for one term.
     *
     * @throws InterruptedException if the thread is interrupted; the candidate is withdrawn
     * @throws UnavailableException if no session can be opened
     * @throws SessionLostException if the session is lost first
     */
    public Leadership campaign(String value) throws InterruptedException {
        return campaign(Bytes.of(value));
    }

    /** Like {@link #campaign(String)}, with a value that need not be text. */
    public Leadership campaign(Bytes value) throws InterruptedException {
        Session session = openSession();
        boolean elected = false;
        try {
            Contender contender = Contender.forElection(session, layout, value);
            elected = contender.acquire();
            if (!elected) {
                throw session.lostException();
            }
            return new Leadership(contender, () -> {
                contender.cancel();
                session.close();
            });
        } finally {
            if (!elected) {
                session.close();
            }
        }
    }

    private Session openSession() throws InterruptedException {
        try {
            return Session.open(store, ttl);
        } catch (UnavailableException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException("interrupted while opening a session");
            }
            throw e;
        }
    }

    /**
     * Campaigns in the background, and campaigns again one second after each term or failure, until the handle or the
     * store is closed. Does not wait for the store; failures are logged.
     *
     * @return a handle that withdraws the candidate. A leader resigns after {@link Listener#onRevoked} has returned;
     *     closing waits up to ten seconds for that, unless the handle is closed from a callback
     */
    public WatchListener.Registration join(String value, Listener listener) {
        Objects.requireNonNull(listener, "listener");
        Bytes bytes = Bytes.of(value);
        SessionLoop loop = new SessionLoop("candidate", store, ttl);
        loop.start(null, session -> {
            Contender contender = Contender.forElection(session, layout, bytes);
            return new Step(
                    Signal.any(contender.decided(), loop.stopSignal()),
                    () -> !loop.stopSignal().hasFired() && contender.acquire()
                            ? lead(contender, listener, loop)
                            : null);
        });
        return loop;
    }

    private static Step lead(Contender contender, Listener listener, SessionLoop loop) {
        Signal resigned = new Signal();
        Signal returned = new Signal();
        Thread leader = loop.fork(() -> {
            boolean succeeded = false;
            try {
                listener.onElected(new Leadership(contender, resigned::fire));
                succeeded = true;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                if (!succeeded) {
                    resigned.fire();
                }
                returned.fire();
            }
        });
        return new Step(Signal.any(contender.ended(), resigned, loop.stopSignal()), () -> {
            leader.interrupt();
            return new Step(returned, () -> {
                listener.onRevoked();
                return null;
            });
        });
    }

    /**
     * Reads the current leader, or an empty optional if there is no candidate.
     *
     * @throws UnavailableException if the connection is suspended for the request timeout
     */
    public Optional<Leader> leader() {
        return leaderOf(layout.read(store));
    }

    /**
     * Follows the leader and its value. An observer may lag behind, so act as the leader only while you hold a
     * {@link Leadership}.
     *
     * @return a handle that stops observing
     * @throws UnavailableException if the first read times out
     */
    public WatchListener.Registration observe(Observer<Optional<Leader>> observer) {
        return RangeView.observe(
                store, layout.range(), keys -> leaderOf(layout.queue(0, keys.stream(), Bytes.EMPTY)), observer);
    }

    private static Optional<Leader> leaderOf(LockQueue queue) {
        return queue.entries().stream()
                .map(LockQueue.Entry::stored)
                .findFirst()
                .map(entry -> new Leader(entry.key(), entry.value().toString(), entry.createRevision()));
    }
}
