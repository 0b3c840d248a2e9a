/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.memory.StreamReservation.Admission;
import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Drives connections, streams and requests in a pool on an event loop whose tasks and clock the test controls. */
class ResourcePoolTest {
    private static final int KIB = 1 << 10;
    private static final int MIB = 1 << 20;

    private final EmbeddedChannel loop = new EmbeddedChannel();
    private long nowNanos;

    /** Long-lived uses may take 26 MiB of the heap, and others up to 30 MiB. */
    private final ResourcePool pool = new ResourcePool(32 * MIB, 32 * MIB, Long.MAX_VALUE, () -> nowNanos);

    private final List<String> evicted = new ArrayList<>();

    @BeforeEach
    void freezeTime() {
        loop.freezeTime();
    }

    private void advance(long millis) {
        for (long step = 0; step < millis; step += 10) {
            nowNanos += TimeUnit.MILLISECONDS.toNanos(10);
            loop.advanceTimeBy(10, TimeUnit.MILLISECONDS);
            loop.runPendingTasks();
        }
    }

    private final class Peer {
        final String name;
        final ConnectionAccount account;
        final List<Call> calls = new ArrayList<>();
        boolean installed;

        Peer(String name, int host) {
            this.name = name;
            account = pool.open(new InetSocketAddress("10.0." + host / 256 + "." + host % 256, 1));
            account.onAccepted();
            account.start(loop.eventLoop(), () -> {
                evicted.add(name);
                calls.forEach(Call::close);
                account.close();
            });
            install();
        }

        void install() {
            installed = account.tryInstall(61 * KIB, 0, this::install);
        }

        Peer as(String user) {
            account.markAuthenticated(user);
            return this;
        }

        /** Opens a stream with watchers of this size, and waits for the decision. */
        boolean watch(long bytes) {
            Call call = new Call(this);
            StreamReservation stream = call.memory.stream();
            stream.onEvicted(() -> {
                evicted.add(name + "'s stream");
                call.close();
            });
            Admission admission = stream.admit(true, bytes, () -> {});
            for (; admission == Admission.WAITING; admission = stream.admit(true, bytes, () -> {})) {
                advance(200);
            }
            if (admission == Admission.GRANTED) {
                stream.add(bytes);
            }
            return admission == Admission.GRANTED;
        }
    }

    private final class Call implements CallAccount.Owner, RequestReservation.Receiver {
        final Peer peer;
        final CallAccount memory;
        long wantedBytes;

        Call(Peer peer) {
            this.peer = peer;
            memory = peer.account.newCall(0, this);
            peer.calls.add(this);
        }

        /** Begins to send a request now, or when there is memory for it. */
        Call announce(long bytes) {
            wantedBytes = bytes;
            onRequestMemory();
            return this;
        }

        boolean isWaiting() {
            return wantedBytes > 0;
        }

        void close() {
            memory.close();
            memory.request().release();
        }

        @Override
        public void onRequestMemory() {
            if (memory.request().tryReserve(wantedBytes, this)) {
                memory.request().onReceived(0);
                wantedBytes = 0;
            }
        }

        @Override
        public void onRequestEvicted() {
            evicted.add(peer.name + "'s request");
            close();
        }

        @Override
        public void onMemoryAvailable() {}

        @Override
        public void evict() {}
    }

    private static List<Call> announce(Supplier<Call> calls, int count, long bytes) {
        return Stream.generate(() -> calls.get().announce(bytes)).limit(count).toList();
    }

    /** Connects clients of 64 KiB until one is refused, and returns their number. */
    private int fill(boolean fromOneHost) {
        int count = 0;
        while (new Peer("fleet", fromOneHost ? 1 : count + 1).as("").watch(0)) {
            count++;
        }
        return count;
    }

    @Test
    void any_long_lived_use_can_take_all_that_the_others_leave() {
        assertThat(new Peer("a", 1).as("").watch(25 * MIB)).isTrue();

        pool.setServerUse(Resource.OFF_HEAP, Use.STATE, 20 * MIB);
        assertThat(pool.responseLimit(Resource.OFF_HEAP)).isEqualTo(6 * MIB);
    }

    private void growState(Resource resource, long bytes) {
        assertThat(pool.stateLimit(resource)).isGreaterThan(bytes);
        pool.setServerUse(resource, Use.STATE, bytes);
        pool.evictForState(resource);
        pool.evictForState(resource); // before the victims have left
        advance(10);
    }

    @ParameterizedTest
    @CsvSource({"1, 1, 1", "2, 1, 1", "1, 1, 5000", "1, 100, 20", "2, 100, 20", "2, 400, 0"})
    void hog_gives_way_to_the_state(int host, int connections, int streams) {
        for (int i = 0; i < connections; i++) {
            Peer hog = new Peer("hog", host).as("");
            hog.account.admit();
            for (int stream = 0; stream < streams; stream++) {
                assertThat(hog.watch((25L * MIB / connections - 64 * KIB) / streams))
                        .isTrue();
            }
        }
        assertThat(new Peer("honest", 1).as("").watch(KIB)).isTrue();

        growState(Resource.HEAP, 10 * MIB);

        assertThat(evicted).isNotEmpty().allMatch(name -> name.startsWith("hog"));
        assertThat(pool.used(Resource.HEAP)).isBetween(26L * MIB - 25L * MIB / connections, 27L * MIB);
    }

    @ParameterizedTest
    @CsvSource({"HEAP, 1", "HEAP, 416", "OFF_HEAP, 1", "OFF_HEAP, 416"})
    void newest_of_equal_clients_give_way_once_the_state_has_used_its_margin(Resource resource, int hosts) {
        for (int i = 0; i < 26 * 16; i++) {
            Peer peer = new Peer(i < 25 * 16 ? "old" : "new", i % hosts).as("");
            peer.account.setInstalled(61 * KIB, 64 * KIB);
            peer.account.admit();
        }

        growState(resource, MIB);
        assertThat(evicted).isEmpty();
        growState(resource, MIB + 1);

        assertThat(evicted).hasSize(9).containsOnly("new");
        assertThat(pool.evictions(Use.CONNECTIONS)).isEqualTo(9);
    }

    @Test
    void equals_stay_and_are_served_when_the_newcomer_is_refused() {
        Peer first = new Peer("first", 1000).as("");
        assertThat(first.watch(0)).isTrue();

        assertThat(fill(false)).isEqualTo(26 * 16 - 1);
        advance(60_000);

        assertThat(new Peer("late", 1001).as("").watch(0)).isFalse();
        assertThat(evicted).isEmpty();
        assertThat(new Call(first).announce(MIB).isWaiting()).isFalse();
        assertThat(pool.rejections(Use.CONNECTIONS)).isEqualTo(2);
    }

    @Test
    void fleet_gives_way_to_another_client_but_not_to_its_own_connections() {
        var _ = fill(true);
        assertThat(evicted).isEmpty();

        assertThat(new Peer("operator", 2).as("root").watch(0)).isTrue();
        assertThat(new Peer("returning", 1).as("").watch(0)).isFalse();

        assertThat(evicted).containsExactly("fleet");
    }

    @Test
    void largest_stream_of_a_hog_gives_way_and_cannot_evict_in_return() {
        Peer hog = new Peer("hog", 1).as("");
        assertThat(hog.watch(6 * MIB) && hog.watch(20 * MIB - 64 * KIB)).isTrue();

        Peer other = new Peer("other", 1).as("");
        assertThat(other.watch(2 * MIB)).isTrue();
        assertThat(hog.watch(20 * MIB)).isFalse();

        assertThat(evicted).containsExactly("hog's stream");
        assertThat(pool.largestClients(5)).singleElement().satisfies(usage -> {
            assertThat(usage.connections()).isEqualTo(2);
            assertThat(usage.bytes(Use.STREAMS)).isEqualTo(8L * MIB);
        });
    }

    @Test
    void large_client_does_not_evict_one_of_similar_size() {
        assertThat(new Peer("a", 1).as("").watch(18 * MIB)).isTrue();

        assertThat(new Peer("b", 2).as("").watch(9 * MIB)).isFalse();

        assertThat(evicted).isEmpty();
    }

    @Test
    void refused_connections_make_way_for_new_ones_on_a_full_server() {
        var _ = fill(false);
        Peer waiting = Stream.generate(() -> new Peer("refused", 2000))
                .filter(peer -> !peer.installed)
                .findFirst()
                .orElseThrow();

        advance(2500);

        assertThat(waiting.installed).isTrue();
        assertThat(evicted).isNotEmpty().allMatch(name -> name.equals("refused") || name.equals("fleet"));
        assertThat(pool.evictions(Use.CONNECTIONS)).isZero();
    }

    @Test
    void new_connections_are_served_although_their_sockets_alone_fill_their_share() {
        var _ = fill(false);
        List<Peer> burst =
                Stream.generate(() -> new Peer("burst", 2000)).limit(1000).toList();

        advance(2500);

        assertThat(burst.getLast().installed).isTrue();
        assertThat(pool.free(Resource.HEAP)).isPositive();
    }

    @Test
    void new_connections_leave_the_last_unit_to_those_who_are_connected() {
        pool.setServerUse(Resource.HEAP, Use.STATE, 30 * MIB);
        List<Peer> burst =
                Stream.generate(() -> new Peer("burst", 2000)).limit(340).toList();

        advance(2500);

        assertThat(pool.used(Resource.HEAP)).isLessThanOrEqualTo(31L * MIB);
        assertThat(burst).anyMatch(peer -> !peer.installed);
    }

    @Test
    void requests_wait_for_those_in_progress_and_leave_memory_for_other_clients() {
        Peer writer = new Peer("writer", 1).as("");
        List<Call> calls = announce(() -> new Call(writer), 40, MIB);
        calls.stream()
                .filter(call -> !call.isWaiting())
                .forEach(
                        call -> assertThat(call.memory.request().tryRetain(MIB)).isTrue());
        assertThat(calls).filteredOn(Call::isWaiting).hasSize(26);
        assertThat(new Call(writer).announce(50 * KIB).isWaiting()).isFalse();
        assertThat(new Call(new Peer("other", 2).as("")).announce(4 * MIB).isWaiting())
                .isFalse();

        calls.subList(0, 4).forEach(Call::close);
        advance(5000);

        assertThat(calls).filteredOn(Call::isWaiting).hasSize(24);
        assertThat(evicted).isEmpty();
    }

    @Test
    void requests_that_do_not_arrive_are_evicted_for_a_new_one() {
        var _ = announce(() -> new Call(new Peer("stalled", 1).as("")), 100, MIB);
        Call honest = new Call(new Peer("honest", 1).as("")).announce(MIB);

        advance(2500);
        assertThat(evicted).doesNotContain("stalled's request");
        advance(1500);

        assertThat(honest.isWaiting()).isFalse();
        assertThat(evicted).contains("stalled's request").doesNotContain("honest's request");
    }

    @Test
    void one_request_of_any_size_gets_through() {
        Peer peer = new Peer("a", 1).as("");
        List<Call> calls = announce(() -> new Call(peer), 2, 100 * MIB);
        assertThat(calls).extracting(Call::isWaiting).containsExactly(false, true);

        calls.getFirst().close();
        advance(10);

        assertThat(calls.getLast().isWaiting()).isFalse();
    }

    @Test
    void burst_of_calls_is_limited_without_evicting_it_or_rejecting_the_calls_of_its_neighbor() {
        Peer burst = new Peer("burst", 1).as("");
        Peer neighbor = new Peer("neighbor", 1).as("");
        assertThat(burst.watch(0) && neighbor.watch(0)).isTrue();

        assertThat(IntStream.range(0, 40).filter(_ -> burst.account.tryOpenCall(MIB)))
                .hasSize(26);
        assertThat(neighbor.account.tryOpenCall(2 * KIB)).isTrue();
        advance(20_000);

        assertThat(evicted).isEmpty();
    }

    @Test
    void callers_without_credentials_displace_only_each_other() {
        Peer user = new Peer("user", 1).as("u");
        assertThat(user.watch(MIB)).isTrue();

        for (int i = 0; i < 100; i++) {
            var _ = new Peer("anonymous", i).account.tryOpenCall(MIB);
            advance(20);
        }

        assertThat(evicted).containsOnly("anonymous");
        assertThat(pool.used(Resource.HEAP, Use.CALLS)).isLessThan(16 * MIB);
    }

    @Test
    void new_connection_can_make_one_small_call_while_the_reserve_for_logins_is_used_up() {
        Peer login = new Peer("login", 1);
        Peer admitted = new Peer("admitted", 2);
        admitted.account.admit();
        pool.setServerUse(Resource.HEAP, Use.STATE, 31 * MIB);

        assertThat(login.account.tryOpenCall(16 * KIB)).isFalse();
        assertThat(login.account.tryOpenCall(3 * KIB)).isTrue();
        assertThat(login.account.tryOpenCall(3 * KIB)).isFalse();
        assertThat(admitted.account.tryOpenCall(3 * KIB)).isFalse();
    }

    /** The state holds the missing memory, so the evictor tries every caller without credentials. */
    @ParameterizedTest
    @CsvSource({"1, 500, false", "2, 500, true", "1, 6000, true"})
    void single_call_without_credentials_is_evicted_only_after_the_grace_of_its_connection(
            int calls, long millis, boolean isEvicted) {
        Peer other = new Peer("other", 1);
        Peer login = new Peer("login", 2);
        other.account.admit();
        pool.setServerUse(Resource.HEAP, Use.STATE, 30 * MIB);

        assertThat(other.account.tryOpenCall(ConnectionAccount.CALL_BYTES)).isTrue();
        for (int call = 0; call < calls; call++) {
            assertThat(login.account.tryOpenCall(ConnectionAccount.CALL_BYTES)).isTrue();
        }
        login.account.markActive();
        for (long waited = 0; waited < millis; waited += 100) {
            advance(100);
            other.account.addCall(-ConnectionAccount.CALL_BYTES);
            assertThat(other.account.tryOpenCall(ConnectionAccount.CALL_BYTES)).isTrue();
        }

        assertThat(evicted.contains("login")).isEqualTo(isEvicted);
    }

    @Test
    void cancelled_request_stays_charged_while_it_may_be_queued() {
        RequestReservation request = new Call(new Peer("a", 1).as("")).memory.request();
        long idle = pool.used(Resource.HEAP);
        assertThat(request.tryDeliver(100)).isTrue();

        request.addTasks(1);
        request.releaseWhenProcessed();
        advance(60_000);
        assertThat(pool.used(Resource.HEAP)).isEqualTo(idle + ConnectionAccount.CALL_BYTES);
        request.addTasks(-1);
        assertThat(pool.used(Resource.HEAP)).isEqualTo(idle);

        assertThat(request.tryDeliver(100 * KIB)).isTrue();
        request.releaseWhenProcessed();
        advance(9990);
        assertThat(pool.used(Resource.HEAP)).isGreaterThan(idle + 100 * KIB);
        advance(10);
        assertThat(pool.used(Resource.HEAP)).isEqualTo(idle);
    }

    @Test
    void cancelled_requests_count_against_the_share_of_their_client() {
        Peer peer = new Peer("a", 1).as("");
        for (int i = 0; i < 100; i++) {
            Call call = new Call(peer).announce(MIB);
            if (!call.isWaiting()) {
                assertThat(call.memory.request().tryRetain(MIB)).isTrue();
            }
            call.memory.request().releaseWhenProcessed();
        }

        assertThat(pool.used(Resource.HEAP)).isLessThan(16 * MIB);
    }

    @Test
    void requests_wait_for_their_network_buffers_and_give_them_up_when_they_stall() {
        pool.setServerUse(Resource.OFF_HEAP, Use.STATE, 26 * MIB);
        var _ = announce(() -> new Call(new Peer("stalled", 1).as("")), 100, 64 * KIB);
        assertThat(pool.free(Resource.OFF_HEAP)).isPositive();

        Call honest = new Call(new Peer("honest", 1).as("")).announce(64 * KIB);
        advance(3000);

        assertThat(honest.isWaiting()).isFalse();
        assertThat(evicted).contains("stalled's request");
    }

    @ParameterizedTest
    @CsvSource({"10, false", "1000, true"})
    void requests_that_take_turns_stall_only_on_a_slow_connection(long millisPerFrame, boolean stalls) {
        Peer peer = new Peer("busy", 1).as("");
        assertThat(peer.watch(0)).isTrue();
        List<Call> calls = announce(() -> new Call(peer), 400, 20 * KIB);
        pool.setServerUse(Resource.OFF_HEAP, Use.STATE, 23 * MIB);
        assertThat(new Call(new Peer("other", 2).as("")).announce(64 * KIB).isWaiting())
                .isTrue();

        for (int frame = 0; frame < 4000 / millisPerFrame; frame++) {
            calls.get(frame).memory.request().onReceived(16 * KIB);
            advance(millisPerFrame);
        }

        assertThat(evicted.contains("busy's request")).isEqualTo(stalls);
    }

    @Test
    void clients_of_every_hash_are_admitted() {
        for (int host = 0; host < 10_000; host++) {
            Peer peer = new Peer("a", host).as("");
            assertThat(peer.watch(0)).isTrue();
            peer.calls.forEach(Call::close);
            peer.account.close();
        }
    }

    @Test
    void new_connection_is_kept_while_its_first_request_waits() {
        Peer busy = new Peer("busy", 1).as("");
        assertThat(busy.watch(0)).isTrue();
        assertThat(new Call(busy).memory.request().tryRetain(25 * MIB)).isTrue();
        Call small = new Call(busy).announce(64 * KIB);
        Call first = new Call(new Peer("new", 1).as("")).announce(MIB);

        advance(20_000);

        assertThat(small.isWaiting() && first.isWaiting()).isTrue();
        assertThat(evicted).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"26, 2", "6, 16"})
    void calls_behind_unread_responses_are_evicted_once_their_connection_reads_nothing(long callMib, long requestMib) {
        Peer reader = new Peer("reader", 1).as("");
        assertThat(reader.watch(0) && reader.account.tryOpenCall(callMib * MIB)).isTrue();
        assertThat(new Call(reader).memory.request().tryRetain(requestMib * MIB))
                .isTrue();
        CallAccount response = new Call(reader).memory;
        response.onQueued(MIB);
        Call put = new Call(new Peer("writer", 1).as("")).announce(MIB);

        for (int second = 0; second < 20; second++) {
            response.onRead(100);
            advance(1000);
        }
        assertThat(evicted).isEmpty();
        advance(10_000);

        assertThat(evicted).containsExactly("reader");
        assertThat(put.isWaiting()).isFalse();
    }
}
