/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.subscribe;

import dev.nightjar.common.fs.DiskReads;
import dev.nightjar.common.fs.ReadLimiter;
import dev.nightjar.core.mvcc.ReadView;
import dev.nightjar.server.rpc.CallTasks;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Sends the chunks of one snapshot as fast as the client reads them. The first is read on the event loop, like a small
 * range, unless it needs the disk. The others are read on a reader thread. Confined to the call's event loop.
 */
final class SnapshotSender {
    /** The most keys that are read on the event loop. */
    private static final int MAX_INLINE_KEYS = 1024;

    private final RawCall call;
    private final ResponseSender responses;
    private final SnapshotReader reader;
    private final ReadView view;
    private final SnapshotQueue queue;
    private final Executor readers;
    private final SubscriptionControl control;
    private final Runnable onComplete;
    private boolean started;

    /** Whether a chunk is waiting for memory or for the queue, or is being read or sent. */
    private boolean busy;

    private boolean closed;

    /** @param view must stay open until this sender completes or is closed */
    SnapshotSender(
            RawCall call,
            ResponseSender responses,
            SnapshotReader reader,
            ReadView view,
            SubscribeContext context,
            SubscriptionControl control,
            Runnable onComplete) {
        this.call = call;
        this.responses = responses;
        this.reader = reader;
        this.view = view;
        this.queue = context.snapshots();
        this.readers = context.node().readExecutor();
        this.control = control;
        this.onComplete = onComplete;
    }

    /** Continues with the next chunk, if the call is writable. */
    void advance() {
        if (closed || busy || !call.isWritable()) {
            return;
        }
        busy = true;
        if (reader.isAtLargeEntry() && isMemoryShort()) {
            retryLater();
        } else if (started) {
            queue.submit(this::tryStartRead);
        } else {
            started = true;
            ByteBuf chunk = DiskReads.<@Nullable ByteBuf>ifCached(
                    () -> reader.read(view, MAX_INLINE_KEYS, isMemoryShort(), call), () -> null);
            if (chunk == null) {
                reader.rewind();
                queue.submit(this::tryStartRead);
            } else {
                send(chunk);
            }
        }
    }

    /** Stops sending. A chunk that is being read is discarded. */
    void close() {
        closed = true;
    }

    /** Stalled clients can hold the memory indefinitely, so a shortage shrinks the chunks instead of delaying them. */
    private boolean isMemoryShort() {
        return !call.hasMemoryFor(SnapshotReader.CHUNK_BYTES);
    }

    private void retryLater() {
        CallTasks.retryLater(call, () -> {
            busy = false;
            control.run(this::advance);
        });
    }

    private boolean tryStartRead(ReadLimiter.Permit permit) {
        if (closed || !call.isWritable()) {
            busy = false;
            return false;
        }
        // A view per chunk outlives a concurrent close(), and keeps merged segments mapped only for that read.
        ReadView chunkView = view.from(view.revision());
        boolean small = isMemoryShort();
        Executor limited = task -> readers.execute(() -> permit.run(task));
        if (CallTasks.tryOffload(call, limited, () -> read(chunkView, small, permit))) {
            return true;
        }
        chunkView.close();
        retryLater();
        return false;
    }

    /** Runs on a reader thread and returns the next step for the event loop. */
    private Runnable read(ReadView chunkView, boolean small, ReadLimiter.Permit permit) {
        try (chunkView) {
            ByteBuf chunk = reader.read(chunkView, Integer.MAX_VALUE, small, call);
            return () -> onRead(permit, () -> send(chunk));
        } catch (RuntimeException | Error e) {
            return () -> onRead(permit, () -> control.abort(e));
        }
    }

    private void onRead(ReadLimiter.Permit permit, Runnable step) {
        control.run(step);
        queue.release(permit);
    }

    private void send(ByteBuf chunk) {
        try {
            if (closed || !control.checkPermission()) {
                return;
            }
            if (chunk.isReadable()) {
                responses.snapshot(chunk);
            }
        } finally {
            chunk.release();
        }
        if (!closed && reader.isDone()) {
            responses.synced(view.revision());
            onComplete.run();
        } else {
            busy = false;
            advance();
        }
    }
}
