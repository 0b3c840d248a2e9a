/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.BytesCall;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.HandlerRegistry;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A gRPC proxy in front of a member of the source, which shows each request to a test before it is sent on. Thread-safe. */
final class SourceProxy implements AutoCloseable {
    /** Called on a thread of the call, and may block it. A request is sent on even if its client has gone meanwhile. */
    @FunctionalInterface
    interface RequestListener {
        void onRequest(String method, byte[] request);
    }

    private final Channel source;
    private final RequestListener listener;
    private final Server server;

    SourceProxy(ApiClient source, RequestListener listener) throws IOException {
        this.source = source.channel();
        this.listener = listener;
        server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .permitKeepAliveTime(1, TimeUnit.SECONDS)
                .fallbackHandlerRegistry(new HandlerRegistry() {
                    @Override
                    public ServerMethodDefinition<?, ?> lookupMethod(String name, @Nullable String authority) {
                        MethodDescriptor<byte[], byte[]> method = MethodDescriptor.newBuilder(
                                        BytesCall.BYTES, BytesCall.BYTES)
                                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                                .setFullMethodName(name)
                                .build();
                        return ServerMethodDefinition.create(method, SourceProxy.this::forward);
                    }
                })
                .build()
                .start();
    }

    String endpoint() {
        return "127.0.0.1:" + server.getPort();
    }

    private ServerCall.Listener<byte[]> forward(ServerCall<byte[], byte[]> call, Metadata headers) {
        MethodDescriptor<byte[], byte[]> method = call.getMethodDescriptor();
        Context previous = Context.ROOT.attach(); // or the client's death would cancel the call
        ClientCall<byte[], byte[]> upstream = source.newCall(method, CallOptions.DEFAULT);
        Context.ROOT.detach(previous);
        call.sendHeaders(new Metadata());
        upstream.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(byte[] response) {
                        call.sendMessage(response);
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        call.close(status, trailers);
                    }
                },
                headers);
        upstream.request(Integer.MAX_VALUE);
        call.request(Integer.MAX_VALUE);
        return new ServerCall.Listener<>() {
            private boolean halfClosed;

            @Override
            public void onMessage(byte[] request) {
                listener.onRequest(method.getFullMethodName(), request);
                upstream.sendMessage(request);
            }

            @Override
            public void onHalfClose() {
                halfClosed = true;
                upstream.halfClose();
            }

            @Override
            public void onCancel() {
                if (!halfClosed) {
                    upstream.cancel("the client has gone", null);
                }
            }
        };
    }

    @Override
    public void close() {
        server.shutdownNow();
    }
}
