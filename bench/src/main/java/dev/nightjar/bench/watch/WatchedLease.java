/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;

/** A lease whose keys have overlapping watchers, so that its revocation is one revision with a large fan-out. */
final class WatchedLease {
    private static final int WATCHERS = 100;
    private static final int WRITERS = 100;
    private static final long TTL_SECONDS = 120;

    private final Client client;
    private final long id;
    private final List<Watch> watches = new ArrayList<>();

    private record Watch(Iterator<WatchResponse> responses, int keys) {}

    /** Grants the lease, writes its keys and creates the watchers, which last until the client is closed. */
    WatchedLease(Client client, Dataset data, int keys) throws InterruptedException {
        this.client = client;
        var grant = LeaseGrantRequest.newBuilder().setTTL(TTL_SECONDS).build();
        id = Client.await(client.call(LeaseGrpc.getLeaseGrantMethod(), grant)).getID();
        Load.closedLoop(WRITERS, (_, number) -> {
                    var put = PutRequest.newBuilder().setKey(data.key(number)).setLease(id);
                    return client.call(KVGrpc.getPutMethod(), put.build());
                })
                .run(keys);
        for (int i = 0; i < WATCHERS; i++) {
            int first = i * keys / WATCHERS;
            var create = WatchCreateRequest.newBuilder().setKey(data.key(first)).setRangeEnd(data.key(keys));
            // A blocking call decodes its events on the caller's thread instead of the writers' event loops.
            Iterator<WatchResponse> responses = ClientCalls.blockingServerStreamingCall(
                    client.channel(),
                    WatchGrpc.getWatchMethod(),
                    CallOptions.DEFAULT.withDeadlineAfter(Client.TIMEOUT),
                    WatchRequest.newBuilder().setCreateRequest(create).build());
            Check.that(responses.next().getCreated(), "a watcher must be created");
            watches.add(new Watch(responses, keys - first));
        }
    }

    /** Revokes the lease, and returns the time until every watcher has its events. */
    Duration revoke() throws InterruptedException {
        long start = System.nanoTime();
        var request = LeaseRevokeRequest.newBuilder().setID(id).build();
        Client.await(client.call(LeaseGrpc.getLeaseRevokeMethod(), request));
        for (Watch watch : watches) {
            Check.equal("deleted keys", watch.keys(), watch.responses().next().getEventsCount());
        }
        return Duration.ofNanos(System.nanoTime() - start);
    }
}
