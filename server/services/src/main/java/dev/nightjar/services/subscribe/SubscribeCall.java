/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.ServerStreamCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser.TooManyElementsException;
import dev.nightjar.watch.WatcherMemory;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.grpc.StatusException;
import org.jspecify.annotations.Nullable;

/**
 * Validates and authorizes the request of a Subscribe call, and then leaves the call to a {@link Subscriber}. Confined
 * to the call's event loop.
 */
final class SubscribeCall extends ServerStreamCall<SubscribeRequest> {
    /** The heap beyond that of a watch stream. The watcher is charged until the call ends, so that no reset can fail. */
    private static final int SUBSCRIPTION_BYTES = 1 << 10;

    private final SubscribeContext context;
    private @Nullable Subscriber subscriber;

    SubscribeCall(RawCall call, Authorization authorization, SubscribeContext context) {
        super(call, authorization, SubscribeRequest.parser(), "a subscription");
        this.context = context;
    }

    @Override
    protected Status malformed(InvalidProtocolBufferException cause) {
        return Status.INVALID_ARGUMENT.withDescription(
                cause instanceof TooManyElementsException
                        ? "ranges: must have from 1 to " + SubscribeOptions.MAX_RANGES + " elements"
                        : "request: not a valid SubscribeRequest: " + cause.getMessage());
    }

    @Override
    protected void onRequest(SubscribeRequest request) {
        SubscribeOptions options;
        try {
            options = SubscribeOptions.of(request, context.maxKeyBytes());
        } catch (StatusException e) {
            finish(e.getStatus());
            return;
        }
        ApiError denied = authorization.check(options::checkRead);
        if (denied != null) {
            if (!retryAfterBarrier()) {
                fail(denied);
            }
        } else if (tryAddWatcher(WatcherMemory.bytesOf(options.keys()) + SUBSCRIPTION_BYTES)) {
            call.memory().request().release();
            subscriber = new Subscriber(call, authorization, options, context, this::finish);
            subscriber.open();
        }
    }

    @Override
    public void onWritable() {
        if (subscriber != null) {
            subscriber.advance();
        }
    }

    @Override
    protected void onClose(boolean ok) {
        if (subscriber != null) {
            subscriber.close();
        }
    }
}
