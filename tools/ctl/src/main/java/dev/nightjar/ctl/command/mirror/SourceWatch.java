/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.etcdserverpb.WatchProgressRequest;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.ctl.client.RpcErrors;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A watcher of the mirrored range, on its own stream. Failures are thrown as {@link ClusterException}. Not thread-safe.
 */
final class SourceWatch implements AutoCloseable {

    private final ClusterClient source;
    private final BlockingClientCall<WatchRequest, WatchResponse> call;

    /** Opens a watcher that accepts fragments, so that large revisions and catch-up batches need bounded memory. */
    SourceWatch(ClusterClient source, long startRevision) throws InterruptedException {
        this.source = source;
        WatchGrpc.WatchStub stub = source.connection().watch();
        this.call = ClientCalls.blockingBidiStreamingCall(
                stub.getChannel(), WatchGrpc.getWatchMethod(), stub.getCallOptions());
        send(WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder()
                        .setKey(source.range().key())
                        .setRangeEnd(source.range().end())
                        .setStartRevision(startRevision)
                        .setFragment(true)));
    }

    /** Requests a response without events that carries the current revision. A server ignores this during catch-up. */
    void requestProgress() throws InterruptedException {
        send(WatchRequest.newBuilder().setProgressRequest(WatchProgressRequest.getDefaultInstance()));
    }

    private void send(WatchRequest.Builder request) throws InterruptedException {
        try {
            var _ = call.write(request.build(), source.commandTimeout().toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            close();
            throw source.failure(Status.DEADLINE_EXCEEDED);
        } catch (StatusException e) {
            throw source.failure(e.getStatus());
        }
    }

    /** Returns the next event or progress response, or empty if none arrives in time. */
    Optional<WatchResponse> poll(Duration timeout) throws InterruptedException {
        WatchResponse response;
        try {
            response = call.read(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            return Optional.empty();
        } catch (StatusException e) {
            throw source.failure(e.getStatus());
        }
        if (response == null) {
            throw source.failure(ClusterException.Kind.TRANSIENT, "the watch stream ended");
        }
        source.checkCluster(response.getHeader());
        if (response.getCompactRevision() != 0) {
            throw source.failure(ClusterException.Kind.COMPACTED, RpcErrors.COMPACTED);
        }
        if (response.getCanceled()) {
            // A lasting cause, such as a revoked permission, also fails the reads that follow a reconnect.
            throw source.failure(
                    ClusterException.Kind.TRANSIENT, "the watch was canceled: " + response.getCancelReason());
        }
        return response.getCreated() ? Optional.empty() : Optional.of(response);
    }

    @Override
    public void close() {
        call.cancel("watch closed by the client", null);
    }
}
