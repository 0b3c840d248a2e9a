/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.Compare;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Scan;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.WatchListener;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Assigns the items of a {@link WorkQueue} to workers with free capacity, and takes back those of workers that are gone. One
 * worker's process is elected for this, so workers never compete for an item. Confined to one thread.
 *
 * <p>The state comes from one watch. After each transaction, the dispatcher waits until that watch has shown its effect, or
 * the change that made it fail.
 */
final class Dispatcher {
    private static final Logger LOG = LoggerFactory.getLogger(Dispatcher.class);

    /** Each ticket takes two of the 128 conditions and operations that a transaction may have by default. */
    private static final int MAX_BATCH = 40;

    /** An item with this many losses may be what crashes its workers. */
    private static final int SUSPECT_LOSSES = 2;

    private static final int MAX_PENDING_BATCHES = 16;

    /** How soon a delayed item notices that the wall clock has been set. */
    private static final long MAX_WAIT_MICROS = TimeUnit.SECONDS.toMicros(10);

    private static final Pattern CAPACITY = Pattern.compile("[0-9]{1,9}");

    private final Store store;
    private final WorkLayout layout;
    private final Compare term;
    private final Backlog ready;
    private final Backlog delayed;
    private final Map<String, Worker> workers = new HashMap<>();

    /** The workers with free capacity, the longest unchanged first. */
    private final Set<Worker> available = new LinkedHashSet<>();

    /** The workers that are gone and still have tickets. */
    private final Set<Worker> lost = new LinkedHashSet<>();

    private final BlockingQueue<WatchBatch> pending = new ArrayBlockingQueue<>(MAX_PENDING_BATCHES);
    private volatile @Nullable NightjarException failure;
    private long revision;

    private static final class Worker {
        final String name;
        final Map<Bytes, Ticket> running = new HashMap<>();

        @Nullable
        KeyValue registration;

        int capacity;

        Worker(String name) {
            this.name = name;
        }
    }

    private Dispatcher(Store store, WorkLayout layout, Compare term) {
        this.store = store;
        this.layout = layout;
        this.term = term;
        ready = new Backlog(store, layout.ready());
        delayed = new Backlog(store, layout.delayed());
    }

    /** Returns a candidate that dispatches during its terms. After a temporary error, it loads the state again. */
    static LeaderElection.Listener candidate(Store store, WorkLayout layout) {
        return new LeaderElection.Listener() {
            @Override
            public void onElected(Leadership leadership) throws InterruptedException {
                while (leadership.isHeld()) {
                    try {
                        new Dispatcher(store, layout, leadership.guard()).run();
                    } catch (UnavailableException | CompactedException e) {
                        LOG.debug("reloading the queue \"{}\"", layout.prefix(), e);
                        leadership.contender.ended().await(SystemScheduler.INSTANCE, Session.RETRY_NANOS);
                    }
                }
            }

            @Override
            public void onRevoked() {}
        };
    }

    /** Ends only with an exception. */
    private void run() throws InterruptedException {
        Scan scan = store.scan(new KeyRange(
                Bytes.of(layout.running()), KeyRange.prefix(layout.workers()).end()));
        scan.forEach(entry -> apply(new Event(Event.Type.PUT, entry, Optional.empty())));
        Watch changes = Watch.prefix(layout.state()).withStartRevision(scan.revision() + 1);
        WatchListener.Registration watch = store.watch(changes, new Listener());
        try (watch) {
            while (true) {
                dispatch();
            }
        } finally {
            pending.clear(); // releases the listener
        }
    }

    private void dispatch() throws InterruptedException {
        long now = SystemScheduler.INSTANCE.epochMicros();
        List<Op.Txn> moves = lost.isEmpty() ? assignments(now) : recoveries();
        if (moves.isEmpty()) {
            awaitEvents(delayed.first(available.isEmpty() ? 0 : MAX_BATCH).stream()
                    .filter(item -> item.micros() > now) // one that is due waits for a worker
                    .findFirst()
                    .map(item -> Math.min(item.micros() - now, MAX_WAIT_MICROS))
                    .orElse(Long.MAX_VALUE));
            return;
        }
        Result.Txn result = store.txn(new Op.Txn(
                Stream.concat(Stream.of(term), moves.stream().flatMap(move -> move.conditions().stream()))
                        .distinct()
                        .toList(),
                moves.stream().flatMap(move -> move.success().stream()).toList(),
                List.of()));
        do {
            awaitEvents(Long.MAX_VALUE);
        } while (result.succeeded() && revision < result.revision());
    }

    /**
     * Deals the oldest items to the available workers in turn. A worker gets one suspect item at a time, so that the next
     * crash does not count against the others.
     */
    private List<Op.Txn> assignments(long now) {
        List<Worker> candidates = available.stream().limit(MAX_BATCH).toList();
        List<Worker> slots = IntStream.range(0, MAX_BATCH)
                .boxed()
                .flatMap(round -> candidates.stream().filter(worker -> worker.running.size() + round < worker.capacity))
                .limit(MAX_BATCH)
                .collect(Collectors.toCollection(ArrayList::new));
        int count = slots.isEmpty() ? 0 : slots.size() + MAX_BATCH; // the others can pass suspects that have to wait
        List<Ticket> tickets = Stream.concat(
                        ready.first(count).stream(),
                        delayed.first(count).stream().filter(item -> item.micros() <= now))
                .sorted(Comparator.comparingLong(Backlog.Waiting::micros))
                .map(Backlog.Waiting::ticket)
                .toList();
        Set<Worker> gotSuspect = new HashSet<>();
        List<Op.Txn> moves = new ArrayList<>();
        for (Ticket ticket : tickets) {
            Worker worker = slots.stream()
                    .filter(slot -> !isSuspect(ticket)
                            || (!gotSuspect.contains(slot)
                                    && slot.running.values().stream().noneMatch(Dispatcher::isSuspect)))
                    .findFirst()
                    .orElse(null);
            if (worker == null) {
                continue;
            }
            slots.remove(worker);
            if (isSuspect(ticket)) {
                gotSuspect.add(worker);
            }
            Compare registered = Compare.unchanged(Objects.requireNonNull(worker.registration));
            moves.add(new Op.Txn(
                    List.of(ticket.guard(), registered),
                    ticket.moveTo(layout.inbox(worker.name) + ticket.id()).success(),
                    List.of()));
        }
        return moves;
    }

    private static boolean isSuspect(Ticket ticket) {
        return ticket.losses() >= SUSPECT_LOSSES;
    }

    private List<Op.Txn> recoveries() {
        return lost.iterator().next().running.values().stream()
                .limit(MAX_BATCH)
                .map(Ticket::afterLoss)
                .map(this::recovery)
                .toList();
    }

    private Op.Txn recovery(Ticket ticket) {
        if (ticket.losses() < WorkQueue.MAX_LOSSES) {
            return ticket.moveTo(layout.ready() + ticket.id());
        }
        String reason = "its worker was lost " + ticket.losses() + " times";
        LOG.error("the item {} of \"{}\" is a dead letter: {}", ticket.id(), layout.prefix(), reason);
        return ticket.withReason(reason).moveTo(layout.dead() + ticket.id());
    }

    /** Waits for events, and applies all that have arrived. */
    private void awaitEvents(long timeoutMicros) throws InterruptedException {
        for (WatchBatch batch = pending.poll(timeoutMicros, TimeUnit.MICROSECONDS);
                batch != null;
                batch = pending.poll()) {
            batch.events().forEach(this::apply);
            revision = batch.revision();
        }
        NightjarException error = failure;
        if (error != null) {
            throw error;
        }
    }

    private void apply(Event event) {
        String key = event.key().toString();
        if (key.startsWith(layout.ready())) {
            ready.apply(event);
        } else if (key.startsWith(layout.delayed())) {
            delayed.apply(event);
        } else if (key.startsWith(layout.workers())) {
            String capacity = event.value().toString();
            boolean alive =
                    event.entry().leaseId() != 0 && CAPACITY.matcher(capacity).matches();
            update(key.substring(layout.workers().length()), worker -> {
                worker.registration = alive ? event.entry() : null;
                worker.capacity = alive ? Integer.parseInt(capacity) : 0;
            });
        } else if (key.startsWith(layout.running())) {
            update(key.substring(layout.running().length()).split("/", 2)[0], worker -> {
                worker.running.remove(event.key());
                Ticket.parse(event.entry()).ifPresent(ticket -> worker.running.put(event.key(), ticket));
            });
        }
    }

    private void update(String name, Consumer<Worker> change) {
        Worker worker = workers.computeIfAbsent(name, Worker::new);
        change.accept(worker);
        available.remove(worker);
        lost.remove(worker);
        if (worker.running.size() < worker.capacity) {
            available.add(worker);
        } else if (worker.registration == null && worker.running.isEmpty()) {
            workers.remove(name);
        } else if (worker.registration == null) {
            lost.add(worker);
        }
    }

    /** Blocks while the dispatcher is behind, so that the watch applies backpressure. */
    private final class Listener implements WatchListener {
        @Override
        public void onEvents(WatchBatch batch) {
            try {
                pending.put(batch);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                onError(new UnavailableException("the store is closing", e));
            }
        }

        @Override
        public void onError(NightjarException error) {
            failure = error;
            boolean unused = pending.offer(new WatchBatch(0, List.of())); // if it is full, the dispatcher is awake
        }
    }
}
