/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerChannel;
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
    private final Map<MemberId, Integer> indexes = new ConcurrentHashMap<>();
    private final Map<Route, DeliveryQueue> queues = new ConcurrentHashMap<>();
    private final ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("nightjar-firewall").factory());

    private record Direction(int from, int to) {}

    private record Route(Direction direction, PeerChannel channel) {}

    /** The faults of one direction. Probabilities range from 0 to 1. */
    private record Rule(double dropProbability, double duplicateProbability, Duration delay) {
        static final Rule NONE = new Rule(0, 0, Duration.ZERO);
    }

    /** The delayed messages of one route, in order of delivery. Guarded by its own monitor. */
    private static final class DeliveryQueue {
        final Queue<Runnable> deliveries = new ArrayDeque<>();
        long lastDueNanos;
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
    public void drop(int from, int to, double probability) {
        update(from, to, rule -> new Rule(probability, rule.duplicateProbability, rule.delay));
    }

    /**
     * Delivers each request twice with a probability between 0 and 1. Forwarded client writes are exempt, because the
     * members rely on their connections to deliver them at most once.
     */
    public void duplicate(int from, int to, double probability) {
        update(from, to, rule -> new Rule(rule.dropProbability, probability, rule.delay));
    }

    /** Adds latency to all messages. */
    public void delay(int from, int to, Duration delay) {
        update(from, to, rule -> new Rule(rule.dropProbability, rule.duplicateProbability, delay));
    }

    private void update(int from, int to, UnaryOperator<Rule> update) {
        Rule _ = rules.compute(new Direction(from, to), (_, rule) -> update.apply(rule == null ? Rule.NONE : rule));
    }

    /** Removes all rules. Messages that are already delayed keep their delivery time. */
    public void heal() {
        isolated.clear();
        rules.clear();
    }

    void close() {
        scheduler.shutdownNow();
        scheduler.close();
    }

    /** Associates a member ID with its index in the cluster. */
    void register(MemberId member, int index) {
        indexes.put(member, index);
    }

    /** Returns the index of a member, or -1 if it has never been started. */
    int indexOf(MemberId member) {
        return indexes.getOrDefault(member, -1);
    }

    private Rule rule(Direction direction) {
        return rules.getOrDefault(direction, Rule.NONE);
    }

    /** Returns whether at least some messages pass in both directions. */
    public boolean isOpen(int one, int other) {
        return !isolated.contains(one)
                && !isolated.contains(other)
                && rule(new Direction(one, other)).dropProbability < 1
                && rule(new Direction(other, one)).dropProbability < 1;
    }

    /** Decides at random whether to duplicate the next request. */
    boolean shouldDuplicate(int from, int to) {
        double probability = rule(new Direction(from, to)).duplicateProbability;
        return probability > 0 && random.nextDouble() < probability;
    }

    /**
     * Applies the rules to a message, and runs its delivery now or after the delay.
     *
     * @return false if the message was dropped
     */
    boolean transmit(int from, int to, PeerChannel channel, Runnable delivery) {
        Direction direction = new Direction(from, to);
        Rule rule = rule(direction);
        if (isolated.contains(from)
                || isolated.contains(to)
                || (rule.dropProbability > 0 && random.nextDouble() < rule.dropProbability)) {
            return false;
        }
        DeliveryQueue queue = queues.computeIfAbsent(new Route(direction, channel), _ -> new DeliveryQueue());
        synchronized (queue) {
            boolean hasBacklog = !queue.deliveries.isEmpty();
            if (hasBacklog || !rule.delay.isZero()) {
                long now = System.nanoTime();
                long due = now + rule.delay.toNanos();
                queue.lastDueNanos = hasBacklog && queue.lastDueNanos - due > 0 ? queue.lastDueNanos : due;
                queue.deliveries.add(delivery);
                schedule(queue.lastDueNanos - now, () -> deliverHead(queue));
                return true;
            }
        }
        delivery.run();
        return true;
    }

    /**
     * Delivers the head of the queue, on the scheduler thread. The head is removed only afterwards, so that later
     * messages cannot overtake it.
     */
    private static void deliverHead(DeliveryQueue queue) {
        Runnable head;
        synchronized (queue) {
            head = queue.deliveries.element();
        }
        try {
            head.run();
        } finally {
            synchronized (queue) {
                queue.deliveries.remove();
            }
        }
    }

    /** Schedules a short task, unless the firewall is closed. */
    @SuppressWarnings("FutureReturnValueIgnored") // tasks have no result and are never cancelled
    void schedule(long delayNanos, Runnable task) {
        if (!scheduler.isShutdown()) {
            scheduler.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
        }
    }
}
