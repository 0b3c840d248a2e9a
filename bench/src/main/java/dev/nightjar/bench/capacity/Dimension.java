/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.capacity;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;

/** One kind of load on a cluster, which grows in steps. Its methods throw if the cluster fails. Not thread-safe. */
abstract class Dimension {
    private static final int CONNECTIONS = 64;
    private static final int BATCH = 100;
    private static final ByteString SMALL_VALUE = ByteString.copyFrom(new byte[100]);

    final Cluster cluster;

    /** A connection from before the load. */
    final Client bystander;

    /** Exists from the start. */
    final ByteString probeKey;

    Dimension(Cluster cluster) throws InterruptedException {
        this.cluster = cluster;
        bystander = cluster.connect(0);
        probeKey = cluster.key("probe");
        Client.await(bystander.put(probeKey, SMALL_VALUE));
    }

    /** Raises the load from one size to the next. */
    abstract void grow(long from, long to) throws InterruptedException;

    /** Checks that the clients of the completed steps are served. */
    void check() throws InterruptedException {
        Client.await(bystander.put(probeKey, SMALL_VALUE));
    }

    /** Stops what the load does in the background. */
    void stop() {}

    /** Starts one operation of a load. */
    interface Task {
        CompletableFuture<?> start(long index) throws InterruptedException;
    }

    /** Runs a task for each index, with at most {@code window} in progress. */
    static void pipeline(long from, long to, long window, Task task) throws InterruptedException {
        Queue<CompletableFuture<?>> running = new ArrayDeque<>();
        for (long i = from; i < to; i++) {
            if (running.size() == window) {
                Client.await(running.remove());
            }
            running.add(task.start(i));
        }
        for (CompletableFuture<?> operation : running) {
            Client.await(operation);
        }
    }

    static CompletableFuture<Long> grant(Client client, long ttlSeconds) {
        return client.call(
                        LeaseGrpc.getLeaseGrantMethod(),
                        LeaseGrantRequest.newBuilder().setTTL(ttlSeconds).build())
                .thenApply(response -> response.getID());
    }

    /** Returns a key of 50 bytes; consecutive indexes are far apart. */
    final ByteString key(long index) {
        return cluster.key("%025x".formatted(Long.reverse(index)));
    }

    final KeyValue smallValue(long index, long lease) {
        return KeyValue.newBuilder()
                .setKey(key(index))
                .setValue(SMALL_VALUE)
                .setLease(lease)
                .build();
    }

    final List<Client> connectAll() throws InterruptedException {
        List<Client> clients = new ArrayList<>();
        for (int i = 0; i < CONNECTIONS; i++) {
            clients.add(cluster.connect(0));
        }
        return clients;
    }

    /** Keys with values of 100 bytes. */
    static final class Keys extends Dimension {
        Keys(Cluster cluster) throws InterruptedException {
            super(cluster);
        }

        @Override
        void grow(long from, long to) throws InterruptedException {
            pipeline(
                    from / BATCH,
                    to / BATCH,
                    16,
                    batch -> bystander.putAll(LongStream.range(batch * BATCH, (batch + 1) * BATCH)
                            .mapToObj(i -> smallValue(i, 0))
                            .toList()));
        }
    }

    /** Revisions of 1,000 keys with values of 8 bytes, which are overwritten in turn. Each put counts as one. */
    static final class Revisions extends Dimension {
        private static final int KEYS = 1000;

        private final List<KeyValue> writes;

        Revisions(Cluster cluster) throws InterruptedException {
            super(cluster);
            writes = LongStream.range(0, KEYS)
                    .mapToObj(i -> KeyValue.newBuilder()
                            .setKey(cluster.key("%03d".formatted(i)))
                            .setValue(SMALL_VALUE.substring(0, 8))
                            .build())
                    .toList();
        }

        @Override
        void grow(long from, long to) throws InterruptedException {
            pipeline(from / BATCH, to / BATCH, 16, batch -> {
                int first = (int) (batch * BATCH % KEYS);
                return bystander.putAll(writes.subList(first, first + BATCH));
            });
        }

        /** Reads from every member, because the cluster keeps serving after it has lost one. */
        @Override
        void check() throws InterruptedException {
            super.check();
            for (int i = 0; i < cluster.size(); i++) {
                try (Client client = cluster.connect(i)) {
                    Client.await(client.get(probeKey));
                }
            }
        }
    }

    /** Leases with one key each, like those of {@link Keys}. */
    static final class Leases extends Dimension {
        Leases(Cluster cluster) throws InterruptedException {
            super(cluster);
        }

        @Override
        void grow(long from, long to) throws InterruptedException {
            pipeline(
                    from,
                    to,
                    1000,
                    i -> grant(bystander, 86_400).thenCompose(id -> bystander.putAll(List.of(smallValue(i, id)))));
        }
    }

    /** Puts of 1 MB that are sent at once. */
    static final class Puts extends Dimension {
        private final ByteString value = ByteString.copyFrom(new byte[1_000_000]);
        private final List<Client> clients = connectAll();

        Puts(Cluster cluster) throws InterruptedException {
            super(cluster);
        }

        @Override
        void grow(long from, long to) throws InterruptedException {
            pipeline(0, to, to, i -> clients.get((int) (i % CONNECTIONS)).put(key(i), value));
        }
    }

    /** Logins that are sent at once. */
    static final class Logins extends Dimension {
        private static final String ROOT = "root";

        private final List<Client> clients = connectAll();

        Logins(Cluster cluster) throws InterruptedException {
            super(cluster);
            Client.await(bystander.call(
                    AuthGrpc.getUserAddMethod(),
                    AuthUserAddRequest.newBuilder()
                            .setName(ROOT)
                            .setPassword(ROOT)
                            .build()));
            Client.await(bystander.call(
                    AuthGrpc.getUserGrantRoleMethod(),
                    AuthUserGrantRoleRequest.newBuilder()
                            .setUser(ROOT)
                            .setRole(ROOT)
                            .build()));
            Client.await(bystander.call(AuthGrpc.getAuthEnableMethod(), AuthEnableRequest.getDefaultInstance()));
        }

        @Override
        void grow(long from, long to) throws InterruptedException {
            pipeline(0, to, to, i -> logIn(clients.get((int) (i % CONNECTIONS))));
        }

        @Override
        void check() throws InterruptedException {
            Client.await(logIn(bystander));
        }

        private static CompletableFuture<?> logIn(Client client) {
            return client.call(
                    AuthGrpc.getAuthenticateMethod(),
                    AuthenticateRequest.newBuilder()
                            .setName(ROOT)
                            .setPassword(ROOT)
                            .build());
        }
    }
}
