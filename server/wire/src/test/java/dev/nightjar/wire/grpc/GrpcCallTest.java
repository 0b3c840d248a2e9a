/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.EchoHandlers;
import dev.nightjar.wire.testing.Limits;
import dev.nightjar.wire.testing.ResponseCollector;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the four gRPC call types, cancellation and errors with the grpc-java client. */
class GrpcCallTest {

    private final TestServer port =
            TestServer.open(builder -> builder.limits(Limits.with(b -> b.maxMessageBytes(5 * 1024 * 1024))));
    private final ManagedChannel channel = port.channel(builder -> builder.maxInboundMessageSize(64 << 20));

    @AfterEach
    void close() throws Exception {
        port.close();
    }

    private byte[] unary(MethodDescriptor<byte[], byte[]> method, byte[] request) {
        return ClientCalls.blockingUnaryCall(channel, method, CallOptions.DEFAULT, request);
    }

    private StatusRuntimeException failure(MethodDescriptor<byte[], byte[]> method, byte[] request) {
        return catchThrowableOfType(StatusRuntimeException.class, () -> unary(method, request));
    }

    @Test
    void unary_call_returns_its_response() {
        assertThat(Bytes.text(unary(Bytes.UNARY, Bytes.of("hello")))).isEqualTo("hello");
        assertThat(unary(Bytes.UNARY, new byte[0])).isEmpty();
    }

    @Test
    void four_mebibyte_message_round_trips() {
        byte[] large = Bytes.random(new Random(1), 4 << 20);
        assertThat(unary(Bytes.UNARY, large)).isEqualTo(large);
    }

    @Test
    void client_stream_delivers_all_messages() throws Exception {
        var responses = new ResponseCollector();
        var requests =
                ClientCalls.asyncClientStreamingCall(channel.newCall(Bytes.COLLECT, CallOptions.DEFAULT), responses);
        for (int i = 0; i < 1000; i++) {
            requests.onNext(new byte[i]);
        }
        requests.onCompleted();
        assertThat(responses.texts()).containsExactly("1000 499500");
    }

    @Test
    void server_stream_delivers_all_messages_in_order() {
        Iterator<byte[]> responses = ClientCalls.blockingServerStreamingCall(
                channel, Bytes.REPEAT, CallOptions.DEFAULT, Bytes.of("2000 1000"));
        for (int i = 0; i < 2000; i++) {
            byte[] message = responses.next();
            assertThat(message).hasSize(1000);
            assertThat(new String(message, 0, Integer.toString(i).length(), StandardCharsets.UTF_8))
                    .isEqualTo(Integer.toString(i));
        }
        assertThat(responses.hasNext()).isFalse();
    }

    @Test
    void bidi_stream_echoes_each_message() throws Exception {
        var responses = new ResponseCollector();
        var requests = ClientCalls.asyncBidiStreamingCall(channel.newCall(Bytes.BIDI, CallOptions.DEFAULT), responses);
        List<String> sent = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            sent.add("message " + i);
            requests.onNext(Bytes.of(sent.getLast()));
        }
        requests.onCompleted();
        assertThat(responses.texts()).isEqualTo(sent);
    }

    @Test
    void half_close_does_not_end_the_response_stream() throws Exception {
        var responses = new ResponseCollector();
        var requests =
                ClientCalls.asyncBidiStreamingCall(channel.newCall(Bytes.LINGER, CallOptions.DEFAULT), responses);
        requests.onNext(Bytes.of("one"));
        requests.onCompleted();
        assertThat(responses.texts()).containsExactly("one", "after 1", "after 2", "after 3");
    }

    @Test
    void concurrent_calls_receive_their_own_responses() throws Exception {
        List<Future<byte[]>> calls = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            byte[] request = new byte[10_000];
            Arrays.fill(request, (byte) i);
            calls.add(ClientCalls.futureUnaryCall(channel.newCall(Bytes.UNARY, CallOptions.DEFAULT), request));
        }
        for (int i = 0; i < 100; i++) {
            byte[] response = calls.get(i).get(60, TimeUnit.SECONDS);
            assertThat(response).hasSize(10_000).containsOnly((byte) i);
        }
    }

    @Test
    void status_description_preserves_any_character() {
        String text = "50% of ünïcode\n and \"quotes\" \u2603 \ud83d\ude00";
        StatusRuntimeException failure = failure(Bytes.FAIL, Bytes.of("9 " + text));
        assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
        assertThat(failure.getStatus().getDescription()).isEqualTo(text);
    }

    @Test
    void every_status_code_is_preserved() {
        for (Status.Code code : Status.Code.values()) {
            if (code != Status.Code.OK) {
                Status status =
                        failure(Bytes.FAIL, Bytes.of(code.value() + " because")).getStatus();
                assertThat(status.getCode()).isEqualTo(code);
                assertThat(status.getDescription()).isEqualTo("because");
            }
        }
    }

    @Test
    void unknown_method_or_service_is_unimplemented() {
        assertThat(failure(Bytes.method("Nothing", MethodType.UNARY), Bytes.of("x"))
                        .getStatus())
                .extracting(Status::getCode, Status::getDescription)
                .containsExactly(Status.Code.UNIMPLEMENTED, "unknown method Nothing for service test.Echo");
        assertThat(failure(Bytes.method("test.Other", "Unary", MethodType.UNARY), Bytes.of("x"))
                        .getStatus())
                .extracting(Status::getCode, Status::getDescription)
                .containsExactly(Status.Code.UNIMPLEMENTED, "unknown service test.Other");
    }

    @Test
    void handler_exception_fails_only_its_call() throws Exception {
        assertThat(failure(Bytes.THROW, Bytes.of("x")).getStatus().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(port.echo.cancels.poll(60, TimeUnit.SECONDS)).isNotNull();
        assertThat(Bytes.text(unary(Bytes.UNARY, Bytes.of("still there")))).isEqualTo("still there");
    }

    @Test
    void client_cancellation_reaches_the_handler() throws Exception {
        var call = channel.newCall(Bytes.HANG, CallOptions.DEFAULT);
        ClientCalls.asyncBidiStreamingCall(call, new ResponseCollector()).onNext(Bytes.of("x"));
        assertThat(port.echo.calls.poll(60, TimeUnit.SECONDS)).isNotNull();
        call.cancel("enough", null);
        Status seen = port.echo.cancels.poll(60, TimeUnit.SECONDS);
        assertThat(seen).isNotNull();
        assertThat(seen.getCode()).isEqualTo(Status.Code.CANCELLED);
        assertThat(seen.getDescription()).isEqualTo("context canceled");
        assertThat(port.echo.cancels).isEmpty();
    }

    @Test
    void disconnect_cancels_all_calls() throws Exception {
        var doomed = port.channel();
        for (int i = 0; i < 10; i++) {
            ClientCalls.asyncBidiStreamingCall(doomed.newCall(Bytes.HANG, CallOptions.DEFAULT), new ResponseCollector())
                    .onNext(Bytes.of("x"));
        }
        for (int i = 0; i < 10; i++) {
            assertThat(port.echo.calls.poll(60, TimeUnit.SECONDS)).isNotNull();
        }
        doomed.shutdownNow();
        for (int i = 0; i < 10; i++) {
            assertThat(port.echo.cancels.poll(60, TimeUnit.SECONDS)).isNotNull();
        }
    }

    @Test
    void send_and_finish_after_cancellation_have_no_effect() throws Exception {
        var call = channel.newCall(Bytes.HANG, CallOptions.DEFAULT);
        ClientCalls.asyncBidiStreamingCall(call, new ResponseCollector()).onNext(Bytes.of("x"));
        RawCall server = port.echo.calls.poll(60, TimeUnit.SECONDS);
        assertThat(server).isNotNull();
        call.cancel("enough", null);
        assertThat(port.echo.cancels.poll(60, TimeUnit.SECONDS)).isNotNull();
        var done = new CountDownLatch(1);
        server.eventLoop().execute(() -> {
            EchoHandlers.send(server, Bytes.of("late"));
            server.finish(Status.OK);
            done.countDown();
        });
        assertThat(done.await(60, TimeUnit.SECONDS)).isTrue();
        assertThat(Bytes.text(unary(Bytes.UNARY, Bytes.of("fine")))).isEqualTo("fine");
    }

    @Test
    void gzip_round_trips() {
        byte[] request = Bytes.of("compress me ".repeat(1000));
        byte[] response = ClientCalls.blockingUnaryCall(
                channel, Bytes.UNARY, CallOptions.DEFAULT.withCompression("gzip"), request);
        assertThat(response).isEqualTo(request);
        byte[] small = ClientCalls.blockingUnaryCall(
                channel, Bytes.UNARY, CallOptions.DEFAULT.withCompression("gzip"), Bytes.of("small"));
        assertThat(Bytes.text(small)).isEqualTo("small");
    }

    @Test
    void oversized_message_is_rejected_with_size_and_limit() {
        Status status = failure(Bytes.UNARY, new byte[5 * 1024 * 1024 + 1]).getStatus();
        assertThat(status.getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        assertThat(status.getDescription()).isEqualTo("grpc: received message larger than max (5242881 vs. 5242880)");
    }
}
