/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.client;

import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * A single watcher on a dedicated stream. One thread reads it; any thread may cancel it.
 *
 * <p>The watcher is not resumed after a stream failure. Callers depend only on the current state of the keys and read
 * them again instead.
 */
public final class BlockingWatch implements AutoCloseable {

    private final Connection connection;
    private final BlockingClientCall<WatchRequest, WatchResponse> call;

    private BlockingWatch(Connection connection, BlockingClientCall<WatchRequest, WatchResponse> call) {
        this.connection = connection;
        this.call = call;
    }

    /** Sends the create request. A failure is reported by {@link #next}. */
    static BlockingWatch open(
            Connection connection,
            BlockingClientCall<WatchRequest, WatchResponse> call,
            WatchCreateRequest.Builder watcher,
            Duration timeout)
            throws InterruptedException {
        try {
            call.write(
                    WatchRequest.newBuilder().setCreateRequest(watcher).build(),
                    timeout.toNanos(),
                    TimeUnit.NANOSECONDS);
        } catch (TimeoutException | StatusException e) {
            call.cancel("could not send the watch request", e);
        }
        return new BlockingWatch(connection, call);
    }

    /**
     * Blocks until events arrive.
     *
     * @return the next response with events, or empty if the watch ended and the caller should read the keys again
     * @throws CtlException if the server rejects the watcher
     */
    public Optional<WatchResponse> next() throws InterruptedException {
        try {
            WatchResponse response = call.read();
            while (response != null && !response.getCanceled() && response.getEventsCount() == 0) {
                response = call.read();
            }
            if (response == null || response.getCanceled()) {
                checkRetryable(response);
                return Optional.empty();
            }
            return Optional.of(response);
        } catch (StatusException e) {
            if (RpcErrors.isStreamFailure(e.getStatus())) {
                return Optional.empty();
            }
            throw RpcErrors.failure(e);
        }
    }

    /** Throws unless the cancellation was caused by compaction or a stale token. */
    private void checkRetryable(@Nullable WatchResponse lastResponse) {
        if (lastResponse != null
                && lastResponse.getCompactRevision() == 0
                && !connection.tryReauthenticate(lastResponse.getCancelReason())) {
            throw new CtlException(ExitCode.ERROR, lastResponse.getCancelReason());
        }
    }

    /** Cancels the stream, which makes a blocked {@link #next} return empty. */
    public void cancel() {
        call.cancel("watch closed by the client", null);
    }

    @Override
    public void close() {
        cancel();
    }
}
