/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.curator;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.recipes.shared.VersionedValue;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.curator.retry.RetryForever;

/** Curator's counterparts. */
final class CuratorRecipes implements Recipes {
    private static final QueueSerializer<String> TEXT = new QueueSerializer<>() {
        @Override
        public byte[] serialize(String item) {
            return item.getBytes(StandardCharsets.UTF_8);
        }

        @Override
        public String deserialize(byte[] bytes) {
            return new String(bytes, StandardCharsets.UTF_8);
        }
    };

    private final CuratorFramework client;

    CuratorRecipes(String servers, Duration ttl) {
        client = CuratorFrameworkFactory.builder()
                .connectString(servers)
                .sessionTimeoutMs((int) ttl.toMillis())
                .connectionTimeoutMs((int) ttl.toMillis())
                .retryPolicy(new RetryForever(100))
                .build();
        client.start();
    }

    @Override
    public AutoCloseable lock(String name) throws Exception {
        return acquire(new InterProcessMutex(client, "/" + name));
    }

    private static AutoCloseable acquire(InterProcessMutex mutex) throws Exception {
        mutex.acquire();
        return mutex::release;
    }

    @Override
    public IntFunction<Operation> open(Kind kind, String name, List<AutoCloseable> resources) throws Exception {
        String path = "/" + name;
        return switch (kind) {
            case LOCK -> _ -> () -> lock(name).close();
            case SEMAPHORE -> _ -> {
                var semaphore = new InterProcessSemaphoreV2(client, path, PERMITS);
                return () -> semaphore.acquire().close();
            };
            case READ_WRITE -> thread -> {
                var lock = new InterProcessReadWriteLock(client, path);
                return () -> acquire(thread == 1 ? lock.writeLock() : lock.readLock()).close();
            };
            case ELECTION -> _ -> () -> {
                try (var latch = new LeaderLatch(client, path)) {
                    latch.start();
                    latch.await();
                }
            };
            case COUNTER -> {
                var counter = new DistributedAtomicLong(client, path, new ExponentialBackoffRetry(1, 29, 20));
                yield _ -> () -> {
                    while (!counter.increment().succeeded()) {}
                };
            }
            case MAP -> {
                var count = new SharedCount(client, path, 0);
                count.start();
                resources.add(count);
                yield _ -> () -> {
                    VersionedValue<Integer> old;
                    do {
                        old = count.getVersionedValue();
                    } while (!count.trySetCount(old, old.getValue() + 1));
                };
            }
            case GROUP -> _ -> () -> joinAndLeave(path);
            case QUEUE -> throw new IllegalArgumentException();
        };
    }

    /** A GroupMember has no callback, and lists itself before it has joined. */
    private void joinAndLeave(String path) throws Exception {
        try (var member = new GroupMember(client, path, "member")) {
            member.start();
            while (client.checkExists().forPath(path + "/member") == null) {
                LockSupport.parkNanos(100_000);
            }
        }
    }

    @Override
    public Queue queue(String name, int threads, Runnable handler) throws Exception {
        var consumer = new QueueConsumer<String>() {
            @Override
            public void consumeMessage(String item) {
                handler.run();
            }

            @Override
            public void stateChanged(CuratorFramework source, ConnectionState state) {}
        };
        ExecutorService pool = Executors.newFixedThreadPool(Math.max(1, threads));
        DistributedQueue<String> queue = QueueBuilder.builder(client, threads == 0 ? null : consumer, TEXT, "/" + name)
                .lockPath("/" + name + "-locks")
                .putInBackground(false)
                .executor(pool)
                .buildQueue();
        queue.start();
        return new Queue() {
            @Override
            public void add() throws Exception {
                queue.put("item");
            }

            @Override
            public void close() throws Exception {
                queue.close();
                pool.shutdownNow();
            }
        };
    }

    @Override
    public boolean isReplicationLeader() {
        return false;
    }

    @Override
    public void close() {
        client.close();
    }
}
