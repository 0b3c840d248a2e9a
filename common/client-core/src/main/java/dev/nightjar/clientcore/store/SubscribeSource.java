/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.SubscriptionMessage.Reset;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/** One call of Nightjar's Subscribe RPC. */
final class SubscribeSource implements Source<SubscriptionMessage> {
    private final Call call;
    private final Messages messages;
    private @Nullable SubscriptionMessage first;

    SubscribeSource(Call call, Messages messages, @Nullable SubscriptionMessage first) {
        this.call = call;
        this.messages = messages;
        this.first = first;
    }

    /**
     * Opens a subscription, or falls back to list and watch if the server is etcd. It tries each time, because a cluster
     * may be migrated while its clients run.
     */
    static Source<SubscriptionMessage> open(
            Rpc rpc, Messages messages, Subscription subscription, boolean requireLeader) {
        boolean migrated = subscription.resumeToken().startsWith(ListAndWatch.TOKEN_PREFIX);
        SubscribeRequest request = messages.subscribe(migrated ? subscription.withResumeToken("") : subscription);
        try {
            Rpc.Response response = rpc.await(
                    Request.of(SubscriptionGrpc.getSubscribeMethod(), request, Request.Kind.STREAM, requireLeader)
                            .withMaxSilence(subscription.bookmarkInterval()));
            return new SubscribeSource(
                    response.call(),
                    messages,
                    migrated ? new Reset(Reset.Reason.DIVERGED) : messages.subscriptionMessage(response.message()));
        } catch (RpcException e) {
            if (e.status().getCode() != Status.Code.UNIMPLEMENTED) {
                throw rpc.convert(e);
            }
            return ListAndWatch.open(rpc, messages, subscription);
        }
    }

    @Override
    public void onChange(Runnable listener) {
        call.onChange(listener);
    }

    @Override
    public @Nullable SubscriptionMessage poll() {
        SubscriptionMessage next = first;
        first = null;
        while (next == null) {
            Status status = call.status();
            byte[] message = call.poll();
            if (message == null) {
                if (status != null) {
                    throw Errors.of(status);
                }
                return null;
            }
            next = messages.subscriptionMessage(message);
        }
        return next;
    }

    @Override
    public void checkOpen() {
        Status status = call.status();
        if (status != null) {
            throw Errors.of(status);
        }
    }

    @Override
    public void setPaused(boolean paused) {
        call.setPaused(paused);
    }

    @Override
    public void close() {
        call.cancel();
    }
}
