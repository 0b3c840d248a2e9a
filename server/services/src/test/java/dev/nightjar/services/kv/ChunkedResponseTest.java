/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse;
import dev.nightjar.services.FakeCall;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.testing.Polling;
import io.grpc.Status;
import io.netty.channel.DefaultEventLoop;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(value = 300, unit = TimeUnit.SECONDS)
final class ChunkedResponseTest {
    /** More keys than a cursor caches addresses for, so that it pins its revision. */
    private static final int KEYS = RangeCursor.MAX_BUFFERED_KEYS + 1000;

    private static final byte[] ALL = {0};

    @TempDir
    Path directory;

    private final DefaultEventLoop loop = new DefaultEventLoop();
    private final FakeCall fake = new FakeCall(loop);
    private final UnaryCall call = fake.newUnaryCall();
    private final Queue<Runnable> reads = new ArrayDeque<>();
    private final KvEncoder encoder = new KvEncoder(new HeaderWriter(1, 2, () -> 3));
    private MvccStore store;
    private RangeCursor cursor;
    private boolean readersBusy;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        TestStore.fill(store, KEYS, "value".repeat(40));
        cursor = store.cursor(RangeQuery.range(ALL, ALL), new ResponseBudget(1 << 28));
    }

    @AfterEach
    void close() throws Exception {
        loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).await();
        store.close();
    }

    private void compactPast() {
        TestStore.fill(store, KEYS, "new");
        var _ = TestStore.compact(store);
    }

    private void send() throws Exception {
        onLoop(() -> call.respond(new ChunkedResponse(
                call,
                new ChunkSender.Readers(
                        read -> {
                            if (readersBusy) {
                                throw new RejectedExecutionException("busy");
                            }
                            reads.add(read);
                        },
                        1),
                encoder.rangeEnvelope(7, cursor),
                cursor)));
    }

    private void onLoop(Runnable task) throws Exception {
        loop.submit(task).get();
    }

    /** Runs the next read and its continuation on the event loop. */
    private void read() throws Exception {
        reads.remove().run();
        onLoop(() -> {});
    }

    @Test
    void chunks_are_copied_one_at_a_time_and_form_one_message() throws Exception {
        RangeResponse expected = RangeResponse.parseFrom(
                FakeCall.unframe(encoder.range(new FakeCall(loop), 7, store.range(RangeQuery.range(ALL, ALL)), false))
                        .getFirst());
        send();
        while (fake.finalStatus == null) {
            assertThat(reads).hasSize(1);
            read();
        }
        assertThat(fake.finalStatus).isEqualTo(Status.OK);
        assertThat(fake.parts).hasSizeGreaterThan(2).allMatch(part -> part.length <= ChunkSender.CHUNK_BYTES);
        assertThat(RangeResponse.parseFrom(fake.joinedParts())).isEqualTo(expected);
        assertThat(fake.buffers).allMatch(buffer -> buffer.refCnt() == 0);
        compactPast();
        assertThat(TestStore.compact(store)).isTrue();
    }

    @Test
    void nothing_is_copied_while_the_call_is_not_writable() throws Exception {
        fake.writable = false;
        send();
        assertThat(reads).isEmpty();
        fake.writable = true;
        onLoop(call::onWritable);
        assertThat(reads).hasSize(1);
        fake.writable = false;
        read();
        assertThat(fake.parts).hasSize(1);
        assertThat(reads).isEmpty();
    }

    @Test
    void cancellation_releases_cursor_and_buffers() throws Exception {
        send();
        read();
        compactPast();
        assertThat(TestStore.compact(store)).isFalse();
        onLoop(() -> call.onCancel(Status.CANCELLED));
        assertThat(TestStore.compact(store)).as("while a chunk is being copied").isFalse();
        read();
        assertThat(TestStore.compact(store)).isTrue();
        assertThat(reads).isEmpty();
        assertThat(fake.parts).hasSize(1);
        assertThat(fake.buffers).allMatch(buffer -> buffer.refCnt() == 0);
    }

    @Test
    void response_to_a_closed_call_releases_the_cursor() throws Exception {
        onLoop(() -> call.onCancel(Status.CANCELLED));
        send();
        assertThat(reads).isEmpty();
        compactPast();
        assertThat(TestStore.compact(store)).isTrue();
    }

    @Test
    void response_is_complete_despite_a_compaction() throws Exception {
        send();
        read();
        compactPast();
        while (fake.finalStatus == null) {
            read();
        }
        assertThat(fake.finalStatus).isEqualTo(Status.OK);
        assertThat(RangeResponse.parseFrom(fake.joinedParts()).getKvs(KEYS - 1).getModRevision())
                .isEqualTo(2);
    }

    @Test
    @Tag("memory")
    void response_waits_for_memory_and_reader_threads() throws Exception {
        Runnable release = fake.exhaust(fake.pool, CallAccount.MIN_CHUNK_BYTES);
        fake.onMemoryAvailable = call::onWritable;
        send();
        assertThat(reads).isEmpty();
        readersBusy = true;
        onLoop(release);
        assertThat(loop.schedule(reads::isEmpty, 100, TimeUnit.MILLISECONDS).get())
                .isTrue();
        readersBusy = false;
        Polling.await().until(() -> !loop.submit(reads::isEmpty).get());
        while (fake.finalStatus == null) {
            read();
        }
        assertThat(fake.finalStatus).isEqualTo(Status.OK);
    }

    @Test
    void size_mismatch_fails_the_call() throws Exception {
        send();
        read();
        cursor.copy(ByteBuffer.allocate(100)); // steals bytes, so that the response comes out too short
        while (fake.finalStatus == null) {
            read();
        }
        assertThat(fake.status().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(fake.buffers).allMatch(buffer -> buffer.refCnt() == 0);
    }

    @Test
    void failed_allocation_ends_the_call_and_releases_the_cursor() throws Exception {
        send();
        fake.canAllocate = false;
        read();
        assertThat(fake.status().isOk()).isFalse();
        assertThat(fake.pool.used(Resource.OFF_HEAP)).isZero();
        compactPast();
        assertThat(TestStore.compact(store)).isTrue();
    }
}
