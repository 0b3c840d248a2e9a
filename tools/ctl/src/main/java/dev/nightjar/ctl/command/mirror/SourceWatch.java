/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Status;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * A watcher of the mirrored range, on its own stream. Failures are thrown as {@link ClusterException}. Not thread-safe.
 */
final class SourceWatch implements AutoCloseable {

    private final ClusterClient source;
    private final Call call;
    private final Semaphore changed = new Semaphore(0);

    /** Opens a watcher. Its responses may be fragments, so that large revisions need bounded memory. */
    SourceWatch(ClusterClient source, long startRevision) {
        this.source = source;
        WatchRequest create = WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder()
                        .setKey(source.range().key())
                        .setRangeEnd(source.range().end())
                        .setStartRevision(startRevision))
                .build();
        call = source.send(Request.of(WatchGrpc.getWatchMethod(), create, Request.Kind.WATCH, true))
                .call();
        call.onChange(changed::release);
    }

    /** Requests a response without events that carries the current revision. A server may ignore this. */
    void requestProgress() {
        call.requestProgress();
    }

    /** Returns the next event or progress response, or empty if none arrives in time. */
    Optional<WatchResponse> poll(Duration timeout) throws InterruptedException {
        byte[] message;
        do {
            changed.drainPermits();
            Status status = call.status();
            message = call.poll();
            if (message == null && status != null) {
                throw source.failure(status);
            }
        } while (message == null && changed.tryAcquire(timeout.toNanos(), TimeUnit.NANOSECONDS));
        if (message == null) {
            return Optional.empty();
        }
        WatchResponse response = Rpc.parse(WatchResponse.parser(), message);
        source.checkCluster(response.getHeader());
        if (response.getCompactRevision() != 0) {
            throw source.failure(ClusterException.Kind.COMPACTED, Errors.COMPACTED);
        }
        if (response.getCanceled()) {
            // A lasting cause, such as a revoked permission, also fails the reads that follow a reconnect.
            throw source.failure(
                    ClusterException.Kind.TRANSIENT, "the watch was canceled: " + response.getCancelReason());
        }
        return Optional.of(response);
    }

    @Override
    public void close() {
        call.cancel();
    }
}
