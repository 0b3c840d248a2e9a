/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.ResponseCollector;
import io.grpc.CallOptions;
import io.grpc.ClientInterceptors;
import io.grpc.Context;
import io.grpc.ForwardingServerCall;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests services and interceptors that are written against grpc-java's stubs. */
class ServerCallAdapterTest {

    private static final String SERVICE = "test.Service";
    private static final Metadata.Key<String> TEXT = Metadata.Key.of("x-text", Metadata.ASCII_STRING_MARSHALLER);
    private static final Metadata.Key<byte[]> BINARY = Metadata.Key.of("x-raw-bin", Metadata.BINARY_BYTE_MARSHALLER);
    private final LinkedBlockingQueue<String> threads = new LinkedBlockingQueue<>();
    private final LinkedBlockingQueue<String> ends = new LinkedBlockingQueue<>();
    private final TestServer port = TestServer.open(
            builder -> builder.addService(ServerInterceptors.intercept(definition(), new EchoMetadata())));
    private final ManagedChannel channel = port.channel();

    @AfterEach
    void close() throws IOException {
        port.close();
    }

    /** Echoes the request metadata in the response headers and trailers. */
    private static final class EchoMetadata implements ServerInterceptor {
        @Override
        public <Q, R> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
            var echo = new ForwardingServerCall.SimpleForwardingServerCall<>(call) {
                @Override
                public void sendHeaders(Metadata responseObserver) {
                    responseObserver.merge(custom(headers));
                    super.sendHeaders(responseObserver);
                }

                @Override
                public void close(Status status, Metadata trailers) {
                    trailers.merge(custom(headers));
                    super.close(status, trailers);
                }
            };
            return next.startCall(echo, headers);
        }

        private static Metadata custom(Metadata headers) {
            var custom = new Metadata();
            for (Metadata.Key<?> key : List.of(TEXT, BINARY)) {
                copy(key, headers, custom);
            }
            return custom;
        }

        private static <T> void copy(Metadata.Key<T> key, Metadata from, Metadata to) {
            Iterable<T> values = from.getAll(key);
            if (values != null) {
                values.forEach(value -> to.put(key, value));
            }
        }
    }

    private ServerServiceDefinition definition() {
        return ServerServiceDefinition.builder(SERVICE)
                .addMethod(
                        Bytes.method(SERVICE, "Unary", MethodType.UNARY),
                        ServerCalls.asyncUnaryCall((byte[] request, StreamObserver<byte[]> responseObserver) -> {
                            threads.add(Thread.currentThread().getName());
                            responseObserver.onNext(request);
                            responseObserver.onCompleted();
                        }))
                .addMethod(
                        Bytes.method(SERVICE, "Collect", MethodType.CLIENT_STREAMING),
                        ServerCalls.asyncClientStreamingCall(ServerCallAdapterTest::collect))
                .addMethod(
                        Bytes.method(SERVICE, "Repeat", MethodType.SERVER_STREAMING),
                        ServerCalls.asyncServerStreamingCall(ServerCallAdapterTest::repeat))
                .addMethod(
                        Bytes.method(SERVICE, "Bidi", MethodType.BIDI_STREAMING),
                        ServerCalls.asyncBidiStreamingCall(ServerCallAdapterTest::bidi))
                .addMethod(
                        Bytes.method(SERVICE, "Hang", MethodType.SERVER_STREAMING),
                        ServerCalls.asyncServerStreamingCall(this::hang))
                .addMethod(
                        Bytes.method(SERVICE, "Throw", MethodType.UNARY),
                        ServerCalls.asyncUnaryCall((byte[] request, StreamObserver<byte[]> responseObserver) -> {
                            throw request.length == 0
                                    ? new IllegalStateException("expected by the test")
                                    : Status.DATA_LOSS.withDescription("known").asRuntimeException();
                        }))
                .build();
    }

    private static StreamObserver<byte[]> collect(StreamObserver<byte[]> responseObserver) {
        return new StreamObserver<>() {
            private int count;

            @Override
            public void onNext(byte[] message) {
                count++;
            }

            @Override
            public void onError(Throwable failure) {}

            @Override
            public void onCompleted() {
                responseObserver.onNext(Bytes.of(Integer.toString(count)));
                responseObserver.onCompleted();
            }
        };
    }

    /** Sends the requested number of messages, respecting {@code isReady}. */
    private static void repeat(byte[] request, StreamObserver<byte[]> responseObserver) {
        var call = (ServerCallStreamObserver<byte[]>) responseObserver;
        int[] remaining = {Integer.parseInt(Bytes.text(request))};
        call.setOnReadyHandler(() -> {
            while (remaining[0] > 0 && call.isReady()) {
                remaining[0]--;
                call.onNext(new byte[10_000]);
                if (remaining[0] == 0) {
                    call.onCompleted();
                }
            }
        });
    }

    private static StreamObserver<byte[]> bidi(StreamObserver<byte[]> responseObserver) {
        return new StreamObserver<>() {
            @Override
            public void onNext(byte[] message) {
                responseObserver.onNext(message);
            }

            @Override
            public void onError(Throwable failure) {}

            @Override
            public void onCompleted() {
                responseObserver.onCompleted();
            }
        };
    }

    private void hang(byte[] request, StreamObserver<byte[]> responseObserver) {
        var call = (ServerCallStreamObserver<byte[]>) responseObserver;
        Context.current().addListener(context -> ends.add("context"), Runnable::run);
        call.setOnCancelHandler(() -> ends.add("cancel " + call.isCancelled()));
        threads.add(Context.current().getDeadline() == null ? "no deadline" : "deadline");
        call.onNext(Bytes.of("begun"));
    }

    private static byte[] unary(ManagedChannel channel, String method, byte[] request) {
        return ClientCalls.blockingUnaryCall(
                channel, Bytes.method(SERVICE, method, MethodType.UNARY), CallOptions.DEFAULT, request);
    }

    @Test
    void service_runs_on_the_event_loop() throws Exception {
        assertThat(Bytes.text(unary(channel, "Unary", Bytes.of("hello")))).isEqualTo("hello");
        assertThat(threads.poll(60, TimeUnit.SECONDS)).startsWith("nightjar-loop-");
    }

    @Test
    void client_and_bidi_streams_deliver_all_messages() throws Exception {
        var collected = new ResponseCollector();
        var requests = ClientCalls.asyncClientStreamingCall(
                channel.newCall(Bytes.method(SERVICE, "Collect", MethodType.CLIENT_STREAMING), CallOptions.DEFAULT),
                collected);
        for (int i = 0; i < 1000; i++) {
            requests.onNext(new byte[i]);
        }
        requests.onCompleted();
        assertThat(collected.texts()).containsExactly("1000");

        var echoed = new ResponseCollector();
        var chat = ClientCalls.asyncBidiStreamingCall(
                channel.newCall(Bytes.method(SERVICE, "Bidi", MethodType.BIDI_STREAMING), CallOptions.DEFAULT), echoed);
        List<String> sent = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            sent.add("message " + i);
            chat.onNext(Bytes.of(sent.getLast()));
        }
        chat.onCompleted();
        assertThat(echoed.texts()).isEqualTo(sent);
    }

    @Test
    void large_server_stream_respects_backpressure() throws Exception {
        Iterator<byte[]> responses = ClientCalls.blockingServerStreamingCall(
                channel,
                Bytes.method(SERVICE, "Repeat", MethodType.SERVER_STREAMING),
                CallOptions.DEFAULT,
                Bytes.of("5000"));
        for (int i = 0; i < 5000; i++) {
            assertThat(responses.next()).hasSize(10_000);
        }
        assertThat(responses.hasNext()).isFalse();
    }

    @Test
    void ascii_and_binary_metadata_round_trip_in_headers_and_trailers() throws Exception {
        var sent = new Metadata();
        sent.put(TEXT, "one");
        sent.put(TEXT, "two, three");
        sent.put(BINARY, new byte[] {0, -1, 127, 10});
        sent.put(BINARY, new byte[0]);
        var headers = new AtomicReference<Metadata>();
        var trailers = new AtomicReference<Metadata>();
        var intercepted = ClientInterceptors.intercept(
                channel,
                MetadataUtils.newAttachHeadersInterceptor(sent),
                MetadataUtils.newCaptureMetadataInterceptor(headers, trailers));
        ClientCalls.blockingUnaryCall(
                intercepted, Bytes.method(SERVICE, "Unary", MethodType.UNARY), CallOptions.DEFAULT, new byte[1]);
        for (Metadata received : List.of(headers.get(), trailers.get())) {
            assertThat(received.getAll(TEXT)).containsExactly("one", "two, three");
            assertThat(received.getAll(BINARY)).containsExactly(new byte[] {0, -1, 127, 10}, new byte[0]);
        }
    }

    @Test
    void cancellation_reaches_the_service_and_its_context() throws Exception {
        Context.CancellableContext context = Context.current().withCancellation();
        var method = Bytes.method(SERVICE, "Hang", MethodType.SERVER_STREAMING);
        context.run(() -> ClientCalls.asyncServerStreamingCall(
                channel.newCall(method, CallOptions.DEFAULT), new byte[1], new ResponseCollector()));
        assertThat(threads.poll(60, TimeUnit.SECONDS)).isEqualTo("no deadline");
        context.cancel(null);
        assertThat(List.of(
                        Objects.requireNonNull(ends.poll(60, TimeUnit.SECONDS)),
                        Objects.requireNonNull(ends.poll(60, TimeUnit.SECONDS))))
                .containsExactlyInAnyOrder("cancel true", "context");
    }

    @Test
    void deadline_is_propagated_and_enforced() throws Exception {
        // Connects first, so that connecting does not count against the deadline.
        assertThat(unary(channel, "Unary", new byte[1])).hasSize(1);
        assertThat(threads.poll(60, TimeUnit.SECONDS)).isNotNull();
        var method = Bytes.method(SERVICE, "Hang", MethodType.SERVER_STREAMING);
        Iterator<byte[]> responses = ClientCalls.blockingServerStreamingCall(
                channel, method, CallOptions.DEFAULT.withDeadlineAfter(2, TimeUnit.SECONDS), new byte[1]);
        var failure = catchThrowableOfType(StatusRuntimeException.class, () -> {
            while (responses.hasNext()) {
                responses.next();
            }
        });
        assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.DEADLINE_EXCEEDED);
        assertThat(threads.poll(60, TimeUnit.SECONDS)).isEqualTo("deadline");
        assertThat(ends.poll(60, TimeUnit.SECONDS)).isNotNull();
    }

    @Test
    void service_exceptions_become_statuses() throws Exception {
        var unexpected = catchThrowableOfType(StatusRuntimeException.class, () -> unary(channel, "Throw", new byte[0]));
        assertThat(unexpected.getStatus().getCode()).isEqualTo(Status.Code.UNKNOWN);
        var known = catchThrowableOfType(StatusRuntimeException.class, () -> unary(channel, "Throw", new byte[1]));
        assertThat(known.getStatus().getCode()).isEqualTo(Status.Code.DATA_LOSS);
        assertThat(known.getStatus().getDescription()).isEqualTo("known");
    }

    @Test
    void remote_address_and_authority_are_exposed() throws Exception {
        var seen = new LinkedBlockingQueue<Object>();
        ServerServiceDefinition service = ServerInterceptors.intercept(definition(), new ServerInterceptor() {
            @Override
            public <Q, R> ServerCall.Listener<Q> interceptCall(
                    ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
                seen.add(Objects.requireNonNull(call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR)));
                seen.add(Objects.requireNonNull(call.getAuthority()));
                return next.startCall(call, headers);
            }
        });
        try (var intercepted = TestServer.open(builder -> builder.addService(service))) {
            unary(intercepted.channel(), "Unary", new byte[1]);
            assertThat(seen.poll(60, TimeUnit.SECONDS)).asString().contains("127.0.0.1");
            assertThat(seen.poll(60, TimeUnit.SECONDS))
                    .asString()
                    .endsWith(":" + intercepted.address().getPort());
        }
    }
}
