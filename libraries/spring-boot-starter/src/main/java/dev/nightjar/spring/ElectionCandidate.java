/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.WatchListener;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import java.lang.management.ManagementFactory;
import java.util.HashSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;

/**
 * Takes part in a {@link LeaderElection} while the application runs, and publishes a {@link LeaderElectedEvent} and a
 * {@link LeaderRevokedEvent} for each term. The starter provides this bean if {@code nightjar.election.name} is set.
 * Thread-safe.
 *
 * <p>At shutdown, a leader ends its term in two steps. When the context stops, it starts no more work and publishes the
 * event. It resigns only after the application's other beans are destroyed, because a scheduler may wait for a job then.
 *
 * <p>This election is independent of the one in which the members choose their Raft leader.
 */
public final class ElectionCandidate implements SmartLifecycle, DisposableBean {
    private static final Logger LOG = LoggerFactory.getLogger(ElectionCandidate.class);
    private static final long STOP_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final LeaderElection election;
    private final ConfigurableApplicationContext context;

    // Guarded by this, which is not held while the application's code runs.
    private final Set<Thread> tasks = new HashSet<>();
    private WatchListener.@Nullable Registration registration;
    private @Nullable Leadership term;
    private boolean running;
    private boolean eligible = true;

    ElectionCandidate(LeaderElection election, ConfigurableApplicationContext context) {
        this.election = election;
        this.context = context;
    }

    /**
     * Returns the current term, with its fencing token, or an empty optional if this instance is not the leader. Sends
     * no request. The process may be paused right afterwards, so protect writes with the term's token or guard.
     */
    public synchronized Optional<Leadership> leadership() {
        return Optional.ofNullable(term).filter(Leadership::isHeld);
    }

    /** Joins the election in the background, with {@code pid@host} as the value. */
    @Override
    public synchronized void start() {
        running = true;
        join();
    }

    /** Ends the term, and leaves the election unless the context is closing. */
    @Override
    public void stop() {
        Leadership current;
        synchronized (this) {
            running = false;
            current = term;
        }
        if (current != null && context.isClosed() && endTerm(current, STOP_TIMEOUT_NANOS)) {
            publishEndWithinTimeout(current);
        } else {
            leave();
        }
    }

    /** A listener that hangs must not keep the context open, and with it the leadership. */
    private void publishEndWithinTimeout(Leadership ended) {
        Thread publisher = new Thread(() -> publishEnd(ended), "nightjar-leader-revoked");
        publisher.setDaemon(true);
        publisher.setUncaughtExceptionHandler((thread, e) -> LOG.error("a listener of LeaderRevokedEvent failed", e));
        publisher.start();
        try {
            TimeUnit.NANOSECONDS.timedJoin(publisher, STOP_TIMEOUT_NANOS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (publisher.isAlive()) {
            LOG.warn("the shutdown continues although a listener of LeaderRevokedEvent has not returned");
        }
    }

    /** Leaves the election, so that the next candidate leads at once. */
    @Override
    public void destroy() {
        leave();
    }

    @Override
    public synchronized boolean isRunning() {
        return running;
    }

    /** Stops after the web server and the task schedulers, whose running work may rely on the leadership. */
    @Override
    public int getPhase() {
        return 0;
    }

    /** Sets whether a running instance takes part. Calls must not overlap. */
    void setEligible(boolean value) {
        synchronized (this) {
            eligible = value;
            join();
        }
        if (!value) {
            leave();
        }
    }

    /**
     * Runs a task on this thread if a term is current. The end of the term interrupts the task, and waits for it.
     */
    void runDuring(Leadership expected, Runnable task) {
        synchronized (this) {
            if (!expected.equals(term) || !expected.isHeld()) {
                return;
            }
            tasks.add(Thread.currentThread());
        }
        runRegistered(task);
    }

    private void runRegistered(Runnable task) {
        try {
            task.run();
        } finally {
            synchronized (this) {
                tasks.remove(Thread.currentThread());
                notifyAll();
            }
        }
    }

    private void join() {
        if (running && eligible && registration == null) {
            registration = election.join(ManagementFactory.getRuntimeMXBean().getName(), new Listener());
        }
    }

    private void leave() {
        WatchListener.Registration joined;
        synchronized (this) {
            joined = registration;
            registration = null;
            interruptTasks(term);
        }
        if (joined != null) {
            joined.close();
        }
    }

    private synchronized void interruptTasks(@Nullable Leadership of) {
        if (Objects.equals(of, term)) {
            tasks.stream().filter(task -> !task.equals(Thread.currentThread())).forEach(Thread::interrupt);
        }
    }

    /** Interrupts the tasks of a term, and waits for them for some time. Returns false if the term is not current. */
    private synchronized boolean endTerm(Leadership ended, long timeoutNanos) {
        if (!ended.equals(term)) {
            return false;
        }
        interruptTasks(ended);
        term = null;
        awaitTasks(timeoutNanos);
        return true;
    }

    private void publishEnd(Leadership ended) {
        LOG.info("this instance is no longer the leader");
        context.publishEvent(new LeaderRevokedEvent(ended.token()));
    }

    private synchronized void awaitTasks(long timeoutNanos) {
        long start = System.nanoTime();
        try {
            while (!Set.of(Thread.currentThread()).containsAll(tasks) && System.nanoTime() - start < timeoutNanos) {
                TimeUnit.NANOSECONDS.timedWait(this, timeoutNanos - (System.nanoTime() - start));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private final class Listener implements LeaderElection.Listener {
        private volatile @Nullable Leadership own;

        @Override
        public void onElected(Leadership leadership) {
            own = leadership;
            synchronized (ElectionCandidate.this) {
                if (!running) {
                    leadership.resign();
                    return;
                }
                term = leadership;
                tasks.add(Thread.currentThread());
            }
            try {
                runRegistered(() -> {
                    leadership.onLost(() -> interruptTasks(leadership)); // even if a listener below never returns
                    LOG.info("this instance is the leader, with the fencing token {}", leadership.token());
                    context.publishEvent(new LeaderElectedEvent(leadership));
                });
            } catch (RuntimeException e) {
                if (isRunning()) {
                    throw e;
                }
                LOG.info("a listener has ended with an exception at shutdown: {}", e.toString());
            }
        }

        @Override
        public void onRevoked() {
            try {
                Leadership ended = Objects.requireNonNull(own);
                if (endTerm(ended, 0)) { // after a loss, the listeners cannot wait for a slow job
                    publishEnd(ended);
                }
            } finally {
                awaitTasks(Long.MAX_VALUE);
            }
        }
    }
}
