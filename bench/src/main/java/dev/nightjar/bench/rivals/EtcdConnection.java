/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import com.google.protobuf.ByteString;
import dev.nightjar.base.KeyPattern;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.KeyRange;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * A connection to Nightjar or etcd. Its watchers share one stream, as in etcd's Go client.
 *
 * @param subscribes whether the server has subscriptions; if not, a pattern is a prefix watch that the client filters
 */
record EtcdConnection(Client client, boolean subscribes) implements Connection {
    /** The subscriptions that are opened at a time. */
    private static final int MAX_OPENING = 100;

    @Override
    public CompletableFuture<Long> put(ByteString key, ByteString value) {
        return client.put(key, value).thenApply(response -> response.getHeader().getRevision());
    }

    @Override
    public CompletableFuture<Entry> get(ByteString key) {
        return client.get(key).thenApply(response -> {
            Check.equal("number of keys in a get", 1, response.getKvsCount());
            return entry(response.getKvs(0));
        });
    }

    @Override
    public boolean watch(ByteString key, List<Watcher> watchers) throws InterruptedException {
        watch(watchers.stream()
                .map(watcher -> new Filtered(key, ByteString.EMPTY, _ -> true, watcher))
                .toList());
        return true;
    }

    @Override
    public void match(List<Match> matches) throws InterruptedException {
        if (subscribes) {
            Load.closedLoop(MAX_OPENING, (_, i) -> subscribe(matches.get((int) i)))
                    .run(matches.size());
        } else {
            watch(matches.stream().map(EtcdConnection::filtered).toList());
        }
    }

    private static Filtered filtered(Match match) {
        KeyPattern pattern = KeyPattern.parse(new byte[0], match.pattern().toByteArray());
        ByteString prefix = ByteString.copyFrom(pattern.literal(0));
        return new Filtered(
                prefix, Cluster.prefixEnd(prefix), key -> pattern.matches(key.toByteArray()), match.watcher());
    }

    private CompletableFuture<Boolean> subscribe(Match match) {
        var synced = new CompletableFuture<Boolean>();
        SubscribeRequest request = SubscribeRequest.newBuilder()
                .addRanges(KeyRange.newBuilder().setPattern(match.pattern()))
                .build();
        SubscriptionGrpc.newStub(client.channel()).subscribe(request, new StreamObserver<>() {
            @Override
            public void onNext(SubscribeResponse response) {
                if (response.hasSynced()) {
                    synced.complete(true);
                }
                response.getChanges()
                        .getEventsList()
                        .forEach(event -> match.watcher()
                                .onEvent(new Entry(
                                        event.getKv().getModRevision(),
                                        event.getKv().getValue())));
            }

            @Override
            public void onError(Throwable error) {
                synced.completeExceptionally(error);
                match.watcher().onError(error);
            }

            @Override
            public void onCompleted() {
                onError(new Check.FailedException("the server ended a subscription"));
            }
        });
        return synced;
    }

    private void watch(List<Filtered> watchers) throws InterruptedException {
        WatchStream responses = new WatchStream(watchers);
        StreamObserver<WatchRequest> requests =
                WatchGrpc.newStub(client.channel()).watch(responses);
        for (int id = 1; id <= watchers.size(); id++) { // ID 0 would let the server choose
            requests.onNext(WatchRequest.newBuilder()
                    .setCreateRequest(WatchCreateRequest.newBuilder()
                            .setKey(watchers.get(id - 1).key())
                            .setRangeEnd(watchers.get(id - 1).end())
                            .setWatchId(id))
                    .build());
        }
        Client.await(responses.allCreated);
    }

    @Override
    public void close() {
        client.close();
    }

    private static Entry entry(KeyValue kv) {
        return new Entry(kv.getModRevision(), kv.getValue());
    }

    private record Filtered(ByteString key, ByteString end, Predicate<ByteString> accepts, Watcher watcher) {}

    private static final class WatchStream implements StreamObserver<WatchResponse> {
        private final List<Filtered> watchers;
        private final CompletableFuture<Boolean> allCreated = new CompletableFuture<>();
        private int created;

        WatchStream(List<Filtered> watchers) {
            this.watchers = watchers;
        }

        @Override
        public void onNext(WatchResponse response) {
            if (response.getCanceled()) {
                onError(new Check.FailedException("a watcher was canceled: " + response.getCancelReason()));
                return;
            }
            if (response.getCreated() && ++created == watchers.size()) {
                allCreated.complete(true);
            }
            Filtered filtered = watchers.get((int) response.getWatchId() - 1);
            response.getEventsList().stream()
                    .filter(event -> filtered.accepts().test(event.getKv().getKey()))
                    .forEach(event -> filtered.watcher().onEvent(entry(event.getKv())));
        }

        @Override
        public void onError(Throwable error) {
            allCreated.completeExceptionally(error);
            watchers.forEach(filtered -> filtered.watcher().onError(error));
        }

        @Override
        public void onCompleted() {
            onError(new Check.FailedException("the server ended a watch stream"));
        }
    }
}
