/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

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

/** One call of any method, with any bytes for its requests. Started by one thread, which may wait for the end. */
public final class BytesCall extends ClientCall.Listener<byte[]> {
    /** Messages as they are. */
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

    /** How a call ended, and the last response that came before. */
    public record Outcome(Status status, byte @Nullable [] response) {}

    private final CompletableFuture<Outcome> outcome = new CompletableFuture<>();
    private byte @Nullable [] response;

    private BytesCall() {}

    /**
     * Sends the requests and says that there are no more.
     *
     * @param limit the deadline that the server is told
     */
    public static CompletableFuture<Outcome> start(
            Channel channel,
            Descriptors.MethodDescriptor method,
            Metadata headers,
            Duration limit,
            List<byte[]> requests) {
        String name =
                MethodDescriptor.generateFullMethodName(method.getService().getFullName(), method.getName());
        CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(limit.toNanos(), TimeUnit.NANOSECONDS);
        return start(channel, name, headers, options, requests);
    }

    /** The same for a method given by its full name, with any options. */
    public static CompletableFuture<Outcome> start(
            Channel channel, String method, Metadata headers, CallOptions options, List<byte[]> requests) {
        // With streams both ways the client has no opinion on how many messages there should be.
        MethodDescriptor<byte[], byte[]> anything = MethodDescriptor.<byte[], byte[]>newBuilder()
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .setFullMethodName(method)
                .setRequestMarshaller(BYTES)
                .setResponseMarshaller(BYTES)
                .build();
        ClientCall<byte[], byte[]> call = channel.newCall(anything, options);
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
