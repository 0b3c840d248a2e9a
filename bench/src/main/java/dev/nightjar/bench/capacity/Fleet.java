/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.capacity;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Clients with a connection each, spread over the members. The size counts their watchers. Not thread-safe. */
final class Fleet extends Dimension {
    private static final int TTL_SECONDS = 60;

    private final int watchersEach;
    private final boolean withLeases;
    private final List<Agent> agents = new ArrayList<>();
    private final ScheduledExecutorService renewals = Executors.newSingleThreadScheduledExecutor();

    /** Each client watches the probe key, and keys of its own with its further watchers. */
    Fleet(Cluster cluster, int watchersEach, boolean withLeases) throws InterruptedException {
        super(cluster);
        this.watchersEach = watchersEach;
        this.withLeases = withLeases;
    }

    @Override
    void grow(long from, long to) throws InterruptedException {
        List<Agent> added = new ArrayList<>();
        pipeline(from / watchersEach, to / watchersEach, Math.max(2, 64 / watchersEach), i -> {
            Agent agent = new Agent(cluster.connect((int) (i % cluster.size())));
            added.add(agent);
            return agent.join(i * watchersEach);
        });
        agents.addAll(added);
    }

    @Override
    void check() throws InterruptedException {
        agents.forEach(agent -> agent.event = new CompletableFuture<>());
        super.check();
        for (Agent agent : agents) {
            Client.await(CompletableFuture.anyOf(agent.failure, agent.event));
        }
    }

    @Override
    void stop() {
        renewals.shutdownNow();
    }

    private final class Agent {
        private final Client client;
        private final CompletableFuture<Boolean> created = new CompletableFuture<>();
        private final CompletableFuture<Boolean> failure = new CompletableFuture<>();
        private volatile CompletableFuture<Boolean> event = new CompletableFuture<>();
        private int watchers;

        Agent(Client client) {
            this.client = client;
        }

        CompletableFuture<?> join(long firstKey) {
            StreamObserver<WatchRequest> watch = open(WatchGrpc.getWatchMethod(), this::onResponse);
            for (int i = 0; i < watchersEach; i++) {
                ByteString key = i == 0 ? probeKey : key(firstKey + i);
                watch.onNext(WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder().setKey(key))
                        .build());
            }
            CompletableFuture<?> joined = withLeases
                    ? created.thenCompose(_ -> grant(client, TTL_SECONDS)).thenAccept(this::keepAlive)
                    : created;
            return CompletableFuture.anyOf(failure, joined);
        }

        private void onResponse(WatchResponse response) {
            if (response.getCanceled()) {
                fail(response.getCancelReason());
            } else if (!response.getCreated()) {
                event.complete(true);
            } else if (++watchers == watchersEach) {
                created.complete(true);
            }
        }

        private void keepAlive(long lease) {
            StreamObserver<LeaseKeepAliveRequest> stream = open(LeaseGrpc.getLeaseKeepAliveMethod(), response -> {
                if (response.getTTL() <= 0) {
                    fail("a lease was lost");
                }
            });
            var request = LeaseKeepAliveRequest.newBuilder().setID(lease).build();
            var _ = renewals.scheduleAtFixedRate(() -> stream.onNext(request), 0, TTL_SECONDS / 3, TimeUnit.SECONDS);
        }

        private void fail(String reason) {
            failure.completeExceptionally(new IllegalStateException(reason));
        }

        private <Q, R> StreamObserver<Q> open(MethodDescriptor<Q, R> method, Consumer<R> onResponse) {
            return ClientCalls.asyncBidiStreamingCall(
                    client.channel().newCall(method, CallOptions.DEFAULT), new StreamObserver<>() {
                        @Override
                        public void onNext(R response) {
                            onResponse.accept(response);
                        }

                        @Override
                        public void onError(Throwable error) {
                            failure.completeExceptionally(error);
                        }

                        @Override
                        public void onCompleted() {
                            fail("a stream has ended");
                        }
                    });
        }
    }
}
