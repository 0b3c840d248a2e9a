/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.peer;

import io.netty.buffer.ByteBuf;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Releases the messages of one stream to the network only as fast as they arrive at the peer. Not thread-safe.
 *
 * <p>Separate connections do not keep heartbeats from waiting behind bulk data, because TCP fills the buffer of a slow
 * link, which all connections share. The excess waits here instead. Large messages are split into chunks, and the peer
 * acknowledges them on arrival. As in LEDBAT (RFC 6817), the window of unacknowledged bytes grows while
 * acknowledgements take little longer than on an idle link, and shrinks otherwise.
 */
final class SendQueue {
    static final int MIN_CHUNK_BYTES = 4 << 10;
    static final int MAX_WINDOW_BYTES = 16 << 20;

    static final int MAX_CHUNK_BYTES = 256 << 10;
    private static final int CHUNKS_PER_WINDOW = 4;
    private static final int MIN_WINDOW_BYTES = CHUNKS_PER_WINDOW * MIN_CHUNK_BYTES;

    /** A quarter of a second at 1 Mbit/s, and twice TCP's initial window. */
    private static final int INITIAL_WINDOW_BYTES = 32 << 10;

    /** The queueing delay that this stream may cause: one default heartbeat interval. */
    private static final long TARGET_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** A window that has not been needed for this long no longer describes the link. */
    private static final long WINDOW_EXPIRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    /**
     * Bytes that await one acknowledgement.
     *
     * @param measuresBase whether so little was in flight that their delay is that of the path
     */
    private record Batch(int bytes, long sentNanos, boolean measuresBase) {}

    private final Consumer<ByteBuf> connection;
    private final LongSupplier nanoClock;
    private final ArrayDeque<ByteBuf> messages = new ArrayDeque<>();
    private final ArrayDeque<Batch> batches = new ArrayDeque<>();
    private long queuedBytes;
    private int bytesInFlight;
    private int openBatchBytes;
    private int windowBytes = INITIAL_WINDOW_BYTES;
    private boolean slowStart = true;
    private long baseDelayNanos;
    private long windowNeededNanos;

    SendQueue(Consumer<ByteBuf> connection, LongSupplier nanoClock) {
        this.connection = connection;
        this.nanoClock = nanoClock;
        windowNeededNanos = nanoClock.getAsLong();
    }

    long queuedBytes() {
        return queuedBytes;
    }

    /** Takes ownership of a message with its length. */
    void add(ByteBuf message) {
        if (batches.isEmpty() && nanoClock.getAsLong() - windowNeededNanos > WINDOW_EXPIRY_NANOS) {
            windowBytes = INITIAL_WINDOW_BYTES;
            openBatchBytes = Math.min(openBatchBytes, windowBytes / CHUNKS_PER_WINDOW);
            bytesInFlight = openBatchBytes;
            slowStart = true;
        }
        messages.add(message);
        queuedBytes += message.readableBytes();
        drain();
    }

    /** Handles an acknowledgement, and returns whether more are expected. */
    boolean onAck() {
        Batch batch = batches.poll();
        if (batch == null) {
            return false;
        }
        long now = nanoClock.getAsLong();
        long delayNanos = now - batch.sentNanos;
        baseDelayNanos = batch.measuresBase ? delayNanos : Math.min(baseDelayNanos, delayNanos);
        if (delayNanos > baseDelayNanos + TARGET_DELAY_NANOS) {
            slowStart = false;
            windowBytes = Math.max(MIN_WINDOW_BYTES, windowBytes - batch.bytes / 2);
        } else if (bytesInFlight >= windowBytes / 2) {
            boolean growFast = slowStart && delayNanos <= baseDelayNanos + TARGET_DELAY_NANOS / 4;
            windowBytes = Math.min(MAX_WINDOW_BYTES, windowBytes + (growFast ? 3 * batch.bytes : batch.bytes / 2));
            windowNeededNanos = now;
        }
        bytesInFlight -= batch.bytes;
        drain();
        return !batches.isEmpty();
    }

    private void drain() {
        int chunkBytes = Math.min(MAX_CHUNK_BYTES, windowBytes / CHUNKS_PER_WINDOW);
        while (!messages.isEmpty() && (bytesInFlight < windowBytes || batches.isEmpty())) {
            ByteBuf frame = nextFrame(chunkBytes);
            bytesInFlight += frame.readableBytes();
            openBatchBytes += frame.readableBytes();
            connection.accept(frame);
            if (openBatchBytes >= chunkBytes) {
                batches.add(new Batch(
                        openBatchBytes, nanoClock.getAsLong(), batches.isEmpty() || windowBytes == MIN_WINDOW_BYTES));
                openBatchBytes = 0;
                connection.accept(PeerProtocol.signal(PeerProtocol.ACK_REQUEST));
            }
        }
    }

    private ByteBuf nextFrame(int chunkBytes) {
        ByteBuf message = messages.element();
        queuedBytes -= message.readableBytes();
        if (message.readerIndex() == 0) {
            if (message.readableBytes() <= chunkBytes) {
                return messages.remove();
            }
            message.skipBytes(PeerProtocol.LENGTH_BYTES);
        }
        ByteBuf chunk = PeerProtocol.chunk(message, Math.min(chunkBytes, message.readableBytes()));
        queuedBytes += message.readableBytes();
        if (!message.isReadable()) {
            messages.remove().release();
        }
        return chunk;
    }

    /** Discards the queued messages. */
    void clear() {
        messages.forEach(ByteBuf::release);
        messages.clear();
        queuedBytes = 0;
    }
}
