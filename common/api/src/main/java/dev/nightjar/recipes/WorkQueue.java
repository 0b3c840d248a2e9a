/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/**
 * A durable queue whose items are each handled at least once, by one worker at a time. Thread-safe.
 *
 * <pre>{@code
 * WorkQueue<String> mails = new WorkQueue<>(store, "queues/mails", Codec.STRING);
 * var worker = mails.work(4, job -> send(job.value()));
 * mails.add("welcome");
 * }</pre>
 *
 * <p>Items start in the order in which they were added or became due, as far as the clocks of the processes agree. Only a
 * delay depends on those clocks for more than the order. The requests and events for an item do not grow with the backlog or
 * the number of workers, because one of the workers' processes is elected to assign the items.
 *
 * <p><b>Suspended connection.</b> Handlers continue, and their results are recorded afterwards.
 *
 * <p><b>Lost session.</b> The worker's handlers are interrupted, and its items return to the queue when its lease ends. The
 * worker continues with a new session, even if a handler ignores the interrupt. If the elected process crashes, no items are assigned until
 * its session has expired.
 *
 * @param <V> the type of the items
 */
public final class WorkQueue<V> {
    /** The longest delay: ten years. */
    public static final Duration MAX_DELAY = Duration.ofDays(3653);

    /** An item becomes a dead letter when this many workers were lost with it, because it may be what crashes them. From its second loss on, it shares no worker with another such item. */
    public static final int MAX_LOSSES = 5;

    /** The largest number of threads of one worker. */
    public static final int MAX_THREADS = 1000;

    private final Store store;
    private final WorkLayout layout;
    private final Codec<V> codec;
    private final Duration ttl;
    private final AtomicLong lastMicros = new AtomicLong();

    /**
     * Handles the items of a worker, on several threads at once.
     *
     * @param <V> the type of the items
     */
    @FunctionalInterface
    public interface Handler<V> {
        /**
         * Does the work. Returning completes the item, unless the worker has interrupted the thread. There is no time limit.
         *
         * @throws Exception to have the item retried, according to the worker's {@link RetryPolicy}
         */
        void handle(Job<V> job) throws Exception;
    }

    /**
     * An item that is no longer delivered.
     *
     * @param id the item's ID
     * @param attempts how many deliveries have failed or lost their worker
     * @param reason the last exception, or that the workers were lost
     */
    public record DeadLetter(String id, int attempts, String reason) {}

    /**
     * The numbers of items at one revision.
     *
     * @param ready waiting for a worker
     * @param delayed added with a delay or waiting for a retry, and not yet assigned
     * @param running assigned to a worker
     * @param dead dead letters
     */
    public record Stats(long ready, long delayed, long running, long dead) {}

    /** Like {@link #WorkQueue(Store, String, Codec, Duration)}, with {@link Session#DEFAULT_TTL}. */
    public WorkQueue(Store store, String name, Codec<V> codec) {
        this(store, name, codec, Session.DEFAULT_TTL);
    }

    /**
     * Creates the queue object. Sends no request.
     *
     * @param name the queue's keys are under {@code name/}
     * @param ttl how long a crashed worker keeps its items
     * @throws IllegalArgumentException if the name is empty or {@code ttl} is not positive
     */
    public WorkQueue(Store store, String name, Codec<V> codec, Duration ttl) {
        this.store = Objects.requireNonNull(store, "store");
        this.codec = Objects.requireNonNull(codec, "codec");
        this.ttl = SessionLoop.checkTtl(ttl);
        layout = new WorkLayout(Values.prefix(name));
    }

    /** Adds an item without a delay; see {@link #add(Object, Duration, Compare...)}. */
    public String add(V value, Compare... guards) {
        return add(value, Duration.ZERO, guards);
    }

    /**
     * Adds an item, which has to fit into one request, and returns its ID.
     *
     * @param delay how long the item is held back; none if it is zero or negative
     * @param guards conditions for the write, such as {@link Ownership#guard}
     * @throws IllegalArgumentException if the delay exceeds {@link #MAX_DELAY}
     * @throws FencedException if a guard does not hold
     * @throws OutcomeUnknownException if the item may have been added; adding it again may duplicate it
     */
    public String add(V value, Duration delay, Compare... guards) {
        if (delay.compareTo(MAX_DELAY) > 0) {
            throw new IllegalArgumentException("the delay exceeds ten years: " + delay);
        }
        Bytes item = codec.encode(Objects.requireNonNull(value, "value"));
        long micros = lastMicros.updateAndGet(last -> Math.max(last + 1, SystemScheduler.INSTANCE.epochMicros()));
        String id = WorkLayout.hex(micros) + WorkLayout.hex(UUID.randomUUID().getLeastSignificantBits());
        String ticket = delay.compareTo(Duration.ZERO) > 0 ? layout.delayed(id, delay) : layout.ready() + id;
        Guards.txn(store, Op.when().then(Op.put(Bytes.of(layout.item(id)), item), Ticket.create(ticket)), guards);
        return id;
    }

    /** Like {@link #work(int, RetryPolicy, Handler)}, with {@link RetryPolicy#DEFAULT}. */
    public WatchListener.Registration work(int threads, Handler<V> handler) {
        return work(threads, RetryPolicy.DEFAULT, handler);
    }

    /**
     * Handles items in the background, until the handle or the store is closed. Does not wait for the store; failures are
     * logged. An item that cannot be decoded counts as a failure of the handler.
     *
     * @param threads how many items this worker has at a time, from 1 to {@link #MAX_THREADS}
     * @return a handle that stops the worker. Running handlers are interrupted after five seconds, and their items return to
     *     the queue without using up an attempt. Closing waits about ten seconds for them at most, unless a handler closes the handle
     * @throws IllegalArgumentException if {@code threads} is outside its limits
     */
    public WatchListener.Registration work(int threads, RetryPolicy retries, Handler<V> handler) {
        if (threads < 1 || threads > MAX_THREADS) {
            throw new IllegalArgumentException("expected from 1 to " + MAX_THREADS + " threads, got " + threads);
        }
        var settings = new QueueWorker.Settings<>(
                layout,
                codec,
                threads,
                Objects.requireNonNull(retries, "retries"),
                Objects.requireNonNull(handler, "handler"));
        var candidacy = new LeaderElection(store, layout.election(), ttl).join("", Dispatcher.candidate(store, layout));
        SessionLoop loop = new SessionLoop("worker", store, ttl);
        loop.startBlocking(session -> new QueueWorker<>(settings, session, loop).run());
        return () -> {
            loop.stopSignal().fire();
            candidacy.close();
            loop.close();
        };
    }

    /** Counts the items. On etcd, this takes time in proportion to their number. */
    public Stats stats() {
        Op[] reads = Stream.of(layout.ready(), layout.delayed(), layout.running(), layout.dead())
                .map(prefix -> Op.range(KeyRange.prefix(prefix)).withCountOnly())
                .toArray(Op[]::new);
        long[] counts = store.txn(Op.when().then(reads)).results().stream()
                .mapToLong(result -> ((Result.Range) result).count())
                .toArray();
        return new Stats(counts[0], counts[1], counts[2], counts[3]);
    }

    /** Reads the dead letters page by page, the oldest item first. They stay until they are retried or discarded. */
    public Stream<DeadLetter> deadLetters() {
        return store.scan(KeyRange.prefix(layout.dead())).stream()
                .flatMap(stored -> Ticket.parse(stored).stream())
                .map(ticket -> new DeadLetter(ticket.id(), ticket.failures() + ticket.losses(), ticket.reason()));
    }

    /**
     * Reads an item, which may be a dead letter. Empty once it has been completed or discarded.
     *
     * @throws NightjarException if it cannot be decoded
     */
    public Optional<V> item(String id) {
        return store.get(layout.item(id)).map(stored -> Values.decode(codec, stored.key(), stored.value()));
    }

    /** Returns a dead letter to the queue with all its attempts. Returns false if there is no such dead letter. */
    public boolean retry(String id) {
        return removeDeadLetter(id, Ticket.create(layout.ready() + id));
    }

    /** Deletes a dead letter. Returns false if there is no such dead letter. */
    public boolean discard(String id) {
        return removeDeadLetter(id, Op.delete(layout.item(id)));
    }

    private boolean removeDeadLetter(String id, Op write) {
        String key = layout.dead() + id;
        return store.txn(Op.when(Compare.exists(key)).then(Op.delete(key), write))
                .succeeded();
    }
}
