/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.UpgradeHandler;
import dev.nightjar.wire.WireTls;
import dev.nightjar.wire.server.TestServer;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.server.WireServer.Encryption;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.Polling;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.ByteArrayOutputStream;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
class UpgradeTest {
    private static final String GREETING = "hello";

    /** Greets the client with its first bytes, and then echoes. */
    private static final class Echo extends ChannelInboundHandlerAdapter {
        private final EventLoop loop;

        Echo(EventLoop loop) {
            this.loop = loop;
        }

        @Override
        public void handlerAdded(ChannelHandlerContext ctx) {
            ctx.writeAndFlush(Unpooled.wrappedBuffer(Bytes.of(GREETING)));
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object bytes) {
            assertThat(loop.inEventLoop()).isTrue();
            ctx.writeAndFlush(bytes);
        }
    }

    /** The client's end of an upgraded connection. */
    private static final class Call extends SimpleChannelInboundHandler<ByteBuf> {
        final CompletableFuture<SimpleHttpClient.Response> response;
        final CompletableFuture<Channel> channel = new CompletableFuture<>();
        private final ByteArrayOutputStream received = new ByteArrayOutputStream();

        Call(EventLoops loops, SimpleHttpClient client, SocketAddress address, @Nullable SslContext tls, String path) {
            response = client.upgrade(
                    loops.all().getFirst(), new Destination(address), tls, path, Map.of("Upgrade", "echo"), this);
        }

        @Override
        public void handlerAdded(ChannelHandlerContext ctx) {
            channel.complete(ctx.channel());
        }

        @Override
        protected void channelRead0(ChannelHandlerContext ctx, ByteBuf bytes) {
            received.writeBytes(Bytes.of(bytes));
        }

        void assertEchoes(int bytes) {
            assertThat(response.join().status()).isEqualTo(101);
            byte[] sent = Bytes.random(new Random(1), bytes);
            channel.join().writeAndFlush(Unpooled.wrappedBuffer(sent));
            Polling.await().until(() -> received.size() == GREETING.length() + bytes);
            assertThat(received.toByteArray()).startsWith(Bytes.of(GREETING)).endsWith(sent);
        }
    }

    private static Call call(EventLoops loops, SocketAddress address, @Nullable SslContext tls, String path) {
        return new Call(loops, new SimpleHttpClient(loops, Runnable::run, 1000), address, tls, path);
    }

    private static WireServer.Builder addEcho(WireServer.Builder builder, EventLoops loops) {
        EventLoop other = loops.newDedicatedLoop("other").all().getFirst();
        return builder.upgrade(
                "echo",
                (request, _) -> request.uri().equals("/")
                        ? new UpgradeHandler.Accept(other, new Echo(other))
                        : new UpgradeHandler.Reject(412, "wrong – for good", Map.of("Path", request.uri())));
    }

    private static TestServer open(EventLoops loops) throws Exception {
        return TestServer.openOn(loops, builder -> addEcho(builder, loops));
    }

    private static InetSocketAddress named(String host, TestServer port) {
        return InetSocketAddress.createUnresolved(host, port.address().getPort());
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void connection_moves_to_another_event_loop_and_closes_with_the_server(boolean nio) throws Exception {
        try (var clientLoops = EventLoops.create(1)) {
            Call call;
            try (var port = open(nio ? EventLoops.createNio(1) : EventLoops.create(1))) {
                call = call(clientLoops, port.address(), null, "/");
                call.assertEchoes(2 << 20);
            }
            assertThat(call.channel.get().closeFuture().await(60, TimeUnit.SECONDS))
                    .isTrue();
        }
    }

    @Test
    void rejection_has_its_status_reason_and_headers() throws Exception {
        try (var port = open(EventLoops.create(1))) {
            Call call = call(port.loops, port.address(), null, "/other");

            assertThat(call.response.get().status()).isEqualTo(412);
            assertThat(call.response.get().body()).isEqualTo("wrong – for good");
            assertThat(call.response.get().headers().get("Path")).isEqualTo("/other");
            assertThat(call.channel).isNotDone();
        }
    }

    @Test
    void host_name_is_resolved() throws Exception {
        try (var port = open(EventLoops.create(1))) {
            call(port.loops, named("localhost", port), null, "/").assertEchoes(1);

            assertThatThrownBy(call(port.loops, named("nowhere.invalid", port), null, "/").response::get)
                    .hasMessageContaining("nowhere.invalid");
        }
    }

    @Test
    void calls_share_a_pending_lookup_but_not_a_finished_one() throws Exception {
        try (var port = open(EventLoops.create(1))) {
            BlockingQueue<Runnable> lookups = new LinkedBlockingQueue<>();
            var client = new SimpleHttpClient(port.loops, lookups::add, 1000);
            Supplier<Call> byName = () -> new Call(port.loops, client, named("localhost", port), null, "/");
            List<Call> calls = List.of(byName.get(), byName.get());
            call(port.loops, port.address(), null, "/").assertEchoes(1); // same event loop, so the others have started
            assertThat(lookups).hasSize(1);

            lookups.remove().run();
            calls.forEach(call -> call.assertEchoes(1));

            lookups.forEach(Runnable::run); // a slow connect repeats the lookup
            lookups.clear();
            var _ = byName.get();
            assertThat(lookups.poll(60, TimeUnit.SECONDS)).isNotNull();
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
        SslContextBuilder client = SslContextBuilder.forClient();
        SslContext untrusting = client.build();
        SslContext trusting = client.trustManager(certificate.getCertificate()).build();
        try (var others = EventLoops.create(1);
                var port = TestServer.open(Encryption.REQUIRED, () -> server, builder -> addEcho(builder, others))) {
            call(port.loops, named("localhost", port), trusting, "/").assertEchoes(300_000);

            assertThatThrownBy(call(port.loops, named("localhost", port), untrusting, "/").response::get)
                    .hasStackTraceContaining("SSLHandshakeException");
            assertThatThrownBy(call(port.loops, named("127.0.0.1", port), trusting, "/").response::get)
                    .as("a certificate for another name")
                    .hasStackTraceContaining("SSLHandshakeException");
        }
    }
}
