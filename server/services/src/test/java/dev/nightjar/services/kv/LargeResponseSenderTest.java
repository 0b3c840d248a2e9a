/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.nightjar.formats.snapshot.StagingDirectory;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest.SortOrder;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.FakeCall;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.apply.Applier;
import dev.nightjar.state.apply.CommandCodec;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.wire.testing.Polling;
import io.grpc.Status;
import io.netty.channel.DefaultEventLoop;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(value = 300, unit = TimeUnit.SECONDS)
final class LargeResponseSenderTest {
    /** More than the initial capacity of a sort. */
    private static final int KEYS = 3000;

    @TempDir
    Path directory;

    private final DefaultEventLoop loop = new DefaultEventLoop();
    private final FakeCall fake = new FakeCall(loop);
    private final UnaryCall call = fake.newUnaryCall();
    private final ResponseBudget budget = new ResponseBudget(1 << 20);
    private volatile boolean readersStopped;
    private final LargeResponseSender sender = new LargeResponseSender(
            this::read, new ChunkSender.Readers(this::read, 1), budget, new KvEncoder(new HeaderWriter(1, 2, () -> 3)));
    private MvccStore store;
    private Applier applier;
    private long index;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        applier = new Applier(
                store,
                new WatchableStore(store.changes(), WatchLimits.DEFAULT, WatchObserver.NONE),
                new Registries(store, new LeaseTable(), LoginListener.NONE),
                budget,
                Applier.ApplyObserver.NONE,
                new StagingDirectory(
                        FileSystem.real(), directory.resolve("standby"), SegmentLog.SEGMENT_BYTES, () -> 2));
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < KEYS; i++) {
            txn.addSuccess(
                    RequestOp.newBuilder().setRequestPut(PutRequest.newBuilder().setKey(bytes("k%05d".formatted(i)))));
        }
        var _ = apply(CommandType.TXN, txn.build());
    }

    @AfterEach
    void close() throws Exception {
        loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).await();
        store.close();
    }

    private void read(Runnable task) {
        if (readersStopped) {
            throw new RejectedExecutionException("stopped");
        }
        task.run();
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private Result apply(CommandType type, MessageLite request) {
        byte[] body = request.toByteArray();
        ByteBuffer entry =
                ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.COMMAND_HEADER_BYTES + body.length);
        CommandCodec.writeEntryHeader(entry, EntryOrigin.NONE, 1);
        CommandCodec.writeCommand(entry, type, Caller.ANONYMOUS, body);
        List<Result> results = new ArrayList<>();
        applier.apply(index + 1, entry.flip(), results::add);
        applier.commit(++index, 1);
        budget.release(results.getFirst().reservedBytes());
        return results.getFirst();
    }

    private Result.Deferred deleteAll() {
        return (Result.Deferred) apply(
                CommandType.DELETE_RANGE,
                DeleteRangeRequest.newBuilder()
                        .setKey(bytes("k"))
                        .setRangeEnd(bytes("l"))
                        .setPrevKv(true)
                        .build());
    }

    private Result.Deferred sortAll() {
        return (Result.Deferred) apply(
                CommandType.TXN,
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder()
                                .setRequestRange(RangeRequest.newBuilder()
                                        .setKey(bytes("k"))
                                        .setRangeEnd(bytes("l"))
                                        .setSortOrder(SortOrder.DESCEND)))
                        .addSuccess(RequestOp.newBuilder()
                                .setRequestPut(PutRequest.newBuilder().setKey(bytes("x"))))
                        .build());
    }

    private void respond(Result.Deferred result) throws Exception {
        loop.submit(() -> {
                    var _ = fake.memory().tryReserve(0, LargeResponseSender.MAX_UNCHUNKED_BYTES);
                    sender.respond(call, result);
                })
                .get();
    }

    private boolean onLoop(BooleanSupplier condition) throws Exception {
        return loop.submit(condition::getAsBoolean).get();
    }

    private void awaitEnd() throws Exception {
        Polling.await().until(() -> onLoop(() -> fake.finalStatus != null));
    }

    private boolean blocksCompaction() {
        var _ = apply(
                CommandType.PUT, PutRequest.newBuilder().setKey(bytes("k00000")).build());
        store.compact(store.currentRevision());
        applier.commit(++index, 1);
        while (store.compaction().compactIndexStep(Long.MAX_VALUE)) {
            assertThat(store.compactedRevision()).isPositive();
        }
        return store.compaction().indexCompactedRevision() < store.compactedRevision();
    }

    @Test
    void deferred_response_is_sent_with_its_header() throws Exception {
        respond(deleteAll());
        awaitEnd();
        assertThat(fake.finalStatus).isEqualTo(Status.OK);
        DeleteRangeResponse response = DeleteRangeResponse.parseFrom(fake.messages.getFirst());
        assertThat(response.getHeader().getRevision()).isEqualTo(3);
        assertThat(response.getDeleted()).isEqualTo(KEYS);
        assertThat(response.getPrevKvsCount()).isEqualTo(KEYS);
        assertThat(blocksCompaction()).isFalse();
    }

    @Test
    void response_is_discarded_when_the_readers_have_stopped() throws Exception {
        readersStopped = true;
        respond(deleteAll());
        awaitEnd();
        assertThat(String.valueOf(fake.finalStatus)).contains("server stopped");
        assertThat(blocksCompaction()).isFalse();
    }

    @Test
    void response_waits_for_sort_memory() throws Exception {
        Result.Deferred result = sortAll();
        long remaining = budget.limitBytes() - budget.usedBytes();
        assertThat(budget.tryAcquire(remaining)).isTrue();
        respond(result);
        assertThat(loop.schedule(() -> fake.finalStatus == null, 100, TimeUnit.MILLISECONDS)
                        .get())
                .isTrue();
        budget.release(remaining);
        awaitEnd();
        assertThat(fake.finalStatus).isEqualTo(Status.OK);
        assertThat(TxnResponse.parseFrom(fake.messages.getFirst())
                        .getResponses(0)
                        .getResponseRange()
                        .getKvs(0)
                        .getKey())
                .isEqualTo(bytes("k%05d".formatted(KEYS - 1)));
        assertThat(budget.usedBytes()).isZero();
    }

    @Test
    void nothing_is_read_for_a_canceled_call() throws Exception {
        Result.Deferred result = deleteAll();
        assertThat(blocksCompaction()).isTrue();
        loop.submit(() -> call.onCancel(Status.CANCELLED)).get();
        respond(result);
        assertThat(blocksCompaction()).isFalse();
    }
}
