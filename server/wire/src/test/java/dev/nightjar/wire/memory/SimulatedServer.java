/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.EventLoop;
import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A real {@link ResourcePool} behind a listener, on a manual clock. Nothing times out, so only the pool can end a wait.
 * Single-threaded, and determined by its seed.
 */
final class SimulatedServer {
    private static final int STEP_MILLIS = 10;

    private record Deadline(String waiter, long millis) {}

    final ResourcePool pool;

    /** The size of the heap, and of the memory outside it. */
    final int limitBytes;

    private final SplittableRandom random;
    private final EmbeddedChannel channel = new EmbeddedChannel();
    private final ConnectionAccount listener;
    private final Queue<Runnable> backlog = new ArrayDeque<>();
    private final TreeMap<Long, List<Runnable>> events = new TreeMap<>();
    private final Map<Object, Deadline> waiters = new LinkedHashMap<>();
    private final Map<ConnectionAccount, Runnable> connections = new LinkedHashMap<>();
    private final List<String> violations = new ArrayList<>();
    private boolean accepting = true;
    private long nowMillis;

    SimulatedServer(long seed) {
        random = new SplittableRandom(seed);
        limitBytes = between(8 << 20, 12 << 20);
        channel.freezeTime();
        pool = new ResourcePool(limitBytes, limitBytes, Long.MAX_VALUE, () -> TimeUnit.MILLISECONDS.toNanos(nowMillis));
        listener = open();
    }

    int between(int min, int max) {
        return random.nextInt(min, max + 1);
    }

    void after(long millis, Runnable event) {
        at(nowMillis + millis, event);
    }

    void at(long millis, Runnable event) {
        events.computeIfAbsent(millis, _ -> new ArrayList<>()).add(event);
    }

    ConnectionAccount open() {
        return pool.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    }

    /** Puts a connection into the kernel's backlog. */
    void connect(ConnectionAccount account, Consumer<EventLoop> onAccepted, Runnable close) {
        connections.put(account, close);
        backlog.add(() -> onAccepted.accept(channel.eventLoop()));
        if (accepting) {
            accept();
        }
    }

    private void accept() {
        accepting = listener.canAccept(channel.eventLoop(), this::accept);
        while (accepting && !backlog.isEmpty()) {
            backlog.remove().run();
            accepting = listener.canAccept(channel.eventLoop(), this::accept);
        }
    }

    void onWaiting(Object waiter, String description, long maxMillis) {
        waiters.put(waiter, new Deadline(description, nowMillis + maxMillis));
    }

    void onWaitEnded(Object waiter) {
        waiters.remove(waiter);
    }

    void onViolation(String description) {
        violations.add(description + " at " + nowMillis + " ms");
    }

    /** Runs until only idle and stalled clients are left, disconnects those, and checks that nothing is charged. */
    void run() {
        while (!events.isEmpty() || !waiters.isEmpty()) {
            step();
        }
        connections.values().forEach(Runnable::run);
        listener.close();
        channel.advanceTimeBy(1, TimeUnit.MINUTES); // cancelled requests stay charged for a while
        channel.runPendingTasks();
        for (Resource resource : Resource.values()) {
            pool.setServerUse(resource, Use.STATE, 0);
            for (Use use : Use.values()) {
                long charged = Math.abs(pool.used(resource, use));
                for (ConnectionAccount account : connections.keySet()) {
                    charged += Math.abs(account.held(resource, use)) + Math.abs(pool.held(account.slot, resource, use));
                }
                assertThat(charged).as("%s charged for %s", resource, use).isZero();
            }
        }
        assertThat(pool.largestClients(1)).isEmpty();
    }

    private void step() {
        nowMillis += STEP_MILLIS;
        channel.advanceTimeBy(STEP_MILLIS, TimeUnit.MILLISECONDS);
        while (!events.isEmpty() && events.firstKey() <= nowMillis) {
            events.pollFirstEntry().getValue().forEach(Runnable::run);
        }
        channel.runPendingTasks();
        channel.checkException();
        if (nowMillis % (10 * STEP_MILLIS) == 0) {
            for (Deadline deadline : waiters.values()) {
                if (deadline.millis < nowMillis) {
                    onViolation(deadline.waiter);
                }
            }
        }
        if (!violations.isEmpty()) {
            throw new AssertionError(violations.getFirst());
        }
    }
}
