/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.wire.CallConnection;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import org.jspecify.annotations.Nullable;

/**
 * Packs events into responses of at most {@link #MAX_BYTES}. The watch engine cuts large batches at any event; a
 * response holds either whole transactions or one part of a transaction that exceeds the limit. Confined to the call's
 * event loop.
 */
final class ChangeAssembler {
    /** The size limit of a response's events, unless a single one is larger. */
    static final int MAX_BYTES = 1 << 20;

    /** A full buffer of events and the response that is copied from it. */
    private static final int PENDING_BYTES = 2 * MAX_BYTES;

    /** Larger batches are not cached for other subscribers, because the cache lasts for the whole dispatch round. */
    private static final int MAX_SHARED_BYTES = 64 << 10;

    private final CallConnection connection;
    private final ResponseSender responses;
    private final EventFormat format;

    /** The events that have not been sent. Charged with {@link #PENDING_BYTES}. */
    private @Nullable ByteBuf pending;

    /** The length of the complete transactions at the start of {@link #pending}. */
    private int completeBytes;

    private long completeRevision;
    private long lastRevision;

    /** Whether a part of the transaction at {@link #lastRevision} has been sent. */
    private boolean split;

    ChangeAssembler(CallConnection connection, ResponseSender responses, EventFormat format) {
        this.connection = connection;
        this.responses = responses;
        this.format = format;
    }

    /**
     * Adds events and sends the responses that are complete.
     *
     * @param resumeRevision the revision up to which the subscriber now has all events, or 0 if more follow
     */
    void add(EventBatch batch, long resumeRevision) {
        if (pending == null && resumeRevision != 0 && format.maxEncodedBytes(batch) <= MAX_SHARED_BYTES) {
            responses.changes(Unpooled.wrappedBuffer(batch.encodedAs(format)), resumeRevision);
            return;
        }
        ByteBuf events = pending == null ? connection.buffer(MAX_SHARED_BYTES) : pending;
        if (pending == null) {
            connection.memory().addBuffered(PENDING_BYTES);
        }
        // Sending can end the call, and with it discard() the buffer.
        pending = events.retain();
        try {
            for (int i = 0; i < batch.size(); i++) {
                append(events, batch.change(i).revision(), format.encode(batch, i));
            }
            if (resumeRevision != 0) {
                send(events, events.readableBytes(), resumeRevision);
                discard();
            }
        } finally {
            events.release();
        }
    }

    /** Returns whether a chunk may be added. A response that has been started has its memory. */
    boolean hasMemory() {
        return pending != null || connection.memory().hasMemoryFor(PENDING_BYTES);
    }

    /** Releases the events that have not been sent. */
    void discard() {
        if (pending != null) {
            pending.release();
            pending = null;
            connection.memory().addBuffered(-PENDING_BYTES);
        }
    }

    private void append(ByteBuf events, long revision, byte[] event) {
        if (revision != lastRevision) {
            if (split) {
                send(events, events.readableBytes(), lastRevision);
            }
            completeBytes = events.readableBytes();
            completeRevision = lastRevision;
            lastRevision = revision;
        }
        if (completeBytes > 0 && events.readableBytes() + event.length > MAX_BYTES) {
            send(events, completeBytes, completeRevision);
        }
        if (events.isReadable() && events.readableBytes() + event.length > MAX_BYTES) {
            send(events, events.readableBytes(), 0);
        }
        events.writeBytes(event);
    }

    private void send(ByteBuf events, int bytes, long resumeRevision) {
        responses.changes(events.readSlice(bytes), resumeRevision);
        events.discardReadBytes();
        completeBytes = 0;
        split = resumeRevision == 0;
    }
}
