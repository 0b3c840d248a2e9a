/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Compare;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A worker of a {@link WorkQueue} during one session. It watches only the tickets that are assigned to it. */
final class QueueWorker<V> {
    private static final Logger LOG = LoggerFactory.getLogger(QueueWorker.class);
    private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final int MAX_REASON_LENGTH = 500;

    /** What stays the same from one session to the next. */
    record Settings<V>(
            WorkLayout layout, Codec<V> codec, int threads, RetryPolicy retries, WorkQueue.Handler<V> handler) {}

    private final Settings<V> settings;
    private final WorkLayout layout;
    private final Session session;
    private final Store store;
    private final String name;
    private final ExecutorService pool;

    private final Signal closing;

    /** No further handler is started. */
    private final Signal stopping;

    /** The handlers have been interrupted, so their outcome means nothing. */
    private final Signal aborted = new Signal();

    /** The tickets that a thread is working on. Guarded by this. */
    private final Set<Ticket> active = new HashSet<>();

    QueueWorker(Settings<V> settings, Session session, SessionLoop loop) {
        this.settings = settings;
        this.session = session;
        layout = settings.layout();
        store = session.store();
        name = WorkLayout.hex(session.leaseId());
        pool = Executors.newFixedThreadPool(settings.threads(), loop::newThread);
        closing = loop.stopSignal();
        stopping = Signal.any(session.ended(), closing);
    }

    /** Returns when the worker has to stop, and its handlers have returned or are given up. */
    void run() throws InterruptedException {
        session.ended().onFire(this::abort);
        Op.Put registration = registration(settings.threads());
        long revision = store.put(registration).revision();
        Watch inbox = Watch.prefix(layout.inbox(name)).withOnly(Event.Type.PUT).withStartRevision(revision + 1);
        WatchListener.Registration assignments = store.watch(inbox, new Inbox());
        try (assignments) {
            DeletionWatch.start(store, List.of(registration.key()), revision, stopping)
                    .await();
        } finally {
            stopping.fire();
            drain();
        }
    }

    private Op.Put registration(int capacity) {
        return Op.put(layout.workers() + name, Integer.toString(capacity)).withLease(session.leaseId());
    }

    private synchronized void abort() {
        aborted.fire();
        pool.shutdownNow();
        notifyAll();
    }

    /** Gives the handlers some time, and returns each item that none of them has any more, without counting a loss. */
    private void drain() throws InterruptedException {
        pool.shutdown();
        long deadline = session.scheduler().nanoTime() + DRAIN_NANOS;
        Op.Txn ifRegistered = Op.when(Compare.exists(layout.workers() + name));
        attempt(view -> {
            if (!view.txn(ifRegistered.then(registration(0))).succeeded()) {
                abort(); // the dispatcher takes the worker for lost
            }
        });
        while (true) {
            Set<Ticket> busy = activeTickets();
            attempt(view -> view.scan(KeyRange.prefix(layout.inbox(name))).stream()
                    .flatMap(stored -> Ticket.parse(stored).stream())
                    .filter(ticket -> !busy.contains(ticket))
                    .forEach(ticket -> view.txn(ifRegistered.then(ticket.moveTo(layout.ready() + ticket.id())))));
            if (busy.isEmpty() || !awaitHandler(busy, deadline)) {
                return;
            }
        }
    }

    private synchronized Set<Ticket> activeTickets() {
        return Set.copyOf(active);
    }

    /**
     * Waits until one of some tickets is no longer active, and interrupts the handlers at the deadline. Returns false if
     * waiting is pointless: the session has ended, or a handler that ignores the interrupt keeps the worker from restarting.
     */
    private synchronized boolean awaitHandler(Set<Ticket> busy, long deadlineNanos) throws InterruptedException {
        while (active.containsAll(busy)) {
            long left = deadlineNanos - session.scheduler().nanoTime();
            if (session.ended().hasFired() || (left <= -DRAIN_NANOS && !closing.hasFired())) {
                return false;
            }
            if (left <= 0 && !aborted.hasFired()) {
                abort();
            }
            TimeUnit.NANOSECONDS.timedWait(this, left > 0 ? left : DRAIN_NANOS);
        }
        return true;
    }

    private synchronized void setActive(Ticket ticket, boolean isActive) {
        if (isActive) {
            active.add(ticket);
        } else {
            active.remove(ticket);
            notifyAll();
        }
    }

    /** If these requests fail, the dispatcher returns the items at the end of the session. */
    private void attempt(Consumer<Store> requests) {
        try {
            if (session.isValid()) {
                requests.accept(store.withTimeout(Duration.ofNanos(Session.GRACE_NANOS)));
            }
        } catch (NightjarException e) {
            LOG.debug("a worker of \"{}\" cannot hand back its items", layout.prefix(), e);
        }
    }

    private void process(Ticket ticket) {
        try {
            setActive(ticket, true); // first, so that a ticket is either seen as active or not started
            if (!stopping.hasFired()) {
                Result.Txn read = request(Op.when(ticket.guard()).then(Op.get(layout.item(ticket.id()))));
                if (read.succeeded()) {
                    handle(ticket, ((Result.Range) read.results().get(0)).entries());
                }
            }
        } catch (InterruptedException e) {
            stopping.fire();
        } catch (RuntimeException | Error e) {
            stopping.fire(); // the item returns with the end of the session
            throw e;
        } finally {
            setActive(ticket, false);
        }
    }

    private void handle(Ticket ticket, List<KeyValue> item) throws InterruptedException {
        Op.Txn completion = ticket.deletion().then(Op.delete(layout.item(ticket.id())));
        Job<V> job = null;
        Throwable failure = null;
        try {
            for (KeyValue stored : item) { // none if it was deleted by hand
                V value = Values.decode(settings.codec(), stored.key(), stored.value());
                job = new Job<>(store, ticket, value, completion, this::isActive);
                settings.handler().handle(job);
            }
        } catch (Throwable e) { // an item that overflows the stack should not come back for ever
            failure = e;
        }
        boolean completed = job != null && job.isCompleted();
        if (!completed && !isActive()) {
            LOG.info(
                    "the item {} of \"{}\" returns to the queue, because its worker has stopped or lost its session",
                    ticket.id(),
                    layout.prefix());
            return;
        }
        boolean unused = Thread.interrupted(); // the handler's own interrupt would fail each request
        if (!completed) {
            request(failure == null ? completion : retry(ticket.afterFailure(), failure));
        } else if (failure != null) {
            LOG.warn("the item {} of \"{}\" failed after it was completed", ticket.id(), layout.prefix(), failure);
        }
    }

    private boolean isActive() {
        return !aborted.hasFired() && session.isValid();
    }

    private Op.Txn retry(Ticket ticket, Throwable failure) {
        if (ticket.failures() < settings.retries().maxAttempts()) {
            Duration delay = settings.retries().delayAfter(ticket.failures());
            LOG.warn(
                    "the item {} of \"{}\" failed, and is retried after {} ms",
                    ticket.id(),
                    layout.prefix(),
                    delay.toMillis(),
                    failure);
            return ticket.moveTo(layout.delayed(ticket.id(), delay));
        }
        LOG.error("the item {} of \"{}\" failed, and is a dead letter", ticket.id(), layout.prefix(), failure);
        String reason = failure.toString();
        return ticket.withReason(reason.substring(0, Math.min(reason.length(), MAX_REASON_LENGTH)))
                .moveTo(layout.dead() + ticket.id());
    }

    /** Repeats a transaction until there is a response. Its guard makes that safe. */
    private Result.Txn request(Op.Txn guarded) throws InterruptedException {
        boolean reported = false;
        while (true) {
            try {
                return store.txn(guarded);
            } catch (UnavailableException e) {
                LOG.debug("a worker of \"{}\" repeats a request", layout.prefix(), e);
            } catch (NightjarException e) {
                if (!reported) {
                    reported = true;
                    LOG.warn("a worker of \"{}\" repeats a request until it succeeds", layout.prefix(), e);
                }
            }
            if (aborted.await(session.scheduler(), Session.RETRY_NANOS)) {
                throw new InterruptedException();
            }
        }
    }

    private final class Inbox implements WatchListener {
        @Override
        public void onEvents(WatchBatch batch) {
            try {
                batch.events().stream()
                        .flatMap(event -> Ticket.parse(event.entry()).stream())
                        .forEach(ticket -> pool.execute(() -> process(ticket)));
            } catch (RejectedExecutionException e) {
                stopping.fire(); // the pool is shut down, and the items are handed back
            }
        }

        @Override
        public void onError(NightjarException error) {
            stopping.fire();
        }
    }
}
