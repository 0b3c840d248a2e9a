/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.services.FakeCall;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.NoAuth;
import dev.nightjar.services.NoopRequestObserver;
import dev.nightjar.services.watch.WatchEncoder.ResponseBuffer;
import dev.nightjar.watch.WatchEnvironment;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.WatchShard;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.watch.model.WatchLimits;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Two streams on one event loop, which share a buffer pool. */
final class ServerWatchStreamTest {
    @TempDir
    Path directory;

    private final List<Runnable> loop = new ArrayList<>();
    private final WatchEncoder encoder = new WatchEncoder(new HeaderWriter(1, 2, () -> 3));
    private final ResponseBuffer.Pool buffers = new ResponseBuffer.Pool();
    private final EmbeddedChannel channel = new EmbeddedChannel();
    private final FakeCall first = new FakeCall(channel.eventLoop());
    private final FakeCall second = new FakeCall();
    private MvccStore store;
    private WatchableStore watches;
    private WatchShard shard;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        watches = new WatchableStore(store.changes(), WatchLimits.DEFAULT, WatchObserver.NONE);
        shard = watches.openShard(
                new WatchEnvironment(loop::add, Runnable::run, (task, nanos) -> {}, () -> 0, new SplittableRandom(1)));
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    private ServerWatchStream watch(FakeCall call, String key) {
        var stream = new ServerWatchStream(call, encoder, buffers, shard, new NoopRequestObserver(), NoAuth.INSTANCE);
        create(stream, key);
        return stream;
    }

    private static void create(ServerWatchStream stream, String key) {
        WatchRequest request = WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)))
                .build();
        stream.onMessage(Unpooled.wrappedBuffer(request.toByteArray()));
    }

    private void put(String... keys) throws IOException {
        WriteTxn txn = store.begin();
        for (String key : keys) {
            txn.put(key.getBytes(StandardCharsets.UTF_8), ByteBuffer.allocate(10), 0);
        }
        txn.end();
        publish();
    }

    private void publish() throws IOException {
        watches.append(store.commit(1, 1));
        store.publish();
        watches.wake();
        while (!loop.isEmpty()) {
            loop.removeFirst().run();
        }
    }

    /** Returns the keys of all events, skipping the creation response. */
    private static List<String> events(FakeCall call) throws InvalidProtocolBufferException {
        List<String> keys = new ArrayList<>();
        for (byte[] message : call.messages.subList(1, call.messages.size())) {
            WatchResponse.parseFrom(message)
                    .getEventsList()
                    .forEach(event -> keys.add(event.getKv().getKey().toStringUtf8()));
        }
        return keys;
    }

    @Test
    void each_stream_receives_only_its_events() throws IOException {
        watch(first, "a");
        watch(second, "b");
        put("a", "b");
        put("b");
        assertThat(events(first)).containsExactly("a");
        assertThat(events(second)).containsExactly("b", "b");
        assertThat(first.buffers).allMatch(buffer -> buffer.refCnt() == 0);
    }

    @Test
    void send_failure_closes_only_that_stream() throws IOException {
        watch(first, "a");
        watch(second, "b");
        first.failOnSend = true;
        put("a", "b");
        put("a", "b");
        assertThat(first.status().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(events(first)).isEmpty();
        assertThat(events(second)).containsExactly("b", "b");
        assertThat(first.buffers).allMatch(buffer -> buffer.refCnt() == 0);
    }

    @Test
    void allocation_failure_closes_only_that_stream() throws IOException {
        watch(first, "a");
        watch(second, "b");
        first.canAllocate = false;
        put("a", "b");
        put("a", "b");
        assertThat(first.status().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(events(second)).containsExactly("b", "b");
    }

    /** Simulates a connection with capacity for one large event. */
    @Test
    void large_event_is_flushed_before_the_next_stream_is_served() throws IOException {
        List<FakeCall> calls = new ArrayList<>();
        for (int i = 0; i < 2; i++) {
            calls.add(new FakeCall() {
                @Override
                public boolean isWritable() {
                    return calls.stream().allMatch(call -> call.messages.size() <= 1);
                }
            });
            watch(calls.get(i), "a");
        }
        WriteTxn txn = store.begin();
        txn.put("a".getBytes(StandardCharsets.UTF_8), ByteBuffer.allocate(100_000), 0);
        txn.end();
        publish();
        assertThat(calls).extracting(call -> call.messages.size()).containsExactlyInAnyOrder(1, 2);
    }

    @Test
    void blocked_stream_serves_a_limited_number_of_requests_until_its_client_reads() {
        ServerWatchStream stream = watch(first, "a");
        for (int round = 0; round < 2; round++) {
            first.writable = false;
            for (int i = 0; i < ServerWatchStream.MAX_REQUESTS_WHILE_BLOCKED; i++) {
                assertThat(first.autoRead).isTrue();
                create(stream, "a");
                channel.runPendingTasks();
            }
            assertThat(first.autoRead).isFalse();
            first.writable = true;
            stream.onWritable();
        }
        assertThat(first.messages).hasSize(1 + 2 * ServerWatchStream.MAX_REQUESTS_WHILE_BLOCKED);
    }

    @Test
    void burst_of_requests_yields_the_event_loop_and_is_served_in_order() throws IOException {
        int slice = ServerWatchStream.REQUESTS_PER_TIME_SLICE;
        int requests = 2 * slice + 3;
        QueuingCall call = new QueuingCall();
        call.receive(requests);
        assertThat(call.messages).hasSize(slice);

        call.runTimeSlices();

        assertThat(call.buffers).as("one buffer for each later time slice").hasSize(slice + 2);
        assertThat(call.messages).hasSize(requests);
        for (int id = 0; id < call.messages.size(); id++) {
            assertThat(WatchResponse.parseFrom(call.messages.get(id)).getWatchId())
                    .isEqualTo(id);
        }
    }

    @Test
    void time_slices_stop_while_the_client_does_not_read() {
        QueuingCall call = new QueuingCall();
        call.writable = false;
        call.receive(1000);
        call.runTimeSlices();
        assertThat(call.messages).hasSize(ServerWatchStream.MAX_REQUESTS_WHILE_BLOCKED);

        call.writable = true;
        call.stream.onWritable();
        call.runTimeSlices();
        assertThat(call.messages).hasSize(1000);
    }

    @Test
    void requests_do_not_wait_while_memory_is_low() {
        QueuingCall call = new QueuingCall();
        Runnable release = call.exhaust(call.pool, 1 << 18);
        call.receive(100);
        assertThat(call.messages).hasSize(100);
        release.run();
    }

    @Test
    void failure_in_a_time_slice_closes_only_that_stream() {
        QueuingCall call = new QueuingCall();
        call.receive(ServerWatchStream.REQUESTS_PER_TIME_SLICE + 1);
        call.failOnSend = true;
        call.runTimeSlices();
        channel.checkException();
        assertThat(call.status().getCode()).isEqualTo(Status.Code.INTERNAL);
    }

    /** Like a transport, keeps create requests while reading is paused. */
    private final class QueuingCall extends FakeCall {
        final ServerWatchStream stream = new ServerWatchStream(
                this, encoder, ServerWatchStreamTest.this.buffers, shard, new NoopRequestObserver(), NoAuth.INSTANCE);
        private int waiting;

        QueuingCall() {
            super(channel.eventLoop());
        }

        void receive(int requests) {
            waiting += requests;
            while (autoRead && waiting > 0) {
                waiting--;
                create(stream, "a");
            }
        }

        void runTimeSlices() {
            while (channel.hasPendingTasks()) {
                channel.runPendingTasks();
            }
        }

        @Override
        public void setAutoRead(boolean enabled) {
            super.setAutoRead(enabled);
            receive(0);
        }
    }

    @Test
    void pooled_buffers_are_reused_and_empty() {
        ResponseBuffer one = buffers.acquire();
        assertThat(buffers.acquire()).isNotSameAs(one);
        one.ensureWritable(100);
        one.add(50);
        buffers.release(one);
        assertThat(buffers.acquire()).isSameAs(one);
        ByteBuf out = Unpooled.buffer();
        one.copyTo(out);
        assertThat(out.isReadable()).isFalse();
        assertThat(one.messages()).isZero();
    }
}
