/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.admin;

import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.api.etcdserverpb.SnapshotRequest;
import dev.nightjar.api.etcdserverpb.SnapshotResponse;
import dev.nightjar.common.Throttle;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.backup.SnapshotFile;
import dev.nightjar.core.backup.StoreBackup;
import dev.nightjar.server.rpc.Authorization;
import dev.nightjar.server.rpc.CallTasks;
import dev.nightjar.server.rpc.ChunkedResponse;
import dev.nightjar.server.rpc.ChunkedResponse.MinReadRate;
import dev.nightjar.server.rpc.Errors;
import dev.nightjar.server.rpc.ProtoEncoding;
import dev.nightjar.server.rpc.ServerStreamCall;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code Maintenance.Snapshot}: the member's state as an etcd database file, followed by its checksum.
 *
 * <p>The file is generated on reader threads in short steps and never stored: the first step pins a revision, the next
 * ones compute the file's size, and each further one reads a batch of messages once the call is writable. A client
 * below the {@link MinReadRate} is disconnected if it blocks a compaction, disk space or other snapshots.
 */
final class SnapshotCall extends ServerStreamCall<SnapshotRequest> {

    private static final Logger LOG = LoggerFactory.getLogger(SnapshotCall.class);

    /** As in etcd. */
    private static final int BLOB_BYTES = 32 << 10;

    private static final int BLOBS_PER_STEP = 8;

    /** Bounds how long one step occupies a reader thread. */
    private static final long MEASURE_SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** Leaves half of the time to writes. */
    private static final int THROTTLE_DELAY_FACTOR = 1;

    static final Status BLOCKS_OTHERS = Status.RESOURCE_EXHAUSTED.withDescription(
            "etcdserver: the snapshot was read too slowly, other clients wait for the end of it");

    /** One of the limited number of concurrent snapshots. */
    interface Permit {
        /** Returns whether no further snapshot can start until one ends. */
        boolean isContended();

        /** Called once, on the event loop, with the duration of the call. */
        void release(boolean complete, long nanos);
    }

    private final Executor readers;
    private final Supplier<StoreBackup> source;
    private final Permit permit;
    private final Throttle throttle;
    private final LongSupplier revision;
    private final long startNanos = System.nanoTime();
    private final MessageDigest digest = SnapshotFile.digest();

    /**
     * Whether a step is running or scheduled. It owns {@link #backup}, and closes it if the call is closed meanwhile.
     */
    private boolean busy;

    private @Nullable StoreBackup backup;
    private boolean measured;
    private long remainingBytes;
    private long sentBytes;

    /**
     * @param source opens the backup, on a reader thread
     * @param revision the store's current revision, by which the throttle detects writes
     */
    SnapshotCall(
            RawCall call,
            Authorization authorization,
            Executor readers,
            Supplier<StoreBackup> source,
            MinReadRate minReadRate,
            Permit permit,
            Duration maxThrottleDelay,
            LongSupplier revision) {
        super(call, authorization, SnapshotRequest.parser(), "a snapshot");
        this.readers = readers;
        this.source = source;
        this.permit = permit;
        this.throttle = new Throttle(THROTTLE_DELAY_FACTOR, maxThrottleDelay);
        this.revision = revision;
        minReadRate.monitor(call, () -> sentBytes, this::isClosed, this::onTooSlow);
    }

    @Override
    protected void onRequest(SnapshotRequest request) {
        offload(this::open);
    }

    @Override
    public void onWritable() {
        advance();
    }

    @Override
    protected void onClose(boolean ok) {
        if (!busy) {
            closeBackup();
        }
        permit.release(ok, System.nanoTime() - startNanos);
    }

    /** Runs a step on a reader thread, and the continuation that it returns on the event loop. */
    private void offload(Supplier<Runnable> step) {
        try {
            readers.execute(() -> {
                Runnable next = runStep(step);
                try {
                    call.eventLoop().execute(() -> resume(next));
                } catch (RejectedExecutionException e) { // the server has stopped
                    closeBackup();
                }
            });
            busy = true;
        } catch (RejectedExecutionException e) {
            if (backup == null) {
                fail(ApiError.TOO_MANY_REQUESTS);
            } else {
                retryLater(() -> offload(step));
            }
        }
    }

    private Runnable runStep(Supplier<Runnable> step) {
        try {
            return step.get();
        } catch (RuntimeException | Error e) {
            return () -> {
                LOG.atError().setCause(e).log("snapshot failed");
                finish(Errors.status(e, Errors.INTERNAL_ERROR));
            };
        }
    }

    private void retryLater(Runnable task) {
        busy = true;
        CallTasks.retryLater(call, () -> resume(task));
    }

    private void resume(Runnable next) {
        if (isClosed()) {
            closeBackup();
        } else {
            busy = false;
            next.run();
        }
    }

    private void closeBackup() {
        StoreBackup open = backup;
        if (open != null) {
            backup = null;
            open.close();
        }
    }

    // Steps on a reader thread

    private Runnable open() {
        backup = source.get();
        return () -> {
            // The call may have waited for a reader thread. From here on the content is fixed.
            if (authorize(Authorization.Check.NONE)) {
                offload(this::measure);
            }
        };
    }

    private Runnable measure() {
        StoreBackup open = Objects.requireNonNull(backup);
        long deadlineNanos = System.nanoTime() + MEASURE_SLICE_NANOS;
        while (open.encoder().measure()) {
            if (System.nanoTime() > deadlineNanos) {
                return () -> offload(this::measure);
            }
        }
        remainingBytes = open.encoder().sizeBytes();
        String version = open.version();
        return () -> {
            LOG.atInfo()
                    .addKeyValue("total-bytes", remainingBytes)
                    .addKeyValue("storage-version", version)
                    .log("sending database snapshot to client");
            measured = true;
            advance();
        };
    }

    private Runnable read() {
        long sliceStartNanos = System.nanoTime();
        StoreBackup open = Objects.requireNonNull(backup);
        List<ByteBuf> messages = new ArrayList<>(BLOBS_PER_STEP);
        for (int i = 0; i < BLOBS_PER_STEP && remainingBytes > 0; i++) {
            byte[] blob = new byte[(int) Math.min(BLOB_BYTES, remainingBytes)];
            open.encoder().read(ByteBuffer.wrap(blob));
            remainingBytes -= blob.length;
            digest.update(blob);
            messages.add(encode(blob, open.version()));
        }
        if (remainingBytes == 0) {
            messages.add(encode(digest.digest(), open.version()));
        }
        long sliceNanos = System.nanoTime() - sliceStartNanos;
        return () -> send(messages, sliceNanos);
    }

    private ByteBuf encode(byte[] blob, String version) {
        SnapshotResponse response = SnapshotResponse.newBuilder()
                .setRemainingBytes(remainingBytes)
                .setBlob(UnsafeByteOperations.unsafeWrap(blob))
                .setVersion(version)
                .build();
        return ProtoEncoding.frame(call, response);
    }

    // Steps on the event loop

    private void send(List<ByteBuf> messages, long sliceNanos) {
        for (ByteBuf message : messages) {
            sentBytes += message.readableBytes();
            call.send(message);
        }
        if (remainingBytes == 0) {
            LOG.info("sending database sha256 checksum to client");
            finish(Status.OK);
            LOG.info("successfully sent database snapshot to client");
            return;
        }
        long nowNanos = System.nanoTime();
        throttle.record(sliceNanos, revision.getAsLong(), nowNanos);
        busy = true;
        var _ = call.eventLoop()
                .schedule(() -> resume(this::advance), throttle.remainingNanos(nowNanos), TimeUnit.NANOSECONDS);
    }

    /** Starts reading the next messages if the call is writable. */
    private void advance() {
        if (busy || isClosed() || !measured || !call.isWritable()) {
            return;
        }
        if (call.hasMemoryFor((long) BLOB_BYTES * BLOBS_PER_STEP)) {
            offload(this::read);
        } else {
            retryLater(this::advance);
        }
    }

    private void onTooSlow() {
        if (busy) {
            return; // the server is the bottleneck, not the client
        }
        if (backup != null && backup.blocksCompaction()) {
            finish(ChunkedResponse.TOO_SLOW);
        } else if (permit.isContended()) {
            finish(BLOCKS_OTHERS);
        }
    }
}
