/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.Throttle;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.snapshot.SnapshotFile;
import dev.nightjar.formats.snapshot.SnapshotStatus;
import dev.nightjar.formats.snapshot.StoreBackup;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.services.CallSemaphore;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse;
import dev.nightjar.services.FakeCall;
import dev.nightjar.services.NoAuth;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.wire.testing.Polling;
import io.grpc.Status;
import io.netty.buffer.Unpooled;
import io.netty.channel.DefaultEventLoop;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(value = 300, unit = TimeUnit.SECONDS)
final class SnapshotCallTest {
    private static final int KEYS = 3000;
    private static final ChunkedResponse.MinReadRate STRICT =
            new ChunkedResponse.MinReadRate(TimeUnit.MILLISECONDS.toNanos(20), Long.MAX_VALUE);

    @TempDir
    Path directory;

    private final DefaultEventLoop loop = new DefaultEventLoop();
    private final FakeCall fake = new FakeCall(loop);
    private final Queue<Runnable> work = new ArrayDeque<>();
    private final LeaseTable leases = new LeaseTable();
    private MvccStore store;
    private final CallSemaphore permits = new CallSemaphore(1);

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

    private SnapshotCall start(ChunkedResponse.MinReadRate minReadRate) throws Exception {
        SnapshotCall call = call(minReadRate);
        onLoop(() -> call.onMessage(Unpooled.EMPTY_BUFFER));
        return call;
    }

    /** Returns a call that has not received its request. */
    private SnapshotCall call(ChunkedResponse.MinReadRate minReadRate) {
        return new SnapshotCall(
                fake,
                NoAuth.INSTANCE,
                new ChunkSender.Readers(work::add, 1),
                () -> StoreBackup.take(store, new Registries(store, leases, LoginListener.NONE)),
                minReadRate,
                permits,
                _ -> {},
                Throttle.DEFAULT_MAX_DELAY,
                store::publishedRevision);
    }

    private void onLoop(Runnable task) throws Exception {
        loop.submit(task).get();
    }

    /** Runs the next step and its continuation on the event loop. */
    private void step() throws Exception {
        work.remove().run();
        onLoop(() -> {});
    }

    /** Runs all remaining steps. */
    private void finish() throws Exception {
        while (fake.finalStatus == null) {
            Polling.await().until(() -> !loop.submit(work::isEmpty).get());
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
        MemorySegment database = SnapshotFile.verifyChecksum(MemorySegment.ofArray(file.toByteArray()));
        return SnapshotStatus.read(Database.open(database)).keys();
    }

    @Test
    void messages_are_generated_only_while_the_call_is_writable() throws Exception {
        fake.writable = false;
        SnapshotCall call = start(ChunkedResponse.MinReadRate.DEFAULT);
        measure();
        assertThat(work).as("steps while the call is not writable").isEmpty();
        fake.writable = true;
        onLoop(call::onWritable);
        finish();
        assertThat(fake.finalStatus).isEqualTo(Status.OK);
        assertThat(acquirePermit()).isDone();
        assertThat(keysSent()).isEqualTo(KEYS);
        assertThat(fake.buffers).allMatch(buffer -> buffer.refCnt() == 0);
        TestStore.fill(store, KEYS, "new");
        assertThat(TestStore.compact(store)).isTrue();
    }

    @Test
    void cancellation_releases_the_pinned_revision() throws Exception {
        SnapshotCall call = start(ChunkedResponse.MinReadRate.DEFAULT);
        step();
        TestStore.fill(store, KEYS, "new");
        assertThat(TestStore.compact(store)).isFalse();
        onLoop(() -> call.onCancel(Status.CANCELLED));
        assertThat(TestStore.compact(store)).as("while a step is running").isFalse();
        step();
        assertThat(TestStore.compact(store)).isTrue();
        assertThat(work).isEmpty();
        assertThat(acquirePermit()).isDone();
    }

    @Test
    void stalled_client_may_delay_a_compaction() throws Exception {
        SnapshotCall call = start(STRICT);
        fake.writable = false;
        measure();
        TestStore.fill(store, KEYS, "new");
        assertThat(TestStore.compact(store)).isFalse();
        assertThat(loop.schedule(() -> fake.finalStatus == null, 100, TimeUnit.MILLISECONDS)
                        .get())
                .isTrue();
        onLoop(() -> call.onCancel(Status.CANCELLED));
    }

    private void awaitEnd() throws Exception {
        Polling.await().until(() -> loop.submit(() -> fake.finalStatus != null).get());
    }

    @Test
    void stalled_client_is_disconnected_when_it_blocks_other_snapshots() throws Exception {
        var _ = start(STRICT);
        fake.writable = false;
        measure();
        CompletableFuture<?> other = acquirePermit();
        awaitEnd();
        assertThat(fake.finalStatus).isEqualTo(SnapshotCall.BLOCKS_OTHERS);
        assertThat(other).succeedsWithin(1, TimeUnit.MINUTES);
        TestStore.fill(store, KEYS, "new");
        assertThat(TestStore.compact(store)).isTrue();
    }

    @Test
    void client_that_sends_no_request_takes_no_permit() throws Exception {
        var _ = call(STRICT);
        assertThat(acquirePermit()).isDone();
    }

    @Test
    void call_that_is_canceled_while_it_waits_passes_its_permit_on() throws Exception {
        assertThat(acquirePermit()).isDone();
        SnapshotCall call = start(STRICT);
        onLoop(() -> call.onCancel(Status.CANCELLED));
        CompletableFuture<?> next = acquirePermit();
        assertThat(next).isNotDone();

        permits.release();

        assertThat(next).succeedsWithin(1, TimeUnit.MINUTES);
        assertThat(work).isEmpty();
    }

    private CompletableFuture<?> acquirePermit() throws Exception {
        var acquired = new CompletableFuture<Boolean>();
        onLoop(() -> permits.acquire(new FakeCall(loop), () -> acquired.complete(true)));
        return acquired;
    }
}
