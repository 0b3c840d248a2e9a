/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.server.WireServer.ListenException;
import dev.nightjar.wire.testing.Bytes;
import dev.nightjar.wire.testing.EchoHandlers;
import dev.nightjar.wire.testing.H2Client;
import dev.nightjar.wire.testing.ResponseCollector;
import io.grpc.CallOptions;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import io.netty.channel.EventLoop;
import io.netty.channel.unix.DomainSocketAddress;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests binding, draining and closing a server. */
class LifecycleTest {

    @Test
    void address_in_use_is_reported_in_etcd_format() throws Exception {
        try (var port = TestServer.open();
                var loops = EventLoops.create(1)) {
            var address = port.address();
            var failure = catchThrowableOfType(
                    ListenException.class,
                    () -> WireServer.builder(loops).listen(address).start());
            assertThat(failure)
                    .hasMessage("listen tcp 127.0.0.1:" + address.getPort() + ": bind: address already in use");
            assertThat(failure.address()).isEqualTo(address);
        }
    }

    @Test
    void address_in_use_is_reported_identically_on_nio() throws Exception {
        try (var port = TestServer.open();
                var loops = EventLoops.createNio(1)) {
            var address = port.address();
            assertThatThrownBy(() -> WireServer.builder(loops).listen(address).start())
                    .isInstanceOf(ListenException.class)
                    .hasMessage("listen tcp 127.0.0.1:" + address.getPort() + ": bind: address already in use");
        }
    }

    @Test
    void bind_failure_unbinds_earlier_addresses(@TempDir Path dir) throws Exception {
        try (var port = TestServer.open();
                var loops = EventLoops.create(1)) {
            var busy = port.address();
            Path file = dir.resolve("socket");
            var first = new DomainSocketAddress(file.toString());
            assertThatThrownBy(() ->
                            WireServer.builder(loops).listen(first).listen(busy).start())
                    .isInstanceOf(ListenException.class)
                    .hasMessageContaining(":" + busy.getPort());
            assertThatThrownBy(() ->
                            SocketChannel.open(UnixDomainSocketAddress.of(file)).close())
                    .isInstanceOf(SocketException.class);
        }
    }

    @Test
    void unresolved_listen_address_is_rejected() {
        try (var loops = EventLoops.create(1)) {
            assertThatThrownBy(() -> WireServer.builder(loops)
                            .listen(InetSocketAddress.createUnresolved("no-such-host.invalid", 1))
                            .start())
                    .isInstanceOf(ListenException.class)
                    .hasMessage("listen tcp no-such-host.invalid:1: lookup no-such-host.invalid: no such host");
        }
    }

    @Test
    void waiting_connections_are_accepted_in_one_iteration() throws Exception {
        var accepted = new AtomicInteger();
        var observer = new WireObserver() {
            @Override
            public void connectionCountChanged(int delta) {
                accepted.addAndGet(delta);
            }
        };
        List<SocketChannel> clients = new ArrayList<>();
        try (var loops = EventLoops.create(1)) {
            var server = WireServer.builder(loops)
                    .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                    .observer(observer)
                    .start();
            EventLoop loop = loops.all().getFirst();
            var count = new CompletableFuture<Integer>();
            loop.submit(() -> {
                        while (clients.size() < 40) {
                            clients.add(SocketChannel.open(server.addresses().getFirst()));
                        }
                        afterPolls(loop, 3, () -> count.complete(accepted.get()));
                        return true;
                    })
                    .get();

            assertThat(count.get()).isEqualTo(40);
        } finally {
            for (SocketChannel client : clients) {
                client.close();
            }
        }
    }

    private static void afterPolls(EventLoop loop, int polls, Runnable task) {
        var _ = loop.schedule(polls == 1 ? task : () -> afterPolls(loop, polls - 1, task), 0, TimeUnit.NANOSECONDS);
    }

    @Test
    void event_loop_threads_are_named() throws Exception {
        try (var loops = EventLoops.create(3)) {
            assertThat(loops.all()).hasSize(3);
            for (int i = 0; i < 3; i++) {
                String name = loops.all()
                        .get(i)
                        .submit(() -> Thread.currentThread().getName())
                        .get(60, TimeUnit.SECONDS);
                assertThat(name).isEqualTo("nightjar-loop-" + i);
            }
        }
    }

    @Test
    void connections_are_spread_over_all_event_loops() throws Exception {
        var loops = EventLoops.create(2);
        try (var port = TestServer.openOn(loops, builder -> builder)) {
            for (int i = 0; i < 8; i++) {
                port.rawClient().sendPreface().headers(1, H2Client.grpc("/test.Echo/Hang"), false);
            }
            var used = new HashSet<Object>();
            for (int i = 0; i < 8; i++) {
                RawCall call = port.echo.calls.poll(60, TimeUnit.SECONDS);
                assertThat(call).isNotNull();
                used.add(call.eventLoop());
            }
            assertThat(used).hasSize(2);
        }
    }

    @Test
    void unix_socket_replaces_a_stale_file(@TempDir Path dir) throws Exception {
        for (boolean epoll : new boolean[] {true, false}) {
            Path file = dir.resolve("socket");
            try (var stale = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
                stale.bind(UnixDomainSocketAddress.of(file));
            }
            assertThat(Files.exists(file)).isTrue();
            EventLoops loops = epoll ? EventLoops.create(1) : EventLoops.createNio(1);
            var address = new DomainSocketAddress(file.toString());
            try (var port = TestServer.openOn(loops, builder -> builder.listen(address))) {
                assertThat(port.server.addresses()).hasSize(2).contains(address);
                assertThat(get(file)).startsWith("HTTP/1.1 404 ");
            }
            assertThat(Files.exists(file))
                    .as("socket file is removed on shutdown")
                    .isFalse();
        }
    }

    private static String get(Path file) throws Exception {
        try (var client = SocketChannel.open(UnixDomainSocketAddress.of(file))) {
            client.write(ByteBuffer.wrap(
                    "GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n".getBytes(StandardCharsets.US_ASCII)));
            ByteBuffer response = ByteBuffer.allocate(4096);
            while (client.read(response) >= 0) {
                assertThat(response.hasRemaining()).isTrue();
            }
            return new String(response.array(), 0, response.position(), StandardCharsets.US_ASCII);
        }
    }

    @Test
    void stop_listening_keeps_open_connections() throws Exception {
        try (var port = TestServer.open()) {
            var client = port.rawClient().sendPreface();
            client.sync();
            port.server.stopListening();
            assertThatThrownBy(port::rawClient).isInstanceOf(ConnectException.class);
            client.call(1, "/test.Echo/Unary", Bytes.of("x"));
            assertThat(client.readResponse(1).status()).isEqualTo("0");
        }
    }

    @Test
    void graceful_shutdown_completes_open_and_in_flight_calls() throws Exception {
        try (var port = TestServer.open()) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Bidi"), false);
            client.sync();

            long startNanos = System.nanoTime();
            var done = port.server.shutdown(Duration.ofMinutes(1));
            H2Client.Frame first = client.await(H2Client.GOAWAY);
            assertThat(first.intAt(0)).isEqualTo(Integer.MAX_VALUE);
            client.call(3, "/test.Echo/Unary", Bytes.of("in flight"));
            H2Client.Frame ping = client.await(H2Client.PING);
            client.frame(H2Client.PING, H2Client.ACK, 0, ping.payload());
            boolean responded = false;
            int lastStream = 0;
            while (lastStream == 0 || (lastStream == 3 && !responded)) {
                H2Client.Frame frame = client.next();
                responded |= frame.stream() == 3 && "0".equals(frame.headers().get("grpc-status"));
                lastStream = frame.type() == H2Client.GOAWAY ? frame.intAt(0) : lastStream;
            }
            if (lastStream != 3) { // legal only after the server has waited a second for the ping's acknowledgement
                assertThat(lastStream).isEqualTo(1);
                assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(Duration.ofSeconds(1));
            }
            assertThat(done).isNotDone();

            client.data(1, Bytes.framed(Bytes.of("last words")), true);
            assertThat(client.readResponse(1).status()).isEqualTo("0");
            client.awaitClose();
            done.get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    void calls_are_cancelled_when_the_grace_period_expires() throws Exception {
        try (var port = TestServer.open()) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Hang"), false);
            client.sync();
            var done = port.server.shutdown(Duration.ofMillis(100));
            client.awaitClose();
            done.get(60, TimeUnit.SECONDS);
            assertThat(port.echo.cancels.poll(60, TimeUnit.SECONDS)).isNotNull();
        }
    }

    @Test
    void shutdown_closes_idle_connections_immediately() throws Exception {
        try (var port = TestServer.open()) {
            var silent = port.rawClient();
            var h2 = port.rawClient().sendPreface();
            h2.sync();
            var done = port.server.shutdown(Duration.ofMinutes(1));
            silent.awaitClose();
            H2Client.Frame ping = h2.await(H2Client.PING);
            h2.frame(H2Client.PING, H2Client.ACK, 0, ping.payload());
            h2.awaitClose();
            done.get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    void shutdown_completes_if_the_ping_is_not_acknowledged() throws Exception {
        try (var port = TestServer.open()) {
            var client = port.rawClient().sendPreface();
            client.sync();
            var done = port.server.shutdown(Duration.ofMinutes(1));
            client.await(H2Client.PING);
            client.awaitClose();
            done.get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    void grpc_java_client_completes_its_call_during_shutdown() throws Exception {
        try (var port = TestServer.open()) {
            var channel = port.channel();
            var responses = new ResponseCollector();
            var requests =
                    ClientCalls.asyncBidiStreamingCall(channel.newCall(Bytes.BIDI, CallOptions.DEFAULT), responses);
            requests.onNext(Bytes.of("one"));
            assertThat(ClientCalls.blockingUnaryCall(channel, Bytes.UNARY, CallOptions.DEFAULT, new byte[1]))
                    .hasSize(1);
            var done = port.server.shutdown(Duration.ofMinutes(1));
            requests.onNext(Bytes.of("two"));
            requests.onCompleted();
            assertThat(responses.texts()).containsExactly("one", "two");
            done.get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    void handler_can_finish_in_a_later_task() throws Exception {
        try (var port = TestServer.open()) {
            var client = port.rawClient().sendPreface();
            client.headers(1, H2Client.grpc("/test.Echo/Hang"), true);
            RawCall call = port.echo.calls.poll(60, TimeUnit.SECONDS);
            assertThat(call).isNotNull();
            call.eventLoop().execute(() -> call.finish(Status.ABORTED.withDescription("later")));
            assertThat(client.readResponse(1).status()).isEqualTo("10");
            assertThat(port.echo.cancels).isEmpty();
        }
    }

    @Test
    void duplicate_and_malformed_method_names_are_rejected() throws Exception {
        try (var loops = EventLoops.create(1)) {
            var echo = new EchoHandlers();
            var builder = WireServer.builder(loops).addMethod("a.B/C", echo::unary);
            assertThatThrownBy(() -> builder.addMethod("a.B/C", echo::unary))
                    .isInstanceOf(IllegalArgumentException.class);
            assertThatThrownBy(() -> WireServer.builder(loops)
                            .addMethod("/a.B/C", echo::unary)
                            .start())
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }
}
