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
 * What stands between the members of a {@link LocalCluster}: it lets all pass until it is told otherwise, for each
 * direction between two members. Clients reach the members past it. Any thread.
 *
 * <p>What it holds back vanishes without a word, requests and answers alike: whoever waits for an answer learns after a
 * second that there will be none. What it delays stays in order.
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

    /** The shares, from 0 to 1, of what is dropped and of what comes twice. */
    private record Rule(double dropped, double doubled, Duration delay) {
        static final Rule NONE = new Rule(0, 0, Duration.ZERO);
    }

    /** What is on its way on a line that is or was slow. Guarded by itself. */
    private static final class Delayed {
        final Queue<Runnable> arrivals = new ArrayDeque<>();
        long lastNanos;
    }

    /** @param random thread safe */
    Firewall(RandomGenerator random) {
        this.random = random;
    }

    /** Lets nothing through from one member to another; the other direction stays as it is. */
    public void cut(int from, int to) {
        drop(from, to, 1);
    }

    /** Cuts a member off from all others, in both directions. */
    public void isolate(int member) {
        isolated.add(member);
    }

    /** Drops a share of all messages, from 0 for none to 1 for all. */
    public void drop(int from, int to, double share) {
        change(from, to, rule -> new Rule(share, rule.doubled, rule.delay));
    }

    /**
     * Lets a share of all requests of the log arrive twice. Not those that hand over clients' writes: they travel on
     * connections that repeat nothing, and the members count on it.
     */
    public void duplicate(int from, int to, double share) {
        change(from, to, rule -> new Rule(rule.dropped, share, rule.delay));
    }

    /** Lets all messages arrive so much later. */
    public void delay(int from, int to, Duration delay) {
        change(from, to, rule -> new Rule(rule.dropped, rule.doubled, delay));
    }

    private void change(int from, int to, UnaryOperator<Rule> change) {
        Rule _ = rules.compute(new Direction(from, to), (_, rule) -> change.apply(rule == null ? Rule.NONE : rule));
    }

    /** Lets all pass again. */
    public void heal() {
        isolated.clear();
        rules.clear();
    }

    void close() {
        clock.shutdownNow();
        clock.close();
    }

    // ---- what the members' plugs ask

    /** Notes which number a member has. */
    void register(MemberId member, int number) {
        numbers.put(member, number);
    }

    /** The number of a member, -1 if it has never been started. */
    int numberOf(MemberId member) {
        return numbers.getOrDefault(member, -1);
    }

    private Rule rule(Direction direction) {
        return rules.getOrDefault(direction, Rule.NONE);
    }

    /** Whether at least something gets through in both directions. */
    public boolean isOpen(int one, int other) {
        return !isolated.contains(one)
                && !isolated.contains(other)
                && rule(new Direction(one, other)).dropped < 1
                && rule(new Direction(other, one)).dropped < 1;
    }

    /** Whether the next request is to arrive twice. */
    boolean doubles(int from, int to) {
        double share = rule(new Direction(from, to)).doubled;
        return share > 0 && random.nextDouble() < share;
    }

    /** Lets a message travel; false if it will never arrive. */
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

    /** Lets the first one arrive, which stands in the way of later ones until it has. Clock thread. */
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

    /** Runs something short after a while, unless the cluster is closed by then. */
    @SuppressWarnings("FutureReturnValueIgnored") // the task is the whole reaction
    void later(long nanos, Runnable task) {
        if (!clock.isShutdown()) {
            clock.schedule(task, nanos, TimeUnit.NANOSECONDS);
        }
    }
}
