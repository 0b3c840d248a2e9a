/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.api.etcdserverpb.SnapshotResponse;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.auth.LoginObserver;
import dev.nightjar.core.backup.SnapshotFigures;
import dev.nightjar.core.backup.SnapshotFile;
import dev.nightjar.core.backup.StoreBackup;
import dev.nightjar.core.bbolt.Database;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.server.TestStore;
import io.grpc.Status;
import io.netty.buffer.Unpooled;
import io.netty.channel.DefaultEventLoop;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(value = 300, unit = TimeUnit.SECONDS)
final class SnapshotCallTest {
    private static final int KEYS = 3000;
    private static final PiecedReply.Pace STRICT =
            new PiecedReply.Pace(TimeUnit.MILLISECONDS.toNanos(20), Long.MAX_VALUE);

    @TempDir
    Path directory;

    private final DefaultEventLoop loop = new DefaultEventLoop();
    private final FakeCall fake = new FakeCall(loop);
    private final Queue<Runnable> work = new ArrayDeque<>();
    private final LeaseTable leases = new LeaseTable();
    private MvccStore store;
    private boolean readersBusy;
    private volatile boolean othersWait;
    private int endings;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory, leases);
        TestStore.fill(store, KEYS, "value".repeat(60));
    }

    @AfterEach
    void close() throws Exception {
        loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).await();
        store.close();
    }

    private SnapshotCall begin(PiecedReply.Pace pace) throws Exception {
        SnapshotCall call = call(pace);
        onLoop(() -> call.onMessage(Unpooled.EMPTY_BUFFER));
        return call;
    }

    /** One whose request has not come. */
    private SnapshotCall call(PiecedReply.Pace pace) {
        return new SnapshotCall(
                fake,
                NoAuth.INSTANCE,
                task -> {
                    if (readersBusy) {
                        throw new RejectedExecutionException("busy");
                    }
                    work.add(task);
                },
                () -> StoreBackup.take(store, new Registries(store, leases, LoginObserver.NONE)),
                pace,
                () -> othersWait,
                (complete, nanos) -> endings++);
    }

    private void onLoop(Runnable task) throws Exception {
        loop.submit(task).get();
    }

    /** Does the next step, and what the loop does then. */
    private void step() throws Exception {
        work.remove().run();
        onLoop(() -> {});
    }

    /** Does all steps that are left. */
    private void finish() throws Exception {
        while (fake.ended == null) {
            while (loop.submit(work::isEmpty).get()) {
                Thread.onSpinWait();
            }
            step();
        }
    }

    private void measure() throws Exception {
        while (fake.messages.isEmpty() && !work.isEmpty()) {
            step();
        }
    }

    private long keysSent() throws IOException {
        ByteArrayOutputStream file = new ByteArrayOutputStream();
        for (byte[] message : fake.messages) {
            SnapshotResponse.parseFrom(message).getBlob().writeTo(file);
        }
        MemorySegment database = SnapshotFile.checked(MemorySegment.ofArray(file.toByteArray()));
        return SnapshotFigures.read(Database.open(database)).keys();
    }

    @Test
    void the_file_comes_in_messages_that_are_made_when_they_are_taken() throws Exception {
        fake.writable = false;
        SnapshotCall call = begin(PiecedReply.Pace.DEFAULT);
        measure();
        assertThat(work).as("nothing is made for a client that takes nothing").isEmpty();
        fake.writable = true;
        onLoop(call::onWritable);
        finish();
        assertThat(fake.ended).isEqualTo(Status.OK);
        assertThat(endings).isEqualTo(1);
        assertThat(keysSent()).isEqualTo(KEYS);
        assertThat(fake.buffers).allMatch(buffer -> buffer.refCnt() == 0);
        TestStore.fill(store, KEYS, "new");
        assertThat(TestStore.compact(store)).isTrue();
    }

    @Test
    void a_call_that_ends_in_the_middle_gives_everything_back() throws Exception {
        SnapshotCall call = begin(PiecedReply.Pace.DEFAULT);
        step();
        TestStore.fill(store, KEYS, "new");
        assertThat(TestStore.compact(store)).isFalse();
        onLoop(() -> call.onCancel(Status.CANCELLED));
        assertThat(TestStore.compact(store)).as("while a step is being done").isFalse();
        step();
        assertThat(TestStore.compact(store)).isTrue();
        assertThat(work).isEmpty();
        assertThat(endings).isEqualTo(1);
    }

    @Test
    void a_client_that_stands_still_is_ended_once_compaction_waits_for_it() throws Exception {
        var _ = begin(STRICT);
        fake.writable = false;
        measure();
        assertThat(loop.schedule(() -> fake.ended == null, 100, TimeUnit.MILLISECONDS)
                        .get())
                .as("nobody waits for it, so that it may take its time")
                .isTrue();
        TestStore.fill(store, KEYS, "new");
        var _ = TestStore.compact(store); // as far as it can
        awaitEnd();
        assertThat(fake.ended).isEqualTo(PiecedReply.TOO_SLOW);
        assertThat(TestStore.compact(store)).isTrue();
    }

    private void awaitEnd() throws Exception {
        while (loop.submit(() -> fake.ended == null).get()) {
            Thread.onSpinWait();
        }
    }

    @Test
    void a_client_that_stands_still_is_ended_once_others_wait_for_it() throws Exception {
        var _ = begin(STRICT);
        fake.writable = false;
        measure();
        othersWait = true;
        awaitEnd();
        assertThat(fake.ended).isEqualTo(SnapshotCall.OTHERS_WAIT);
        assertThat(endings).isEqualTo(1);
        TestStore.fill(store, KEYS, "new");
        assertThat(TestStore.compact(store)).isTrue();
    }

    @Test
    void so_is_one_that_never_sends_its_request() throws Exception {
        var _ = call(STRICT);
        othersWait = true;
        awaitEnd();
        assertThat(fake.ended).isEqualTo(SnapshotCall.OTHERS_WAIT);
        assertThat(endings).isEqualTo(1);
    }

    @Test
    void without_memory_or_readers_it_goes_on_later_but_does_not_begin() throws Exception {
        var _ = begin(PiecedReply.Pace.DEFAULT);
        fake.hasMemory = false;
        measure();
        assertThat(loop.schedule(work::isEmpty, 100, TimeUnit.MILLISECONDS).get())
                .isTrue();
        readersBusy = true;
        fake.hasMemory = true;
        assertThat(loop.schedule(work::isEmpty, 100, TimeUnit.MILLISECONDS).get())
                .isTrue();
        readersBusy = false;
        finish();
        assertThat(keysSent()).isEqualTo(KEYS);
        FakeCall other = new FakeCall(loop);
        SnapshotCall refused = new SnapshotCall(
                other,
                NoAuth.INSTANCE,
                task -> {
                    throw new RejectedExecutionException("busy");
                },
                () -> {
                    throw new IllegalStateException("not asked for");
                },
                STRICT,
                () -> othersWait,
                (complete, nanos) -> endings++);
        onLoop(() -> refused.onMessage(Unpooled.EMPTY_BUFFER));
        assertThat(other.status().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
    }
}
