/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.base.Throttle;
import dev.nightjar.formats.snapshot.SnapshotFile;
import dev.nightjar.formats.snapshot.StoreBackup;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.CallSemaphore;
import dev.nightjar.services.ChunkSender;
import dev.nightjar.services.ChunkedResponse;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.ServerStreamCall;
import dev.nightjar.services.Statuses;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code Maintenance.Snapshot}: the member's state as an etcd database file, followed by its checksum.
 *
 * <p>The file is generated on reader threads in short steps and never stored: the first step pins a revision, the next
 * ones compute the file's size, and each further one reads a batch of messages. A client
 * below the {@link MinReadRate} is disconnected if it blocks other snapshots.
 */
final class SnapshotCall extends ServerStreamCall<SnapshotRequest> implements ChunkSender.Source {

    private static final Logger LOG = LoggerFactory.getLogger(SnapshotCall.class);

    /** As in etcd. */
    private static final int BLOB_BYTES = 32 << 10;

    /** A blob with the other fields of its message, or with the message of the checksum. */
    private static final int MESSAGE_BYTES = BLOB_BYTES + 256;

    /** Bounds how long one step occupies a reader thread. */
    private static final long MEASURE_SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** Leaves half of the time to writes. */
    private static final int THROTTLE_DELAY_FACTOR = 1;

    static final Status BLOCKS_OTHERS = Status.RESOURCE_EXHAUSTED.withDescription(
            "etcdserver: the snapshot was read too slowly and was holding up other clients");

    private final ChunkSender sender;
    private final Registration registration;
    private final Supplier<StoreBackup> source;
    private final CallSemaphore permits;
    private final LongConsumer onComplete;
    private final MinReadRate minReadRate;
    private final Throttle throttle;
    private final LongSupplier revision;
    private final long startNanos = System.nanoTime();
    private final MessageDigest digest = SnapshotFile.digest();

    private volatile @Nullable StoreBackup backup;

    /** Null until the call has a permit. */
    private @Nullable Future<?> rateMonitor;

    private boolean measured;
    private long remainingBytes;
    private long sentBytes;

    // Of the last read.
    private int messages;
    private long readNanos;

    /**
     * @param source opens the backup, on a reader thread
     * @param permits shared by all snapshots of the member
     * @param onComplete receives the duration of a successful call, in nanoseconds
     * @param revision the store's current revision, by which the throttle detects writes
     */
    SnapshotCall(
            RawCall call,
            Authorization authorization,
            ChunkSender.Readers readers,
            Supplier<StoreBackup> source,
            MinReadRate minReadRate,
            CallSemaphore permits,
            LongConsumer onComplete,
            Duration maxThrottleDelay,
            LongSupplier revision) {
        super(call, authorization, SnapshotRequest.parser(), "a snapshot");
        this.sender = new ChunkSender(call, readers, this);
        this.registration = authorization.limitRetention(this::retention, () -> finish(ChunkedResponse.TOO_SLOW));
        registration.markNotResumable();
        this.source = source;
        this.permits = permits;
        this.onComplete = onComplete;
        this.minReadRate = minReadRate;
        this.throttle = new Throttle(THROTTLE_DELAY_FACTOR, maxThrottleDelay);
        this.revision = revision;
    }

    @Override
    protected void onRequest(SnapshotRequest request) {
        keepAuthorized(Authorization.Check.NONE);
        permits.acquire(call, this::start);
    }

    private void start() {
        if (isClosed()) {
            permits.release();
            return;
        }
        rateMonitor = minReadRate.monitor(call, () -> sentBytes, this::onTooSlow);
        sender.advance();
    }

    @Override
    public void onWritable() {
        if (rateMonitor != null) {
            sender.advance();
        }
    }

    @Override
    protected void onClose(boolean ok) {
        registration.close();
        sender.close();
        if (rateMonitor != null) {
            rateMonitor.cancel(false);
            permits.release();
        }
        if (ok) {
            onComplete.accept(System.nanoTime() - startNanos);
        }
    }

    @Override
    public long minBytes() {
        return MESSAGE_BYTES;
    }

    @Override
    public ByteBuf read(int maxBytes) {
        StoreBackup open = backup;
        if (open == null) {
            backup = source.get();
        } else if (measured) {
            return readMessages(open, maxBytes);
        } else {
            measure(open);
        }
        return Unpooled.EMPTY_BUFFER;
    }

    private void measure(StoreBackup open) {
        long deadlineNanos = System.nanoTime() + MEASURE_SLICE_NANOS;
        while (open.encoder().measure()) {
            if (System.nanoTime() > deadlineNanos) {
                return;
            }
        }
        remainingBytes = open.encoder().sizeBytes();
        measured = true;
        LOG.atInfo()
                .addKeyValue("total-bytes", remainingBytes)
                .addKeyValue("storage-version", open.version())
                .log("sending database snapshot to client");
    }

    private ByteBuf readMessages(StoreBackup open, int maxBytes) {
        long readStartNanos = System.nanoTime();
        messages = 0;
        ByteBuf out = call.buffer(maxBytes);
        try {
            while (remainingBytes > 0 && out.writableBytes() >= MESSAGE_BYTES) {
                byte[] blob = new byte[(int) Math.min(BLOB_BYTES, remainingBytes)];
                open.encoder().read(ByteBuffer.wrap(blob));
                remainingBytes -= blob.length;
                digest.update(blob);
                append(out, blob, open.version());
            }
            if (remainingBytes == 0) {
                append(out, digest.digest(), open.version());
            }
        } catch (RuntimeException | Error e) {
            out.release();
            throw e;
        }
        readNanos = System.nanoTime() - readStartNanos;
        return out;
    }

    private void append(ByteBuf out, byte[] blob, String version) {
        SnapshotResponse response = SnapshotResponse.newBuilder()
                .setRemainingBytes(remainingBytes)
                .setBlob(UnsafeByteOperations.unsafeWrap(blob))
                .setVersion(version)
                .build();
        var _ = ProtoEncoding.frame(out, response);
        messages++;
    }

    @Override
    public void send(ByteBuf chunk) {
        if (!isStillAuthorized() || !chunk.isReadable()) {
            return;
        }
        sentBytes += chunk.readableBytes();
        call.send(chunk.retain(), messages);
        throttle.record(readNanos, revision.getAsLong(), System.nanoTime());
        if (remainingBytes == 0) {
            LOG.info("sending database sha256 checksum to client");
            finish(Status.OK);
            LOG.info("successfully sent database snapshot to client");
        }
    }

    @Override
    public long delayNanos() {
        return sentBytes == 0 ? 0 : throttle.remainingNanos(System.nanoTime());
    }

    @Override
    public void fail(Throwable cause) {
        LOG.atError().setCause(cause).log("snapshot failed");
        finish(Statuses.status(cause, Statuses.INTERNAL_ERROR));
    }

    @Override
    public void close() {
        StoreBackup open = backup;
        backup = null;
        if (open != null) {
            open.close();
        }
    }

    private Retention retention() {
        StoreBackup open = backup;
        return open == null ? Retention.NONE : open.retention();
    }

    private void onTooSlow() {
        if (sender.isBusy()) {
            return; // the server is the bottleneck, not the client
        }
        if (permits.hasWaiters()) {
            finish(BLOCKS_OTHERS);
        }
    }
}
