/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.curator;

import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.recipes.Codec;
import dev.nightjar.recipes.Counter;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Partition;
import dev.nightjar.recipes.PartitionGroup;
import dev.nightjar.recipes.ReadWriteLock;
import dev.nightjar.recipes.Semaphore;
import dev.nightjar.recipes.SessionSupplier;
import dev.nightjar.recipes.TypedMap;
import dev.nightjar.recipes.WorkQueue;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;

/** Nightjar's recipes, on an embedded member or a client. */
final class NightjarRecipes implements Recipes {
    private static final int PARTITIONS = 16;

    private final Store store;
    private final AutoCloseable connection;
    private final BooleanSupplier leader;
    private final SessionSupplier sessions;

    NightjarRecipes(Store store, Duration ttl, AutoCloseable connection, BooleanSupplier leader) {
        this.store = store;
        this.connection = connection;
        this.leader = leader;
        sessions = new SessionSupplier(store, ttl);
    }

    @Override
    public AutoCloseable lock(String name) throws InterruptedException {
        while (true) {
            try {
                return new Lock(sessions.get(), name).lock();
            } catch (UnavailableException e) {
                System.err.println("retrying, as Curator does: " + e);
            }
        }
    }

    @Override
    public IntFunction<Operation> open(Kind kind, String name, List<AutoCloseable> resources) {
        return switch (kind) {
            case LOCK -> _ -> () -> lock(name).close();
            case SEMAPHORE -> _ -> () -> new Semaphore(sessions.get(), name, PERMITS).acquire().close();
            case READ_WRITE -> thread -> () -> {
                var lock = new ReadWriteLock(sessions.get(), name);
                (thread == 1 ? lock.writeLock() : lock.readLock()).lock().close();
            };
            case ELECTION -> _ -> () -> new LeaderElection(store, name).campaign("").close();
            case COUNTER -> {
                var counter = new Counter(store, name);
                yield _ -> counter::incrementAndGet;
            }
            case MAP -> {
                var map = TypedMap.open(store, name, Codec.LONG);
                resources.add(map);
                yield _ -> () -> map.update("key", old -> old.orElse(0L) + 1);
            }
            case GROUP -> _ -> () -> joinAndLeave(name);
            case QUEUE -> throw new IllegalArgumentException();
        };
    }

    private void joinAndLeave(String name) throws InterruptedException {
        var assigned = new CountDownLatch(PARTITIONS);
        try (var _ = new PartitionGroup(store, name, PARTITIONS).join("", new PartitionGroup.Listener() {
            @Override
            public void onAssigned(Partition partition) {
                assigned.countDown();
            }

            @Override
            public void onRevoked(Partition partition) {}
        })) {
            assigned.await();
        }
    }

    @Override
    public Queue queue(String name, int threads, Runnable handler) {
        var queue = new WorkQueue<>(store, name, Codec.STRING);
        AutoCloseable worker = threads == 0 ? () -> {} : queue.work(threads, _ -> handler.run());
        return new Queue() {
            @Override
            public void add() {
                queue.add("item");
            }

            @Override
            public void close() throws Exception {
                worker.close();
            }
        };
    }

    @Override
    public boolean isReplicationLeader() {
        return leader.getAsBoolean();
    }

    @Override
    public void close() throws Exception {
        sessions.close();
        connection.close();
    }
}
