/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchProgressRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.util.concurrent.BlockingQueue;
import org.jspecify.annotations.Nullable;

/**
 * One Watch RPC with manual flow control. The command thread sends requests. gRPC threads queue responses for it, and
 * it requests the next response only after handling the previous one.
 */
final class WatchRpc implements ClientResponseObserver<WatchRequest, WatchResponse> {

    private final int number;
    private final BlockingQueue<WatchSignal> signals;
    private @Nullable ClientCallStreamObserver<WatchRequest> call;

    private WatchRpc(int number, BlockingQueue<WatchSignal> signals) {
        this.number = number;
        this.signals = signals;
    }

    /**
     * Opens a stream.
     *
     * @param number identifies this stream in its signals
     */
    static WatchRpc open(int number, WatchGrpc.WatchStub stub, BlockingQueue<WatchSignal> signals) {
        WatchRpc stream = new WatchRpc(number, signals);
        stub.watch(stream);
        return stream;
    }

    int number() {
        return number;
    }

    void create(WatchCreateRequest request) {
        call().onNext(WatchRequest.newBuilder().setCreateRequest(request).build());
    }

    void requestProgress() {
        call().onNext(WatchRequest.newBuilder()
                .setProgressRequest(WatchProgressRequest.getDefaultInstance())
                .build());
    }

    /** Requests one more response. */
    void requestNext() {
        call().request(1);
    }

    void cancel() {
        call().cancel("watch closed by the client", null);
    }

    @Override
    public void beforeStart(ClientCallStreamObserver<WatchRequest> requests) {
        requests.disableAutoRequestWithInitial(1);
        call = requests;
    }

    @Override
    public void onNext(WatchResponse response) {
        put(new WatchSignal.Received(number, response));
    }

    @Override
    public void onError(Throwable failure) {
        put(new WatchSignal.Ended(number, Status.fromThrowable(failure)));
    }

    @Override
    public void onCompleted() {
        put(new WatchSignal.Ended(number, Status.UNAVAILABLE.withDescription("the server ended the stream")));
    }

    private ClientCallStreamObserver<WatchRequest> call() {
        if (call == null) {
            throw new IllegalStateException("not open");
        }
        return call;
    }

    private void put(WatchSignal signal) {
        try {
            signals.put(signal);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
