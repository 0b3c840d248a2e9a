/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Drives the responses in a pool on an event loop whose tasks and clock the test controls. */
class CallAccountTest {
    private static final int MIB = 1 << 20;
    private static final int CHUNK = CallAccount.MIN_CHUNK_BYTES;

    private final EmbeddedChannel loop = new EmbeddedChannel();
    private long nowNanos;
    private final ResourcePool pool = new ResourcePool(3 * MIB, 1024 * MIB, 24 * MIB, () -> nowNanos);
    private final List<Call> evicted = new ArrayList<>();

    private final class Call implements CallAccount.Owner {
        final CallAccount memory;
        long wantedBytes;

        Call(String user) {
            ConnectionAccount connection = pool.open(loop.remoteAddress());
            connection.start(loop.eventLoop(), this::evict);
            connection.markAuthenticated(user);
            memory = connection.newCall(0, this);
        }

        /** Queues a message now, or when there is memory for it. */
        Call send(long bytes) {
            wantedBytes = bytes;
            onMemoryAvailable();
            return this;
        }

        boolean isWaiting() {
            return wantedBytes > 0;
        }

        @Override
        public void onMemoryAvailable() {
            if (isWaiting() && memory.tryReserve(wantedBytes, wantedBytes) > 0) {
                memory.release();
                memory.onQueued(wantedBytes);
                wantedBytes = 0;
            }
        }

        @Override
        public void evict() {
            evicted.add(this);
            close();
        }

        void close() {
            memory.close();
            memory.onSent(memory.queuedBytes());
        }
    }

    private List<Call> send(String user, int calls, long bytes) {
        return Stream.generate(() -> new Call(user).send(bytes)).limit(calls).toList();
    }

    private void advanceSeconds(int seconds) {
        for (int i = 0; i < 10 * seconds; i++) {
            nowNanos += TimeUnit.MILLISECONDS.toNanos(100);
            loop.advanceTimeBy(100, TimeUnit.MILLISECONDS);
            loop.runPendingTasks();
        }
    }

    @Test
    void client_that_takes_all_it_gets_leaves_memory_for_others() {
        assertThat(send("a", 100, MIB)).filteredOn(Call::isWaiting).hasSize(88);
        assertThat(new Call("a").send(50_000).isWaiting()).isFalse();
        assertThat(send("a", 1000, 50_000).getLast().isWaiting()).isTrue();
        assertThat(new Call("b").send(2 * MIB).isWaiting()).isFalse();
        assertThat(pool.used(Resource.OFF_HEAP)).isLessThan(24 * MIB);
    }

    @Test
    void chunks_and_queues_shrink_only_for_the_client_that_holds_the_memory() {
        Call holder = send("a", 7, MIB).getFirst();
        assertThat(holder.memory.isWritable()).isFalse();
        assertThat(new Call("a").memory.tryReserve(CHUNK, MIB)).isEqualTo(CHUNK);
        assertThat(new Call("b").memory.tryReserve(CHUNK, MIB)).isEqualTo(MIB);
    }

    @Test
    void released_memory_wakes_the_newest_and_the_oldest_waiter() {
        List<Call> holders = send("a", 12, MIB);
        List<Call> waiters = send("a", 4, MIB);
        waiters.getFirst().close();
        holders.subList(0, 2).forEach(Call::close);
        loop.runPendingTasks();
        assertThat(waiters).extracting(Call::isWaiting).containsExactly(true, false, true, false);
    }

    @Test
    void largest_stalled_holder_is_evicted_once_a_call_waits() {
        Call reading = new Call("a").send(6 * MIB);
        var _ = new Call("a").send(2 * MIB);
        Call trickling = new Call("a").send(4 * MIB);
        advanceSeconds(60);
        assertThat(evicted).isEmpty();

        reading.memory.onRead(CHUNK);
        trickling.memory.onRead(1);
        Call waiter = new Call("a").send(MIB);
        advanceSeconds(2);
        assertThat(evicted).containsExactly(trickling);
        assertThat(waiter.isWaiting()).isFalse();
        assertThat(pool.evictions(Use.RESPONSES)).isOne();
    }

    @Test
    void slow_readers_are_not_evicted_for_another_large_message() {
        List<Call> readers = send("a", 13, MIB);
        for (int i = 0; i < 10; i++) {
            advanceSeconds(9);
            readers.forEach(call -> call.memory.onRead(CHUNK));
        }
        assertThat(readers.getLast().isWaiting()).isTrue();
        assertThat(evicted).isEmpty();
    }

    @Test
    void small_response_waits_only_briefly_behind_a_flood_of_its_own_client() {
        var _ = send("", 5000, 50_000);
        Call newcomer = new Call("").send(50_000);
        assertThat(newcomer.isWaiting()).isTrue();
        advanceSeconds(2);
        assertThat(newcomer.isWaiting()).isFalse();
    }

    @Test
    void flood_does_not_evict_a_client_that_holds_less() {
        Call other = new Call("b").send(3 * MIB);
        var _ = send("a", 100, MIB);
        advanceSeconds(30);
        assertThat(evicted).isNotEmpty().doesNotContain(other);
    }

    @Test
    void messages_larger_than_the_pool_are_sent_one_at_a_time() {
        List<Call> calls = send("a", 2, 100 * MIB);
        assertThat(calls).extracting(Call::isWaiting).containsExactly(false, true);
        assertThat(send("a", 4, MIB)).noneMatch(Call::isWaiting);
        assertThat(new Call("b").memory.hasMemoryFor(100 * MIB)).isTrue();
        calls.getFirst().close();
        loop.runPendingTasks();
        assertThat(calls.getLast().isWaiting()).isFalse();
    }

    @Test
    void holder_of_a_cursor_is_evicted_for_its_own_stall_but_not_for_the_servers() {
        Call holder = new Call("a");
        Call waiter = new Call("a");
        assertThat(holder.memory.tryHoldCursor(MIB)).isTrue();
        assertThat(holder.memory.tryReserve(CHUNK, CHUNK)).isPositive();
        assertThat(waiter.memory.tryHoldCursor(MIB)).isFalse();
        advanceSeconds(60);
        assertThat(evicted).isEmpty();

        var _ = holder.send(CHUNK);
        advanceSeconds(11);
        assertThat(evicted).containsExactly(holder);
        assertThat(waiter.memory.tryHoldCursor(MIB)).isTrue();
        waiter.close();
        assertThat(pool.used(Resource.HEAP) + pool.used(Resource.OFF_HEAP)).isZero();
    }

    @Test
    void responses_without_a_reservation_cannot_take_the_whole_pool() {
        for (Call call = new Call("a"); call.memory.admits(50_000); call = new Call("a")) {
            call.memory.onQueued(50_000);
        }
        for (int i = 0; i < 5000; i++) {
            new Call("a").memory.onQueued(CallAccount.EXEMPT_BYTES);
        }
        assertThat(new Call("a").memory.admits(100)).isTrue();
        assertThat(new Call("b").send(MIB).isWaiting()).isFalse();
    }

    @Test
    void buffered_bytes_that_the_server_has_yet_to_send_are_no_stall() {
        new Call("a").memory.addBuffered(8 * MIB);
        Call waiter = new Call("a").send(8 * MIB);
        advanceSeconds(30);
        assertThat(waiter.isWaiting()).isTrue();
        assertThat(evicted).isEmpty();
    }
}
