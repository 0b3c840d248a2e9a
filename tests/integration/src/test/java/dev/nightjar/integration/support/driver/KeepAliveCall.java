/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A LeaseKeepAlive stream with blocking reads. Not thread-safe. */
public final class KeepAliveCall implements AutoCloseable {
    private sealed interface Signal {
        record Response(LeaseKeepAliveResponse response) implements Signal {}

        record End(Status status) implements Signal {}
    }

    private final BlockingQueue<Signal> signals = new LinkedBlockingQueue<>();
    private final ClientCallStreamObserver<LeaseKeepAliveRequest> requests;

    private KeepAliveCall(ApiClient api) {
        requests = (ClientCallStreamObserver<LeaseKeepAliveRequest>) api.keepAliveStub()
                .leaseKeepAlive(new ClientResponseObserver<LeaseKeepAliveRequest, LeaseKeepAliveResponse>() {
                    @Override
                    public void beforeStart(ClientCallStreamObserver<LeaseKeepAliveRequest> stream) {
                        // nothing to set up
                    }

                    @Override
                    public void onNext(LeaseKeepAliveResponse response) {
                        signals.add(new Signal.Response(response));
                    }

                    @Override
                    public void onError(Throwable failure) {
                        signals.add(new Signal.End(Status.fromThrowable(failure)));
                    }

                    @Override
                    public void onCompleted() {
                        signals.add(new Signal.End(Status.OK));
                    }
                });
    }

    public static KeepAliveCall open(ApiClient api) {
        return new KeepAliveCall(api);
    }

    /** Sends a keep-alive request without waiting for the response. */
    public void send(long lease) {
        requests.onNext(LeaseKeepAliveRequest.newBuilder().setID(lease).build());
    }

    /**
     * Returns the next response; fails on timeout.
     *
     * @throws io.grpc.StatusRuntimeException if the call ends
     */
    public LeaseKeepAliveResponse next() {
        return switch (take()) {
            case Signal.Response(LeaseKeepAliveResponse response) -> response;
            case Signal.End(Status status) -> throw status.asRuntimeException();
        };
    }

    /** Renews a lease and returns its TTL in seconds, or 0 if it does not exist. */
    public long renew(long lease) {
        send(lease);
        return next().getTTL();
    }

    /** Half-closes the call. */
    public void halfClose() {
        requests.onCompleted();
    }

    /** Waits for the call to end and returns its status; fails if a response arrives first. */
    public Status awaitEnd() {
        return switch (take()) {
            case Signal.Response(LeaseKeepAliveResponse response) ->
                throw new AssertionError("expected the end of the call, got: " + response);
            case Signal.End(Status status) -> status;
        };
    }

    private Signal take() {
        try {
            @Nullable Signal signal = signals.poll(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS);
            if (signal == null) {
                throw new AssertionError("no response within " + ApiClient.TIMEOUT_SECONDS + " s");
            }
            return signal;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for a response", e);
        }
    }

    @Override
    public void close() {
        requests.cancel("closed by the test", null);
    }
}
