/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.server.peer.PeerChannel;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/**
 * Drops, duplicates and delays messages between the members of a {@link LocalCluster}. Rules apply to one direction
 * between two members, and by default all messages pass. Client traffic is not affected. Thread-safe.
 *
 * <p>Requests and responses are dropped silently; the sender's call fails after at most one second. Delayed messages
 * keep their order within a channel.
 */
public final class Firewall {
    private final RandomGenerator random;
    private final Map<Direction, Rule> rules = new ConcurrentHashMap<>();
    private final Set<Integer> isolated = ConcurrentHashMap.newKeySet();
    private final Map<MemberId, Integer> numbers = new ConcurrentHashMap<>();
    private final Map<Line, Delayed> lines = new ConcurrentHashMap<>();
    private final ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("nightjar-firewall").factory());

    private record Direction(int from, int to) {}

    private record Line(Direction direction, PeerChannel lane) {}

    /** The faults of one direction. Probabilities range from 0 to 1. */
    private record Rule(double dropped, double doubled, Duration delay) {
        static final Rule NONE = new Rule(0, 0, Duration.ZERO);
    }

    /** The delayed messages of one route, in order of delivery. Guarded by its own monitor. */
    private static final class Delayed {
        final Queue<Runnable> arrivals = new ArrayDeque<>();
        long lastNanos;
    }

    /** @param random must be thread-safe */
    Firewall(RandomGenerator random) {
        this.random = random;
    }

    /** Drops all messages from one member to another. The opposite direction is not affected. */
    public void cut(int from, int to) {
        drop(from, to, 1);
    }

    /** Drops all messages to and from a member. */
    public void isolate(int member) {
        isolated.add(member);
    }

    /** Drops each message with a probability between 0 and 1. */
    public void drop(int from, int to, double share) {
        change(from, to, rule -> new Rule(share, rule.doubled, rule.delay));
    }

    /**
     * Delivers each request twice with a probability between 0 and 1. Forwarded client writes are exempt, because the
     * members rely on their connections to deliver them at most once.
     */
    public void duplicate(int from, int to, double share) {
        change(from, to, rule -> new Rule(rule.dropped, share, rule.delay));
    }

    /** Adds latency to all messages. */
    public void delay(int from, int to, Duration delay) {
        change(from, to, rule -> new Rule(rule.dropped, rule.doubled, delay));
    }

    private void change(int from, int to, UnaryOperator<Rule> change) {
        Rule _ = rules.compute(new Direction(from, to), (_, rule) -> change.apply(rule == null ? Rule.NONE : rule));
    }

    /** Removes all rules. Messages that are already delayed keep their delivery time. */
    public void heal() {
        isolated.clear();
        rules.clear();
    }

    void close() {
        clock.shutdownNow();
        clock.close();
    }

    /** Associates a member ID with its index in the cluster. */
    void register(MemberId member, int number) {
        numbers.put(member, number);
    }

    /** Returns the index of a member, or -1 if it has never been started. */
    int numberOf(MemberId member) {
        return numbers.getOrDefault(member, -1);
    }

    private Rule rule(Direction direction) {
        return rules.getOrDefault(direction, Rule.NONE);
    }

    /** Returns whether at least some messages pass in both directions. */
    public boolean isOpen(int one, int other) {
        return !isolated.contains(one)
                && !isolated.contains(other)
                && rule(new Direction(one, other)).dropped < 1
                && rule(new Direction(other, one)).dropped < 1;
    }

    /** Decides at random whether to duplicate the next request. */
    boolean doubles(int from, int to) {
        double share = rule(new Direction(from, to)).doubled;
        return share > 0 && random.nextDouble() < share;
    }

    /**
     * Applies the rules to a message, and runs its delivery now or after the delay.
     *
     * @return false if the message was dropped
     */
    boolean travel(int from, int to, PeerChannel lane, Runnable arrival) {
        Direction direction = new Direction(from, to);
        Rule rule = rule(direction);
        if (isolated.contains(from)
                || isolated.contains(to)
                || (rule.dropped > 0 && random.nextDouble() < rule.dropped)) {
            return false;
        }
        Delayed delayed = lines.computeIfAbsent(new Line(direction, lane), _ -> new Delayed());
        synchronized (delayed) {
            boolean isBehindOthers = !delayed.arrivals.isEmpty();
            if (isBehindOthers || !rule.delay.isZero()) {
                long now = System.nanoTime();
                long due = now + rule.delay.toNanos();
                delayed.lastNanos = isBehindOthers && delayed.lastNanos - due > 0 ? delayed.lastNanos : due;
                delayed.arrivals.add(arrival);
                later(delayed.lastNanos - now, () -> arrive(delayed));
                return true;
            }
        }
        arrival.run();
        return true;
    }

    /**
     * Delivers the head of the queue, on the scheduler thread. The head is removed only afterwards, so that later
     * messages cannot overtake it.
     */
    private static void arrive(Delayed delayed) {
        Runnable first;
        synchronized (delayed) {
            first = delayed.arrivals.element();
        }
        try {
            first.run();
        } finally {
            synchronized (delayed) {
                delayed.arrivals.remove();
            }
        }
    }

    /** Schedules a short task, unless the firewall is closed. */
    @SuppressWarnings("FutureReturnValueIgnored") // tasks have no result and are never cancelled
    void later(long nanos, Runnable task) {
        if (!clock.isShutdown()) {
            clock.schedule(task, nanos, TimeUnit.NANOSECONDS);
        }
    }
}
