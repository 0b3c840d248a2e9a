/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.server.WireServer.Encryption;
import dev.nightjar.wire.testing.Bytes;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class StreamClientTest {

    private static final Duration LONG = Duration.ofMinutes(2);
    private static final int MAX_MESSAGE_BYTES = 2 << 20;
    private static final int SERVER_WINDOW_BYTES = 1 << 20;

    /** A client call that records its events. */
    private static final class Call implements ClientStream.Listener {
        final BlockingQueue<byte[]> messages = new LinkedBlockingQueue<>();
        final CompletableFuture<Status> closed = new CompletableFuture<>();
        final BlockingQueue<Integer> sent = new LinkedBlockingQueue<>();
        private final EventLoops loops;
        private final CompletableFuture<ClientStream> stream = new CompletableFuture<>();

        Call(EventLoops loops, StreamClient client, StreamClient.Target target) {
            this.loops = loops;
            loops.all()
                    .getFirst()
                    .execute(() -> stream.complete(client.open(loops.all().getFirst(), target, Map.of(), this)));
        }

        void send(byte[] message) {
            loops.all().getFirst().execute(() -> stream.join().send(Unpooled.wrappedBuffer(Bytes.framed(message))));
        }

        void close() {
            loops.all().getFirst().execute(() -> stream.join().close());
        }

        byte[] next() throws InterruptedException {
            byte[] message = messages.poll(60, TimeUnit.SECONDS);
            assertThat(message).isNotNull();
            return message == null ? new byte[0] : message;
        }

        @Override
        public void onMessage(ByteBuf message) {
            messages.add(Bytes.of(message));
        }

        @Override
        public void onSent(int bytes) {
            sent.add(bytes);
        }

        @Override
        public void onClosed(Status reason) {
            assertThat(closed.complete(reason)).as("onClosed is called once").isTrue();
        }
    }

    private static Call call(EventLoops loops, SocketAddress address, String method) {
        return call(loops, address, method, null);
    }

    private static Call call(EventLoops loops, SocketAddress address, String method, @Nullable SslContext tls) {
        return call(loops, new StreamClient.Target(address, "test.Echo/" + method, tls), LONG, LONG);
    }

    private static Call call(
            EventLoops loops, StreamClient.Target target, Duration openTimeout, Duration pingInterval) {
        var limits = new StreamClient.Limits(MAX_MESSAGE_BYTES, openTimeout, pingInterval);
        return new Call(loops, new StreamClient(loops, Runnable::run, limits), target);
    }

    private static Call call(TestServer port, String method) {
        return call(port.loops, port.address(), method);
    }

    @Test
    void messages_of_all_sizes_round_trip_in_order() throws Exception {
        for (EventLoops loops : List.of(EventLoops.create(1), EventLoops.createNio(1))) {
            try (var port = TestServer.openOn(loops, builder -> builder)) {
                Call call = call(port, "Bidi");
                var random = new Random(1);
                List<byte[]> sent = new ArrayList<>();
                for (int size : new int[] {0, 1, 16_379, 16_384, 70_000, MAX_MESSAGE_BYTES, 3}) {
                    sent.add(Bytes.random(random, size));
                    call.send(sent.getLast());
                }
                for (byte[] message : sent) {
                    assertThat(call.next()).isEqualTo(message);
                }
                call.close();
                assertThat(call.closed.get(60, TimeUnit.SECONDS).getDescription())
                        .isEqualTo("closed locally");
            }
        }
    }

    @Test
    void expanded_window_allows_more_bytes_in_flight() throws Exception {
        RawHandler stalled = (call, _) -> {
            call.expandWindow(8 * SERVER_WINDOW_BYTES);
            call.setAutoRead(false);
            return RawCall.Listener.NOOP;
        };
        try (var port =
                TestServer.openOn(EventLoops.create(1), builder -> builder.addMethod("test.Echo/Stalled", stalled))) {
            Call call = call(port, "Stalled");
            for (int i = 0; i < 4; i++) {
                call.send(new byte[SERVER_WINDOW_BYTES]);
                assertThat(call.sent.poll(60, TimeUnit.SECONDS)).isNotNull();
            }
            assertThat(call.closed).isNotDone();
        }
    }

    @Test
    void host_name_is_resolved() throws Exception {
        try (var port = TestServer.open()) {
            var byName = InetSocketAddress.createUnresolved(
                    "localhost", port.address().getPort());
            Call call = call(port.loops, byName, "Bidi");
            call.send(Bytes.of("a"));
            assertThat(call.next()).isEqualTo(Bytes.of("a"));
            Call unresolvable = call(port.loops, InetSocketAddress.createUnresolved("nowhere.invalid", 1), "Bidi");
            assertThat(unresolvable.closed.get(60, TimeUnit.SECONDS).getDescription())
                    .contains("nowhere.invalid");
        }
    }

    @Test
    void calls_share_a_pending_lookup_but_not_a_finished_one() throws Exception {
        try (var port = TestServer.open()) {
            BlockingQueue<Runnable> lookups = new LinkedBlockingQueue<>();
            var client =
                    new StreamClient(port.loops, lookups::add, new StreamClient.Limits(MAX_MESSAGE_BYTES, LONG, LONG));
            var byName = InetSocketAddress.createUnresolved(
                    "localhost", port.address().getPort());
            var target = new StreamClient.Target(byName, "test.Echo/Bidi", null);
            List<Call> calls = List.of(new Call(port.loops, client, target), new Call(port.loops, client, target));
            Call byAddress = call(port, "Bidi"); // same event loop, so the other two have started when it responds
            byAddress.send(Bytes.of("a"));
            assertThat(byAddress.next()).isEqualTo(Bytes.of("a"));

            assertThat(lookups).hasSize(1);
            lookups.remove().run();
            for (Call call : calls) {
                call.send(Bytes.of("b"));
                assertThat(call.next()).isEqualTo(Bytes.of("b"));
            }

            lookups.forEach(Runnable::run); // a slow connect repeats the lookup
            lookups.clear();
            var _ = new Call(port.loops, client, target);
            assertThat(lookups.poll(60, TimeUnit.SECONDS)).isNotNull();
        }
    }

    @Test
    void server_status_is_reported() throws Exception {
        try (var port = TestServer.open()) {
            Call call = call(port, "Fail");
            call.send(Bytes.of("9 100% wrong + late – for good"));
            Status status = call.closed.get(60, TimeUnit.SECONDS);
            assertThat(status.getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
            assertThat(status.getDescription()).isEqualTo("100% wrong + late – for good");
            assertThat(call(port, "Nothing").closed.get(60, TimeUnit.SECONDS).getCode())
                    .isEqualTo(Status.Code.UNIMPLEMENTED);
        }
    }

    @Test
    void stopped_or_absent_server_is_unavailable() throws Exception {
        try (var loops = EventLoops.create(1)) {
            Call call;
            SocketAddress address;
            try (var port = TestServer.open()) {
                address = port.address();
                call = call(loops, address, "Bidi");
                call.send(Bytes.of("a"));
                assertThat(call.next()).isNotEmpty();
            }
            assertThat(call.closed.get(60, TimeUnit.SECONDS).getCode()).isEqualTo(Status.Code.UNAVAILABLE);
            assertThat(call(loops, address, "Bidi")
                            .closed
                            .get(60, TimeUnit.SECONDS)
                            .getDescription())
                    .contains("Connection refused");
        }
    }

    @Test
    void unresponsive_server_times_out() throws Exception {
        try (var loops = EventLoops.create(1);
                var silent = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
            var target = new StreamClient.Target(silent.getLocalSocketAddress(), "test.Echo/Bidi", null);
            Duration shortTimeout = Duration.ofMillis(50);
            assertThat(call(loops, target, shortTimeout, LONG)
                            .closed
                            .get(60, TimeUnit.SECONDS)
                            .getDescription())
                    .isEqualTo("timed out opening the stream");
            assertThat(call(loops, target, LONG, shortTimeout)
                            .closed
                            .get(60, TimeUnit.SECONDS)
                            .getDescription())
                    .isEqualTo("keepalive timeout");
        }
    }

    @Test
    void oversized_message_fails_the_call_before_delivery() throws Exception {
        try (var port = TestServer.open()) {
            Call call = call(port, "Flood");
            call.send(Bytes.of(Integer.toString(MAX_MESSAGE_BYTES + 1)));
            assertThat(call.closed.get(60, TimeUnit.SECONDS).getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
            assertThat(call.messages).isEmpty();
        }
    }

    @Test
    void sends_respect_the_server_window() throws Exception {
        try (var port = TestServer.open()) {
            Call slow = call(port, "Paused");
            for (int i = 0; i < 8; i++) {
                slow.send(new byte[(1 << 20) - 5]);
            }
            RawCall paused = port.echo.calls.poll(60, TimeUnit.SECONDS);
            assertThat(paused).isNotNull();
            Call other = call(port, "Bidi");
            other.send(new byte[MAX_MESSAGE_BYTES]);
            assertThat(other.next()).hasSize(MAX_MESSAGE_BYTES);
            assertThat(slow.sent).as("completed 1 MiB sends").hasSizeLessThanOrEqualTo(1);
            port.loops.all().getFirst().execute(() -> paused.setAutoRead(true));
            for (int i = 0; i < 8; i++) {
                assertThat(slow.sent.poll(60, TimeUnit.SECONDS)).isEqualTo(1 << 20);
            }
        }
    }

    @Test
    void tls_requires_a_trusted_certificate_for_the_host_name() throws Exception {
        X509Bundle certificate = new CertificateBuilder()
                .subject("CN=server")
                .addSanDnsName("localhost")
                .setIsCertificateAuthority(true)
                .ecp256()
                .buildSelfSigned();
        SslContext server = SslContextBuilder.forServer(
                        certificate.getKeyPair().getPrivate(), certificate.getCertificatePath())
                .applicationProtocolConfig(WireTls.alpn())
                .build();
        SslContextBuilder client = SslContextBuilder.forClient().applicationProtocolConfig(WireTls.alpn());
        SslContext untrusting = client.build();
        SslContext trusting = client.trustManager(certificate.getCertificate()).build();
        try (var port = TestServer.open(Encryption.REQUIRED, () -> server, builder -> builder)) {
            var address = InetSocketAddress.createUnresolved(
                    "localhost", port.address().getPort());
            Call call = call(port.loops, address, "Bidi", trusting);
            call.send(new byte[300_000]);
            assertThat(call.next()).hasSize(300_000);
            assertThat(call(port.loops, address, "Bidi", untrusting)
                            .closed
                            .get(60, TimeUnit.SECONDS)
                            .getCode())
                    .isEqualTo(Status.Code.UNAVAILABLE);
            var byAddress = InetSocketAddress.createUnresolved(
                    "127.0.0.1", port.address().getPort());
            assertThat(call(port.loops, byAddress, "Bidi", trusting)
                            .closed
                            .get(60, TimeUnit.SECONDS)
                            .getCode())
                    .as("a certificate for another name")
                    .isEqualTo(Status.Code.UNAVAILABLE);
        }
    }
}
