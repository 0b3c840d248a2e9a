/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.TaskRunner;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.PeerException.Reason;
import dev.nightjar.peer.TestPeers.Peer;
import dev.nightjar.wire.UpgradeHandler;
import dev.nightjar.wire.outbound.Destination;
import dev.nightjar.wire.outbound.SimpleHttpClient;
import dev.nightjar.wire.server.WireServer;
import dev.nightjar.wire.testing.LogCapture;
import dev.nightjar.wire.testing.Polling;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
class PeerConnectionsTest {
    private static final MemberId ONE = new MemberId(1);
    private static final MemberId TWO = new MemberId(2);
    private static final Duration LONG = Duration.ofMinutes(2);

    @RegisterExtension
    final LogCapture log = LogCapture.of(PeerStatus.class);

    @RegisterExtension
    final LogCapture serviceLog = LogCapture.of(ChannelService.class);

    private final TestPeers peers = new TestPeers();

    @AfterEach
    void close() {
        peers.close();
    }

    private static ByteBuffer number(int value) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(0, value);
    }

    private static CompletableFuture<ByteBuffer> echo(MemberId from, ByteBuffer request) {
        return CompletableFuture.completedFuture(request);
    }

    private static CompletableFuture<ByteBuffer> send(Peer from, MemberId to, ByteBuffer request) {
        return from.network().send(to, PeerChannel.LOG, request, LONG);
    }

    private static PeerException failureOf(CompletableFuture<ByteBuffer> response) throws Exception {
        try {
            ByteBuffer unexpected = response.get(60, TimeUnit.SECONDS);
            throw new AssertionError("unexpected response " + unexpected);
        } catch (ExecutionException e) {
            return (PeerException) Objects.requireNonNull(e.getCause());
        }
    }

    /** Retries a request until it succeeds. */
    private static ByteBuffer sendWithRetry(Peer from, MemberId to, ByteBuffer request) {
        return Polling.await()
                .ignoreExceptionsMatching(e -> e instanceof PeerException || e.getCause() instanceof PeerException)
                .until(() -> send(from, to, request).get(60, TimeUnit.SECONDS), _ -> true);
    }

    private static void awaitConnection(Peer from, MemberId to, boolean expected) {
        Polling.await().until(() -> (from.network().connectedSinceNanos(to) != 0) == expected);
    }

    @Test
    void requests_arrive_in_order_and_responses_may_be_out_of_order() throws Exception {
        Peer one = peers.start(1);
        Peer two = peers.start(2);
        List<Integer> seen = new ArrayList<>();
        List<CompletableFuture<ByteBuffer>> open = new ArrayList<>();
        int count = 1000;
        two.network().serve(PeerChannel.LOG, (from, request) -> {
            assertThat(from).isEqualTo(ONE);
            seen.add(request.getInt());
            open.add(new CompletableFuture<>());
            if (seen.size() == count) {
                for (int i = count - 1; i >= 0; i--) {
                    open.get(i).complete(number(-seen.get(i)));
                }
            }
            return open.getLast();
        });
        List<CompletableFuture<ByteBuffer>> responses = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            responses.add(send(one, TWO, number(i)));
        }
        for (int i = 0; i < count; i++) {
            assertThat(responses.get(i).get(60, TimeUnit.SECONDS).getInt()).isEqualTo(-i);
        }
        assertThat(seen).isSorted().hasSize(count);
    }

    @Test
    void member_is_reached_after_restarting_on_another_port() throws Exception {
        Peer one = peers.start(1);
        assertThat(failureOf(send(one, TWO, number(1))).reason()).isEqualTo(Reason.UNREACHABLE);
        for (int run = 0; run < 2; run++) {
            Peer two = peers.start(2);
            two.network().serve(PeerChannel.LOG, PeerConnectionsTest::echo);
            assertThat(sendWithRetry(one, TWO, number(run))).isEqualTo(number(run));
            awaitConnection(one, TWO, true);
            two.close();
            awaitConnection(one, TWO, false);
            assertThat(failureOf(send(one, TWO, number(1))).reason()).isIn(Reason.UNREACHABLE, Reason.LOST);
        }
        assertThat(log.messages()).contains("peer became active", "peer became inactive (message send to peer failed)");
    }

    @Test
    void member_that_is_still_starting_does_not_report_an_address_as_unknown() throws Exception {
        peers.starting = true;
        Peer one = peers.start(1);

        assertThat(failureOf(send(one, TWO, number(1)))).hasMessageContaining(PeerProtocol.MEMBER_STARTING);
    }

    @Test
    void unresolvable_member_is_dialed_at_its_inbound_address() throws Exception {
        Peer _ = peers.start(2);
        int port = peers.urls(TWO).getFirst().port();
        peers.urls.put(TWO, List.of(ServerUrl.parse("http://two.invalid:" + port)));
        Peer one = peers.start(1);
        awaitConnection(one, TWO, true);
    }

    @Test
    void peer_exit_is_detected_immediately() throws Exception {
        Peer one = peers.start(1);
        List<MemberId> exited = new CopyOnWriteArrayList<>();
        one.network().setExitListener(exited::add);
        assertThat(failureOf(send(one, TWO, number(1))).reason())
                .as("a member that never connected")
                .isEqualTo(Reason.UNREACHABLE);
        Peer two = peers.start(2);
        awaitConnection(one, TWO, true);
        assertThat(exited).isEmpty();
        two.close();
        Polling.await().until(() -> !exited.isEmpty());
        assertThat(exited).containsExactly(TWO);
    }

    @Test
    void request_is_reported_lost_when_the_receiver_dies() throws Exception {
        Peer one = peers.start(1);
        Peer two = peers.start(2);
        var arrived = new CompletableFuture<ByteBuffer>();
        two.network().serve(PeerChannel.LOG, (from, request) -> {
            arrived.complete(request);
            return new CompletableFuture<>();
        });
        CompletableFuture<ByteBuffer> response = send(one, TWO, number(7));
        assertThat(arrived.get(60, TimeUnit.SECONDS).getInt()).isEqualTo(7);
        two.close();
        assertThat(failureOf(response).reason()).isEqualTo(Reason.LOST);
    }

    /** A stream from member 1 to member 2 on the log channel that sends arbitrary bytes. */
    private static final class RawStream implements FrameConnection.Listener {
        final CompletableFuture<SimpleHttpClient.Response> response;
        final CompletableFuture<Boolean> accepted = new CompletableFuture<>();
        final CompletableFuture<Throwable> closed = new CompletableFuture<>();
        private final EventLoop loop;
        private final FrameConnection connection = new FrameConnection(this);

        RawStream(TestPeers peers) {
            this(peers, PeerProtocol.VERSION);
        }

        RawStream(TestPeers peers, int version) {
            loop = peers.loops.all().getFirst();
            var url = peers.urls(TWO).getFirst();
            Map<String, String> headers = new HashMap<>(PeerProtocol.headers(
                    new PeerProtocol.Sender(TestPeers.CLUSTER, ONE), TWO, List.of(), ByteBuffer.allocate(0)));
            headers.put("nightjar-protocol", Integer.toString(version));
            response = new SimpleHttpClient(peers.loops, Runnable::run, 1000)
                    .upgrade(
                            loop,
                            new Destination(InetSocketAddress.createUnresolved(url.host(), url.port())),
                            null,
                            PeerProtocol.path(PeerChannel.LOG),
                            headers,
                            connection);
        }

        /** Returns once the bytes have been flushed. */
        void send(ByteBuf bytes) {
            accepted.join();
            loop.submit(() -> connection.write(bytes, false)).syncUninterruptibly();
            loop.submit(() -> {}).syncUninterruptibly();
        }

        void close() {
            loop.execute(connection::close);
        }

        @Override
        public void onFrame(ByteBuf frame) {
            if (frame.readLong() == 0 && frame.readByte() == PeerProtocol.ACCEPT) {
                accepted.complete(true);
            }
        }

        @Override
        public void onRead(int bufferedBytes) {}

        @Override
        public void onDisconnected(Throwable cause) {
            closed.complete(cause);
        }
    }

    @Test
    void reconnect_closes_the_previous_stream() throws Exception {
        Peer _ = peers.start(2);
        var previous = new RawStream(peers);
        previous.accepted.get();
        for (int i = 0; i < 3; i++) {
            var next = new RawStream(peers);
            next.accepted.get();
            assertThat(previous.closed.get(30, TimeUnit.SECONDS)).isNotNull();
            assertThat(next.closed).isNotDone();
            previous = next;
        }
    }

    @Test
    void frame_of_the_maximum_size_is_served_and_a_larger_one_closes_the_stream() throws Exception {
        Peer two = peers.start(2);
        BlockingQueue<Integer> seen = new LinkedBlockingQueue<>();
        two.network().serve(PeerChannel.LOG, (_, request) -> {
            seen.add(request.remaining());
            return new CompletableFuture<>();
        });
        var stream = new RawStream(peers);
        int bodyBytes = PeerProtocol.MAX_FRAME_BYTES - Long.BYTES;

        stream.send(PeerProtocol.request(1, ByteBuffer.allocate(bodyBytes)));
        assertThat(seen.take()).isEqualTo(bodyBytes);
        stream.send(Unpooled.copyInt(PeerProtocol.MAX_FRAME_BYTES + 1));

        assertThat(stream.closed.get(30, TimeUnit.SECONDS)).isNotNull();
    }

    @Test
    void silent_peer_is_disconnected_and_a_silent_port_times_out() throws Exception {
        try (TestPeers impatient = new TestPeers(Duration.ofSeconds(1), _ -> new PeerObserver.Traffic() {});
                ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Peer two = impatient.start(2);
            var stream = new RawStream(impatient);
            impatient.urls.put(ONE, List.of(ServerUrl.parse("http://localhost:" + silent.getLocalPort())));

            assertThat(failureOf(send(two, ONE, number(1)))).hasMessage("timed out opening the stream");
            assertThat(stream.closed.get()).isNotNull();
        }
    }

    @Test
    void blocked_replication_loop_takes_no_connections_until_it_resumes() throws Exception {
        try (TestPeers impatient = new TestPeers(Duration.ofSeconds(1), _ -> new PeerObserver.Traffic() {})) {
            Peer _ = impatient.start(2);
            impatient.urls.put(ONE, List.of(ServerUrl.parse("http://localhost:1")));
            var released = new CompletableFuture<Boolean>();
            impatient.replicationLoop.execute(released::join);
            List<RawStream> attempts = new ArrayList<>();
            try {
                Polling.await().until(() -> {
                    attempts.add(new RawStream(impatient));
                    return attempts.stream().anyMatch(attempt -> attempt.response.isDone());
                });
                assertThat(new RawStream(impatient).response.get().body()).contains("replication is blocked");
            } finally {
                released.complete(true);
            }
            Polling.await().until(() -> new RawStream(impatient).response.get().status() == 101);
        }
    }

    @Test
    void heartbeats_and_queries_continue_while_the_replication_loop_is_blocked() throws Exception {
        Peer one = peers.start(1);
        Peer two = peers.start(2);
        var blocked = new CompletableFuture<Boolean>();
        var released = new CompletableFuture<Boolean>();
        two.network().serve(PeerChannel.CONTROL, PeerConnectionsTest::echo);
        two.network().serve(PeerChannel.QUERIES, PeerConnectionsTest::echo);
        two.network().serve(PeerChannel.LOG, (from, request) -> {
            blocked.complete(true);
            released.join();
            return echo(from, request);
        });
        awaitConnection(one, TWO, true);
        CompletableFuture<ByteBuffer> append = send(one, TWO, number(1));
        try {
            blocked.get();
            for (PeerChannel channel : List.of(PeerChannel.CONTROL, PeerChannel.QUERIES)) {
                assertThat(one.network().send(TWO, channel, number(2), LONG).get(60, TimeUnit.SECONDS))
                        .isEqualTo(number(2));
            }
        } finally {
            released.complete(true);
        }
        assertThat(append.get()).isEqualTo(number(1));
    }

    @Test
    void dialing_a_secure_url_without_tls_fails_with_the_cause() throws Exception {
        Peer one = peers.start(1);
        peers.urls.put(TWO, List.of(ServerUrl.parse("https://localhost:1")));
        for (int i = 0; i < 2; i++) {
            assertThat(failureOf(send(one, TWO, number(i)))).hasMessage("no TLS");
        }
    }

    @Test
    void partial_request_is_never_delivered() throws Exception {
        Peer one = peers.start(1);
        Peer two = peers.start(2);
        BlockingQueue<Integer> seen = new LinkedBlockingQueue<>();
        two.network().serve(PeerChannel.LOG, (from, request) -> {
            seen.add(request.remaining());
            return echo(from, request);
        });
        var stream = new RawStream(peers);
        stream.send(Unpooled.buffer().writeInt(100).writeLong(1).writeZero(40));
        stream.close();
        stream.closed.get();

        assertThat(send(one, TWO, number(3)).get(60, TimeUnit.SECONDS)).isEqualTo(number(3));
        assertThat(seen).containsExactly(Integer.BYTES);
    }

    @Test
    void malformed_request_closes_only_its_own_stream() throws Exception {
        Peer one = peers.start(1);
        Peer two = peers.start(2);
        two.network().serve(PeerChannel.LOG, PeerConnectionsTest::echo);
        two.network().serve(PeerChannel.WRITES, PeerConnectionsTest::echo);
        var stream = new RawStream(peers);
        stream.send(Unpooled.wrappedBuffer(new byte[] {0, 0, 0, 3, 1, 2, 3}));

        assertThat(stream.closed.get(30, TimeUnit.SECONDS)).isNotNull();
        assertThat(one.network().send(TWO, PeerChannel.WRITES, number(3), LONG).get(60, TimeUnit.SECONDS))
                .isEqualTo(number(3));
    }

    /** Counts the traffic of all members by event and peer. */
    private static final class Counts implements PeerObserver {
        final Map<String, Long> all = new ConcurrentHashMap<>();

        long of(String key) {
            return all.getOrDefault(key, 0L);
        }

        @Override
        public Traffic forPeer(MemberId member) {
            return new Traffic() {
                private void add(String kind, long number) {
                    all.merge(kind + " " + member, number, Long::sum);
                }

                @Override
                public void onSent(int bytes) {
                    add("sent", bytes);
                }

                @Override
                public void onReceived(int bytes) {
                    add("received", bytes);
                }

                @Override
                public void onSendFailure() {
                    add("unsent", 1);
                }

                @Override
                public void onRoundTrip(long nanos) {
                    add("round trips", 1);
                    assertThat(nanos).isBetween(1L, TimeUnit.MINUTES.toNanos(1));
                }

                @Override
                public void onDisconnect() {
                    add("lost", 1);
                }
            };
        }
    }

    @Test
    void traffic_is_counted_on_both_sides() throws Exception {
        var counts = new Counts();
        try (var observed = new TestPeers(Duration.ofSeconds(5), counts)) {
            Peer one = observed.start(1);
            Peer two = observed.start(2);
            two.network().serve(PeerChannel.LOG, PeerConnectionsTest::echo);
            assertThat(sendWithRetry(one, TWO, ByteBuffer.allocate(5000)).remaining())
                    .isEqualTo(5000);
            assertThat(counts.of("sent 2")).isBetween(5000L, 6000L);
            assertThat(counts.of("received 1")).isBetween(5000L, 6000L);
            assertThat(counts.of("sent 1")).isBetween(5000L, 6000L);
            assertThat(counts.of("received 2")).isBetween(5000L, 6000L);
            awaitConnection(one, TWO, true);
            Polling.await().until(() -> counts.of("round trips 2") > 0);
            assertThat(counts.all).doesNotContainKey("lost 2");
            two.close();
            awaitConnection(one, TWO, false);
            assertThat(counts.of("lost 2")).isEqualTo(1);
            long before = counts.of("unsent 2");
            assertThat(failureOf(send(one, TWO, number(1))).reason()).isIn(Reason.UNREACHABLE, Reason.LOST);
            assertThat(counts.of("unsent 2")).isGreaterThan(before);
        }
    }

    @Test
    void foreign_and_removed_members_are_rejected_with_the_reason() throws Exception {
        Peer two = peers.start(2);
        two.network().serve(PeerChannel.LOG, PeerConnectionsTest::echo);
        Peer foreign = peers.start(0xbad, 3);
        PeerException rejection = failureOf(send(foreign, TWO, number(1)));
        assertThat(rejection).hasMessage("cluster ID mismatch");
        assertThat(rejection.reason()).isEqualTo(Reason.REFUSED);
        assertThat(serviceLog.messages()).contains("request cluster ID mismatch");

        Peer one = peers.start(1);
        assertThat(send(one, TWO, number(1)).get(60, TimeUnit.SECONDS)).isEqualTo(number(1));
        peers.removed.add(ONE);
        assertThat(failureOf(send(one, TWO, number(1))).reason()).isIn(Reason.LOST, Reason.REFUSED);
        Polling.await().until(one.network()::isLocalMemberRemoved);
    }

    @ParameterizedTest
    @ValueSource(ints = {-1, 1})
    void stream_of_another_protocol_is_rejected_without_disturbing_the_member_that_it_names(int difference)
            throws Exception {
        Peer two = peers.start(2);
        Peer one = peers.start(1);
        CompletableFuture<ByteBuffer> received = new CompletableFuture<>();
        CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
        two.network().serve(PeerChannel.LOG, (_, request) -> {
            received.complete(request);
            return response;
        });
        CompletableFuture<ByteBuffer> inFlight = send(one, TWO, number(1));
        assertThat(received.get()).isEqualTo(number(1));

        int version = PeerProtocol.VERSION + difference;
        for (int attempt = 0; attempt < 2; attempt++) {
            RawStream other = new RawStream(peers, version);
            assertThat(other.response.get().body())
                    .startsWith("incompatible peer protocol")
                    .contains(") has version " + PeerProtocol.VERSION, "connecting member has version " + version);
            assertThat(other.accepted).isNotDone();
        }

        assertThat(serviceLog.messages()).containsExactly("rejected an incompatible peer");
        response.complete(number(2));
        assertThat(inFlight.get()).isEqualTo(number(2));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void member_that_is_rejected_for_its_protocol_logs_the_reason_and_stays(boolean knowsUpgrade) throws Exception {
        String reason = "incompatible peer protocol";
        WireServer other = WireServer.builder(peers.loops)
                .upgrade(
                        knowsUpgrade ? PeerProtocol.NAME : "other",
                        (_, _) -> new UpgradeHandler.Reject(PeerProtocol.HTTP_REJECTED, reason, Map.of()))
                .listen(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .start();
        try {
            int port = ((InetSocketAddress) other.addresses().getFirst()).getPort();
            peers.urls.put(TWO, List.of(ServerUrl.parse("http://localhost:" + port)));
            Peer one = peers.start(1);

            Polling.await()
                    .until(() -> log.events().stream()
                            .anyMatch(event ->
                                    String.valueOf(event.getKeyValuePairs()).contains(reason)));
            assertThat(one.network().isLocalMemberRemoved()).isFalse();
        } finally {
            other.shutdown(Duration.ZERO).join();
        }
    }

    @Test
    void keepalive_without_a_clock_closes_the_stream() throws Exception {
        var _ = peers.start(2);
        RawStream stream = new RawStream(peers);

        stream.send(PeerProtocol.signal(PeerProtocol.KEEPALIVE));

        assertThat(stream.closed.get(30, TimeUnit.SECONDS)).isNotNull();
    }

    @Test
    void stream_for_another_member_is_logged_as_an_id_mismatch_only_if_a_peer_opens_it() throws Exception {
        Peer two = peers.start(2);
        MemberId successor = new MemberId(9);
        peers.urls.put(successor, peers.urls(TWO));

        Peer foreign = peers.start(0xbad, 3);
        assertThat(failureOf(send(foreign, successor, number(1)))).hasMessage("cluster ID mismatch");
        assertThat(failureOf(send(two, successor, number(1)))).hasMessageStartingWith("member ID mismatch");
        assertThat(serviceLog.messages()).doesNotContain("ignored streaming request; ID mismatch");

        assertThat(failureOf(send(peers.start(1), successor, number(1)))).hasMessageStartingWith("member ID mismatch");
        assertThat(serviceLog.messages()).contains("ignored streaming request; ID mismatch");
    }

    @Test
    void pending_requests_and_bytes_are_bounded_for_an_unresponsive_peer() throws Exception {
        Peer one = peers.start(1);
        Peer two = peers.start(2);
        two.network().serve(PeerChannel.LOG, (from, request) -> new CompletableFuture<>());
        two.network().serve(PeerChannel.WRITES, (from, request) -> new CompletableFuture<>());
        for (int i = 0; i < PeerLink.MAX_REQUESTS; i++) {
            assertThat(send(one, TWO, number(i))).isNotDone();
        }
        assertThat(failureOf(send(one, TWO, number(0)))).hasMessageStartingWith("too many requests");

        ByteBuffer large = ByteBuffer.allocate(32 << 20);
        int accepted = 0;
        while (!one.network().send(TWO, PeerChannel.WRITES, large, LONG).isDone()) {
            accepted++;
        }
        // The sender's queue is full, and the receiver may have read up to its own limit.
        assertThat(accepted).isBetween(2, 7);
    }

    @Test
    void late_response_is_ignored() throws Exception {
        Peer one = peers.start(1);
        Peer two = peers.start(2);
        BlockingQueue<CompletableFuture<ByteBuffer>> open = new LinkedBlockingQueue<>();
        two.network().serve(PeerChannel.LOG, (from, request) -> {
            open.add(new CompletableFuture<>());
            return request.getInt(0) == 0 ? open.element() : echo(from, request);
        });
        assertThat(send(one, TWO, number(1)).get(60, TimeUnit.SECONDS)).isEqualTo(number(1));
        open.clear();
        var late = one.network().send(TWO, PeerChannel.LOG, number(0), Duration.ofMillis(50));
        assertThat(failureOf(late).reason()).isEqualTo(Reason.LOST);
        open.take().complete(number(9));
        assertThat(send(one, TWO, number(2)).get(60, TimeUnit.SECONDS)).isEqualTo(number(2));
    }

    @Test
    void heartbeats_do_not_wait_for_snapshot_chunks() throws Exception {
        Peer one = peers.start(1);
        Peer two = peers.start(2);
        two.network().serve(PeerChannel.CONTROL, PeerConnectionsTest::echo);
        ByteBuffer chunk = ByteBuffer.allocate(1 << 20);
        two.network().serve(PeerChannel.FILES, (from, request) -> CompletableFuture.completedFuture(chunk));
        awaitConnection(one, TWO, true);
        // Runs on the control loop, so that the transfer cannot advance while the sender of heartbeats is stalled.
        CompletableFuture<Integer> heartbeats = CompletableFuture.completedFuture(one)
                .thenComposeAsync(
                        from -> countHeartbeats(from, requestChunks(from)),
                        peers.loops.all().getFirst());
        assertThat(heartbeats.get()).as("heartbeats during a 100 MiB transfer").isGreaterThan(5);
    }

    private static CompletableFuture<Void> requestChunks(Peer from) {
        return CompletableFuture.allOf(IntStream.range(0, 100)
                .mapToObj(i -> from.network().send(TWO, PeerChannel.FILES, number(i), LONG))
                .toArray(CompletableFuture[]::new));
    }

    /** Sends one heartbeat after the other until the transfer ends. */
    private static CompletableFuture<Integer> countHeartbeats(Peer from, CompletableFuture<Void> transfer) {
        if (transfer.isDone()) {
            return transfer.thenApply(_ -> 0);
        }
        return from.network()
                .send(TWO, PeerChannel.CONTROL, number(1), LONG)
                .thenCompose(_ -> countHeartbeats(from, transfer))
                .thenApply(count -> count + 1);
    }

    @Test
    @Tag("full")
    void transfer_that_makes_progress_outlasts_its_timeout_in_both_directions() throws Exception {
        Peer two = peers.start(2);
        two.network().serve(PeerChannel.LOG, PeerConnectionsTest::echo);
        try (ServerSocket relay = slowRelay(peers.urls(TWO).getFirst().port())) {
            peers.urls.put(TWO, List.of(ServerUrl.parse("http://localhost:" + relay.getLocalPort())));
            Peer one = peers.start(1);
            assertThat(sendWithRetry(one, TWO, number(1))).isEqualTo(number(1));
            byte[] body = new byte[1_000_000];
            new Random(1).nextBytes(body);
            var response = one.network().send(TWO, PeerChannel.LOG, ByteBuffer.wrap(body), Duration.ofSeconds(4));
            assertThat(response.get(60, TimeUnit.SECONDS)).isEqualTo(ByteBuffer.wrap(body));
        }
    }

    /** Forwards connections to a port at 200 kB/s. */
    private static ServerSocket slowRelay(int port) throws IOException {
        ServerSocket relay = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread.startVirtualThread(() -> {
            try {
                while (true) {
                    Socket client = relay.accept();
                    Socket server = new Socket(InetAddress.getLoopbackAddress(), port);
                    Thread.startVirtualThread(() -> copySlowly(client, server));
                    Thread.startVirtualThread(() -> copySlowly(server, client));
                }
            } catch (IOException e) {
                // The test has closed the relay.
            }
        });
        return relay;
    }

    private static void copySlowly(Socket from, Socket to) {
        byte[] bytes = new byte[4000];
        try (from;
                to) {
            for (int count; (count = from.getInputStream().read(bytes)) > 0; ) {
                to.getOutputStream().write(bytes, 0, count);
                LockSupport.parkNanos(5000L * count);
            }
        } catch (IOException e) {
            // One side has closed its connection.
        }
    }

    @Test
    void query_is_repeated_while_the_member_is_reachable_and_fails_at_once_when_it_is_not() throws Exception {
        Peer two = peers.start(2);
        Peer one = peers.start(1);
        try (TaskRunner tasks = new TaskRunner(new ThreadTracker(), "test")) {
            PeerQueries queries = new PeerQueries(one.network(), tasks);
            new PeerQueries(two.network(), tasks).serve(PeerQueries.Topic.STATUS, PeerConnectionsTest::echo);
            awaitConnection(one, TWO, true);
            awaitConnection(two, ONE, true);

            two.port().shutdown(Duration.ZERO).join();
            assertThat(queries.send(TWO, PeerQueries.Topic.STATUS, number(1), LONG)
                            .get(60, TimeUnit.SECONDS))
                    .isEqualTo(number(1));

            two.close();
            assertThat(failureOf(queries.send(TWO, PeerQueries.Topic.STATUS, number(2), LONG))
                            .reason())
                    .isNotEqualTo(PeerException.Reason.REFUSED);
        }
    }

    @Test
    void one_way_request_keeps_its_order_and_gets_no_response() throws Exception {
        AtomicInteger responses = new AtomicInteger();
        try (TestPeers counted = new TestPeers(LONG, peer -> new PeerObserver.Traffic() {
            @Override
            public void onReceived(int bytes) {
                responses.addAndGet(peer.equals(TWO) && bytes > 1000 ? 1 : 0);
            }
        })) {
            Peer two = counted.start(2);
            Peer one = counted.start(1);
            List<Integer> received = new CopyOnWriteArrayList<>();
            two.network().serve(PeerChannel.LOG, (_, request) -> {
                received.add(request.getInt());
                return CompletableFuture.completedFuture(ByteBuffer.allocate(1000));
            });
            var _ = sendWithRetry(one, TWO, number(1));

            one.network().sendOneWay(TWO, PeerChannel.LOG, number(2));
            send(one, TWO, number(3)).get(60, TimeUnit.SECONDS);

            assertThat(received).containsExactly(1, 2, 3);
            assertThat(responses).hasValue(2);
        }
    }

    @Test
    void member_whose_port_refuses_connections_is_reached_through_those_that_it_dials() throws Exception {
        Peer two = peers.start(2);
        Peer one = peers.start(1);
        List<MemberId> exited = new CopyOnWriteArrayList<>();
        one.network().setExitListener(exited::add);
        one.network().serve(PeerChannel.LOG, PeerConnectionsTest::echo);
        two.network().serve(PeerChannel.LOG, PeerConnectionsTest::echo);
        awaitConnection(one, TWO, true);
        awaitConnection(two, ONE, true);

        two.port().shutdown(Duration.ZERO).join();

        assertThat(sendWithRetry(one, TWO, number(1))).isEqualTo(number(1));
        ByteBuffer large = ByteBuffer.allocate(10 << 20).putInt(5 << 20, 7);
        var both = List.of(send(one, TWO, large), send(two, ONE, large), send(one, TWO, large), send(two, ONE, large));
        for (var response : both) {
            assertThat(response.get(60, TimeUnit.SECONDS)).isEqualTo(large);
        }
        awaitConnection(one, TWO, true);
        assertThat(exited).isEmpty();
    }
}
