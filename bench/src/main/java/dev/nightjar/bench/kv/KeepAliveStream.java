/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A keep-alive call with one request in flight at a time. It ends with its connection. */
public final class KeepAliveStream implements StreamObserver<LeaseKeepAliveResponse> {
    private final StreamObserver<LeaseKeepAliveRequest> requests;

    private volatile CompletableFuture<LeaseKeepAliveResponse> pending = new CompletableFuture<>();
    private volatile @Nullable Throwable failure;

    public KeepAliveStream(Client client) {
        requests = LeaseGrpc.newStub(client.channel()).leaseKeepAlive(this);
    }

    public synchronized CompletableFuture<LeaseKeepAliveResponse> renew(long lease) {
        CompletableFuture<LeaseKeepAliveResponse> response = new CompletableFuture<>();
        pending = response;
        Throwable ended = failure;
        if (ended == null) {
            requests.onNext(LeaseKeepAliveRequest.newBuilder().setID(lease).build());
        } else {
            response.completeExceptionally(ended);
        }
        return response;
    }

    @Override
    public void onNext(LeaseKeepAliveResponse response) {
        pending.complete(response);
    }

    @Override
    public void onError(Throwable error) {
        failure = error;
        pending.completeExceptionally(error);
    }

    @Override
    public void onCompleted() {
        onError(new Check.FailedException("the server ended a keep-alive stream"));
    }
}
