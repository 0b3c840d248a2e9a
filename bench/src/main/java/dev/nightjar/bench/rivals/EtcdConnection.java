/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A connection to Nightjar or etcd. Its watchers share one stream, as in etcd's Go client. */
record EtcdConnection(Client client) implements Connection {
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
        WatchStream responses = new WatchStream(watchers);
        StreamObserver<WatchRequest> requests =
                WatchGrpc.newStub(client.channel()).watch(responses);
        for (int id = 1; id <= watchers.size(); id++) { // ID 0 would let the server choose
            requests.onNext(WatchRequest.newBuilder()
                    .setCreateRequest(
                            WatchCreateRequest.newBuilder().setKey(key).setWatchId(id))
                    .build());
        }
        Client.await(responses.allCreated);
        return true;
    }

    @Override
    public void close() {
        client.close();
    }

    private static Entry entry(KeyValue kv) {
        return new Entry(kv.getModRevision(), kv.getValue());
    }

    private static final class WatchStream implements StreamObserver<WatchResponse> {
        private final List<Watcher> watchers;
        private final CompletableFuture<Boolean> allCreated = new CompletableFuture<>();
        private int created;

        WatchStream(List<Watcher> watchers) {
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
            Watcher watcher = watchers.get((int) response.getWatchId() - 1);
            response.getEventsList().forEach(event -> watcher.onEvent(entry(event.getKv())));
        }

        @Override
        public void onError(Throwable error) {
            allCreated.completeExceptionally(error);
            watchers.forEach(watcher -> watcher.onError(error));
        }

        @Override
        public void onCompleted() {
            onError(new Check.FailedException("the server ended a watch stream"));
        }
    }
}
