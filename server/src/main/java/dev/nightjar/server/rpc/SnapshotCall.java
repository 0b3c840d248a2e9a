/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnsafeByteOperations;
import dev.nightjar.api.etcdserverpb.SnapshotRequest;
import dev.nightjar.api.etcdserverpb.SnapshotResponse;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.backup.SnapshotFile;
import dev.nightjar.core.backup.StoreBackup;
import dev.nightjar.core.bbolt.DatabaseImage;
import dev.nightjar.wire.RawCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One {@code Maintenance.Snapshot}: all that the member holds, as a database file of etcd, and its checksum. Owned by
 * its loop; the file is made on reader threads, a step at a time, and the next one only when the client takes it:
 *
 * <pre>
 *   take       pins a revision
 *   measure    some milliseconds of work at a time, until the length is known
 *   read       eight messages at a time
 * </pre>
 *
 * So there is nothing of it on the disk, and in memory what is on its way. A client that stops reading while a
 * compaction or its room on the disk waits is ended, as with a long answer: see {@link PiecedReply.Pace}. So is one that
 * others wait for.
 */
final class SnapshotCall implements RawCall.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotCall.class);

    /** As etcd has it. */
    private static final int BLOB_BYTES = 32 << 10;

    private static final int BLOBS_AT_ONCE = 8;

    /** Between two steps: a gigabyte takes some seconds then, and half of the time is left to those who write. */
    private static final long REST_MICROS = 1000;

    /** Others wait for the thread. */
    private static final long MEASURE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    static final Status OTHERS_WAIT = Status.RESOURCE_EXHAUSTED.withDescription(
            "etcdserver: the snapshot was read too slowly, other clients wait for the end of it");

    private static final Status NO_MESSAGE =
            Status.INTERNAL.withDescription("a snapshot takes one request message, but none came");

    /** Whose turn it is. */
    private enum State {
        IDLE,
        WORKING,
        ENDED
    }

    private final RawCall call;
    private final Authorization authorization;
    private final Executor readers;
    private final Supplier<StoreBackup> source;
    private final PiecedReply.Pace pace;
    private final BooleanSupplier othersWait;
    private final Ending ending;
    private final long begunNanos = System.nanoTime();
    private final MessageDigest digest = SnapshotFile.digest();
    private State state = State.IDLE;
    private boolean requested;
    private boolean measured;
    private long takenBefore;
    private long sentBytes;

    /** Belongs to the reader thread while one works. */
    private @Nullable StoreBackup backup;

    /** Bytes of the file that have not been read. */
    private long remaining;

    /** Hears once, on the loop, of a call's end. */
    interface Ending {
        void ended(boolean complete, long nanos);
    }

    /**
     * @param source takes a backup; on a reader thread
     * @param othersWait whether there can be no further call before one ends
     */
    SnapshotCall(
            RawCall call,
            Authorization authorization,
            Executor readers,
            Supplier<StoreBackup> source,
            PiecedReply.Pace pace,
            BooleanSupplier othersWait,
            Ending ending) {
        this.call = call;
        this.authorization = authorization;
        this.readers = readers;
        this.source = source;
        this.pace = pace;
        this.othersWait = othersWait;
        this.ending = ending;
        watchPace();
    }

    @Override
    public void onMessage(ByteBuf message) {
        if (requested) {
            finish(Status.INTERNAL.withDescription("a snapshot takes one request message, but more came"));
            return;
        }
        requested = true;
        try {
            var _ = ProtoParser.parseRequest(SnapshotRequest.parser(), message.nioBuffer());
        } catch (InvalidProtocolBufferException e) {
            finish(Messages.malformed(e));
            return;
        }
        work(this::take);
    }

    /** Has a reader thread do a step, and the loop what comes of it. */
    private void work(Supplier<Runnable> step) {
        try {
            readers.execute(() -> {
                Runnable then = done(step);
                try {
                    call.loop().execute(() -> goOn(then));
                } catch (RejectedExecutionException e) { // the server has ended
                    release();
                }
            });
            state = State.WORKING;
        } catch (RejectedExecutionException e) {
            if (backup == null) {
                finish(Errors.status(ApiError.TOO_MANY_REQUESTS));
            } else {
                retry(() -> work(step));
            }
        }
    }

    private void retry(Runnable task) {
        state = State.WORKING;
        Retry.later(call, () -> goOn(task));
    }

    private Runnable done(Supplier<Runnable> step) {
        try {
            return step.get();
        } catch (RuntimeException | Error e) {
            return () -> {
                LOG.atError().setCause(e).log("a snapshot failed");
                finish(Errors.status(e, UnaryCall.BROKEN));
            };
        }
    }

    private void goOn(Runnable then) {
        if (state == State.ENDED) {
            release();
        } else {
            state = State.IDLE;
            then.run();
        }
    }

    private void release() {
        StoreBackup taken = backup;
        if (taken != null) {
            backup = null;
            taken.close();
        }
    }

    // ---- steps, on a reader thread

    private Runnable take() {
        backup = source.get();
        return () -> {
            // The call may have waited for a reader thread. From here on the content is fixed.
            ApiError denied = authorization.check(Authorization.Check.NONE);
            if (denied == null) {
                work(this::measure);
            } else {
                finish(Errors.status(denied));
            }
        };
    }

    private StoreBackup taken() {
        StoreBackup taken = backup;
        if (taken == null) {
            throw new IllegalStateException("the snapshot is closed");
        }
        return taken;
    }

    private Runnable measure() {
        DatabaseImage image = taken().image();
        long end = System.nanoTime() + MEASURE_NANOS;
        while (image.measure()) {
            if (System.nanoTime() > end) {
                return () -> work(this::measure);
            }
        }
        remaining = image.sizeBytes();
        String version = taken().version();
        return () -> {
            LOG.atInfo()
                    .addKeyValue("total-bytes", remaining)
                    .addKeyValue("storage-version", version)
                    .log("sending database snapshot to client");
            measured = true;
            advance();
        };
    }

    private Runnable read() {
        DatabaseImage image = taken().image();
        List<ByteBuf> messages = new ArrayList<>(BLOBS_AT_ONCE);
        for (int i = 0; i < BLOBS_AT_ONCE && remaining > 0; i++) {
            byte[] blob = new byte[(int) Math.min(BLOB_BYTES, remaining)];
            image.read(ByteBuffer.wrap(blob));
            remaining -= blob.length;
            digest.update(blob);
            messages.add(message(UnsafeByteOperations.unsafeWrap(blob)));
        }
        boolean last = remaining == 0;
        if (last) {
            messages.add(message(ByteString.copyFrom(digest.digest())));
        }
        return () -> send(messages, last);
    }

    private ByteBuf message(ByteString blob) {
        return Messages.frame(
                call,
                SnapshotResponse.newBuilder()
                        .setRemainingBytes(remaining)
                        .setBlob(blob)
                        .setVersion(taken().version())
                        .build());
    }

    // ---- on the loop

    private void send(List<ByteBuf> messages, boolean last) {
        for (ByteBuf message : messages) {
            sentBytes += message.readableBytes();
            call.send(message);
        }
        if (last) {
            LOG.info("sending database sha256 checksum to client");
            finish(Status.OK);
            LOG.info("successfully sent database snapshot to client");
        } else {
            rest();
        }
    }

    /** Leaves some time to those who write. */
    @SuppressWarnings("FutureReturnValueIgnored") // timers of a loop end with it
    private void rest() {
        state = State.WORKING;
        call.loop().schedule(() -> goOn(this::advance), REST_MICROS, TimeUnit.MICROSECONDS);
    }

    /** Makes the next messages if the client takes them. */
    private void advance() {
        if (state != State.IDLE || !measured || !call.isWritable()) {
            return;
        }
        if (call.hasMemoryFor((long) BLOB_BYTES * BLOBS_AT_ONCE)) {
            work(this::read);
        } else {
            retry(this::advance);
        }
    }

    @SuppressWarnings("FutureReturnValueIgnored") // timers of a loop end with it
    private void watchPace() {
        call.loop().schedule(this::checkPace, pace.periodNanos(), TimeUnit.NANOSECONDS);
    }

    private void checkPace() {
        if (state == State.ENDED) {
            return;
        }
        long taken = sentBytes - call.queuedBytes();
        // While a thread works nobody waits for the client.
        if (state == State.IDLE && taken - takenBefore < pace.bytes()) {
            StoreBackup held = backup;
            if (held != null && held.holdsSpace()) {
                finish(PiecedReply.TOO_SLOW);
                return;
            }
            if (othersWait.getAsBoolean()) {
                finish(OTHERS_WAIT);
                return;
            }
        }
        takenBefore = taken;
        watchPace();
    }

    private void finish(Status status) {
        if (end(status.isOk())) {
            call.finish(status, new Metadata());
        }
    }

    private boolean end(boolean complete) {
        State before = state;
        state = State.ENDED;
        if (before == State.IDLE) {
            release();
        }
        if (before != State.ENDED) {
            ending.ended(complete, System.nanoTime() - begunNanos);
        }
        return before != State.ENDED;
    }

    @Override
    public void onHalfClose() {
        if (!requested) {
            finish(NO_MESSAGE);
        }
    }

    @Override
    public void onCancel(Status status) {
        var _ = end(false);
    }

    @Override
    public void onWritable() {
        advance();
    }
}
