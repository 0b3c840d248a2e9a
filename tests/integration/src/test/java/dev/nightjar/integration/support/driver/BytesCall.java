/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import com.google.protobuf.Descriptors;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Calls any gRPC method with arbitrary bytes as request messages. */
public final class BytesCall extends ClientCall.Listener<byte[]> {
    /** Passes message bytes through unchanged. */
    public static final MethodDescriptor.Marshaller<byte[]> BYTES = new MethodDescriptor.Marshaller<>() {
        @Override
        public InputStream stream(byte[] value) {
            return new ByteArrayInputStream(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
            try {
                return stream.readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    };

    /** The final status of a call and its last response, if any. */
    public record Outcome(Status status, byte @Nullable [] response) {}

    private final CompletableFuture<Outcome> outcome = new CompletableFuture<>();
    private byte @Nullable [] response;

    private BytesCall() {}

    /**
     * Starts a call, sends the requests and half-closes it.
     *
     * @param timeout the gRPC deadline of the call
     */
    public static CompletableFuture<Outcome> start(
            Channel channel,
            Descriptors.MethodDescriptor method,
            Metadata headers,
            Duration timeout,
            List<byte[]> requests) {
        String name =
                MethodDescriptor.generateFullMethodName(method.getService().getFullName(), method.getName());
        CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
        return start(channel, name, headers, options, requests);
    }

    /** Starts a call of the method with this full name, sends the requests and half-closes it. */
    public static CompletableFuture<Outcome> start(
            Channel channel, String method, Metadata headers, CallOptions options, List<byte[]> requests) {
        // Declared as bidirectional streaming so that the client does not check message counts.
        MethodDescriptor<byte[], byte[]> descriptor = MethodDescriptor.<byte[], byte[]>newBuilder()
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .setFullMethodName(method)
                .setRequestMarshaller(BYTES)
                .setResponseMarshaller(BYTES)
                .build();
        ClientCall<byte[], byte[]> call = channel.newCall(descriptor, options);
        BytesCall listener = new BytesCall();
        call.start(listener, headers);
        call.request(Integer.MAX_VALUE);
        requests.forEach(call::sendMessage);
        call.halfClose();
        return listener.outcome;
    }

    @Override
    public void onMessage(byte[] message) {
        response = message;
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
        outcome.complete(new Outcome(status, response));
    }
}
