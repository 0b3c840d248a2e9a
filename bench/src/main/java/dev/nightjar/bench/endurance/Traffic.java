/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.endurance;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.kv.KeepAliveStream;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.Histogram;

/** The clients of a cluster, checked against a {@link Model}. They work in rounds. Not thread-safe. */
final class Traffic {
    static final int HOT_KEYS = 1000;

    private static final int RETIRED_KEYS_PER_ROUND = 25;
    private static final int WATCHED_KEY_INTERVAL = 200;
    private static final int VALUE_BYTES = 32;
    private static final int WRITERS = 500;
    private static final int ABANDONED_TTL_SECONDS = 10;
    private static final int REVOKED_TTL_SECONDS = 3600;
    private static final int STALLED_WINDOW_BYTES = 1 << 16;
    private static final long FIRST_REVISION = 2;

    /** A client that stays for one round, with a connection, a watcher and a leased key. */
    private record Session(Client client, Watcher watcher, long lease, boolean revokes) {}

    private final Cluster cluster;
    private final int sessionsPerMember;
    private final Dataset hot;
    private final Dataset watched;
    private final Model model;
    private final Client writer;
    private final Watcher allKeys;
    private final Watcher stalled;
    private final AtomicLong puts = new AtomicLong();
    private long firstHotKey;

    Traffic(Cluster cluster, int sessionsPerMember) throws InterruptedException {
        this.cluster = cluster;
        this.sessionsPerMember = sessionsPerMember;
        hot = new Dataset(cluster.key("hot/"), VALUE_BYTES);
        watched = new Dataset(cluster.key("watched/"), VALUE_BYTES);
        model = new Model(watched.prefix());
        writer = cluster.connect(0);
        allKeys = Watcher.reading(cluster.connect(0), cluster.key(""), FIRST_REVISION);
        stalled = Watcher.stalled(
                cluster.connect(0, channel -> channel.flowControlWindow(STALLED_WINDOW_BYTES)),
                cluster.key(""),
                FIRST_REVISION);
    }

    /** Returns the revision up to which the history has been checked. */
    long revision() {
        return model.revision();
    }

    long failedPuts() {
        return model.failedWrites();
    }

    /** Overwrites the hot keys while new clients use the given members, and returns the latencies of the puts. */
    Histogram round(long count, List<Integer> members) throws InterruptedException {
        long start = revision() + 1;
        List<Session> sessions = new ArrayList<>();
        for (int member : members) {
            for (int i = 0; i < sessionsPerMember; i++) {
                sessions.add(join(member, i % 2 == 0));
            }
        }
        Histogram latency = Load.closedLoop(WRITERS, (_, _) -> putHotKey()).run(count);
        Load.closedLoop(RETIRED_KEYS_PER_ROUND, (_, i) -> delete(key(firstHotKey + i)))
                .run(RETIRED_KEYS_PER_ROUND);
        firstHotKey += RETIRED_KEYS_PER_ROUND;
        checkpoint();
        for (Session session : sessions) {
            model.checkWatcher(start, session.watcher.take(revision()));
            leave(session);
        }
        return latency;
    }

    /** A put that fails, as in an election, is counted and does not end the run. */
    CompletableFuture<?> putHotKey() {
        return put(writer, key(firstHotKey + Dataset.scatter(puts.incrementAndGet(), HOT_KEYS)), 0)
                .exceptionallyCompose(failure -> {
                    if (!(failure.getCause() instanceof StatusRuntimeException)) {
                        return CompletableFuture.failedFuture(failure);
                    }
                    model.failed();
                    return CompletableFuture.completedFuture(0L);
                });
    }

    CompletableFuture<RangeResponse> list() {
        return writer.range(listRequest());
    }

    /** Starts a physical compaction of the history that has been checked. */
    CompletableFuture<?> compact() {
        model.compact();
        return writer.compact(revision(), true);
    }

    /** Checks a watcher that starts at a past revision, as a client's watcher does after an outage of its member. */
    void checkHistory(int member, long startRevision) throws InterruptedException {
        try (Client client = cluster.connect(member)) {
            model.checkWatcher(
                    startRevision,
                    Watcher.reading(client, watched.prefix(), startRevision).take(revision()));
        }
    }

    /** Checks that all members have the model's keys, and the same hash of their history. */
    void checkMembers() throws InterruptedException {
        HashKVRequest request =
                HashKVRequest.newBuilder().setRevision(revision()).build();
        List<Integer> hashes = new ArrayList<>();
        for (int member = 0; member < cluster.size(); member++) {
            try (Client client = cluster.connect(member)) {
                model.checkKeys(
                        member, Client.await(client.range(listRequest())).getKvsList());
                hashes.add(Client.await(client.call(MaintenanceGrpc.getHashKVMethod(), request))
                        .getHash());
            }
        }
        Check.that(
                Set.copyOf(hashes).size() == 1, "the hashes at revision " + revision() + " must be equal: " + hashes);
    }

    /** Checks that the abandoned leases expire, and that the stalled watcher receives the correct events. */
    void finish() throws InterruptedException {
        long deadline = System.nanoTime() + Client.TIMEOUT.toNanos();
        while (model.hasLeasedKeys()) {
            Check.that(System.nanoTime() - deadline < 0, "abandoned leases must expire");
            Delays.waitFor(Duration.ofMillis(500));
            checkpoint();
        }
        stalled.checkAfterStall(FIRST_REVISION, revision());
    }

    /** Writes a key that all watchers receive, and advances the model to it. */
    private void checkpoint() throws InterruptedException {
        model.advance(allKeys.take(Client.await(put(writer, watched.prefix(), 0))));
    }

    private Session join(int member, boolean revokes) throws InterruptedException {
        Client client = cluster.connect(member);
        LeaseGrantRequest grant = LeaseGrantRequest.newBuilder()
                .setTTL(revokes ? REVOKED_TTL_SECONDS : ABANDONED_TTL_SECONDS)
                .build();
        long lease = Client.await(client.call(LeaseGrpc.getLeaseGrantMethod(), grant))
                .getID();
        Client.await(put(client, cluster.key("session/" + lease), lease));
        Check.atLeast(
                "TTL of a renewed lease",
                1,
                Client.await(new KeepAliveStream(client).renew(lease)).getTTL());
        if (!revokes) {
            model.released(lease);
        }
        return new Session(client, Watcher.reading(client, watched.prefix(), revision() + 1), lease, revokes);
    }

    private void leave(Session session) throws InterruptedException {
        try (Client client = session.client) {
            if (session.revokes) {
                model.released(session.lease);
                Client.await(client.call(
                        LeaseGrpc.getLeaseRevokeMethod(),
                        LeaseRevokeRequest.newBuilder().setID(session.lease).build()));
            }
        }
    }

    private ByteString key(long number) {
        return (number % WATCHED_KEY_INTERVAL == 0 ? watched : hot).key(number);
    }

    private RangeRequest listRequest() {
        ByteString prefix = cluster.key("");
        return RangeRequest.newBuilder()
                .setKey(prefix)
                .setRangeEnd(Cluster.prefixEnd(prefix))
                .setRevision(revision())
                .build();
    }

    /** Returns the revision of the put. */
    private CompletableFuture<Long> put(Client client, ByteString key, long lease) {
        ByteString value = hot.value(puts.get());
        PutRequest request = PutRequest.newBuilder()
                .setKey(key)
                .setValue(value)
                .setLease(lease)
                .build();
        KeyValue write = KeyValue.newBuilder()
                .setKey(key)
                .setValue(value)
                .setLease(lease)
                .build();
        return client.call(KVGrpc.getPutMethod(), request).thenApply(response -> {
            model.acknowledged(Event.EventType.PUT, write, response.getHeader().getRevision());
            return response.getHeader().getRevision();
        });
    }

    private CompletableFuture<?> delete(ByteString key) {
        DeleteRangeRequest request = DeleteRangeRequest.newBuilder().setKey(key).build();
        KeyValue write = KeyValue.newBuilder().setKey(key).build();
        return writer.call(KVGrpc.getDeleteRangeMethod(), request).thenAccept(response -> {
            if (response.getDeleted() > 0) {
                model.acknowledged(
                        Event.EventType.DELETE, write, response.getHeader().getRevision());
            }
        });
    }
}
