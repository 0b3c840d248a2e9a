/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;

/** The operations of a lease's life, on a fixed number of leases that are identified by sequence number. */
final class Leases {
    /** Longer than a round on a slow server. Also limits how long an aborted run leaves leases on a remote cluster. */
    private static final long TTL_SECONDS = 120;

    private final long ttlSeconds;
    private final Connections connections;
    private final List<KeepAliveStream> streams;
    private final AtomicLongArray ids;

    Leases(Connections connections, int clients, int count) {
        this(connections, clients, count, TTL_SECONDS);
    }

    Leases(Connections connections, int clients, int count, long ttlSeconds) {
        this.ttlSeconds = ttlSeconds;
        this.connections = connections;
        streams = IntStream.range(0, clients)
                .mapToObj(client -> new KeepAliveStream(connections.of(client)))
                .toList();
        ids = new AtomicLongArray(count);
    }

    int count() {
        return ids.length();
    }

    CompletableFuture<?> grant(int client, long sequence) {
        LeaseGrantRequest request =
                LeaseGrantRequest.newBuilder().setTTL(ttlSeconds).build();
        return connections
                .of(client)
                .call(LeaseGrpc.getLeaseGrantMethod(), request)
                .thenAccept(response -> {
                    Check.that(response.getID() != 0, "a granted lease must have an ID");
                    Check.equal("TTL of a granted lease", ttlSeconds, response.getTTL());
                    ids.set(index(sequence), response.getID());
                });
    }

    CompletableFuture<?> keepAlive(int client, long sequence) {
        long id = ids.get(index(sequence));
        return streams.get(client).renew(id).thenAccept(response -> {
            Check.equal("ID of a renewed lease", id, response.getID());
            Check.equal("TTL of a renewed lease", ttlSeconds, response.getTTL());
        });
    }

    /** Fails if the lease does not exist, and so also if an ID was granted twice. */
    CompletableFuture<?> revoke(int client, long sequence) {
        LeaseRevokeRequest request =
                LeaseRevokeRequest.newBuilder().setID(ids.get(index(sequence))).build();
        return connections.of(client).call(LeaseGrpc.getLeaseRevokeMethod(), request);
    }

    private int index(long sequence) {
        return (int) (sequence % ids.length());
    }
}
