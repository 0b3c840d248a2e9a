/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.handler.codec.http2.StreamByteDistributor;
import io.netty.handler.codec.http2.UniformStreamByteDistributor;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Divides a connection's bandwidth evenly among its streams, and limits how much the connection writes per round. Not
 * thread-safe; confined to the event loop.
 *
 * <p>Without the limit, a client that reads as fast as the server writes would occupy the event loop for the whole of a
 * large response and delay all requests that arrive in the meantime, including its own.
 */
final class QuotaByteDistributor implements StreamByteDistributor {

    /** One frame per stream, round-robin. */
    private static final int STREAM_CHUNK_BYTES = 16 * 1024;

    private final UniformStreamByteDistributor delegate;
    private final int quotaBytes;
    private int remainingBytes;
    private boolean exhausted;
    private @Nullable Writer target;
    private Writer listener = (_, _) -> {};
    private final Writer countingWriter = this::writeCounted;

    QuotaByteDistributor(Http2Connection connection, int quotaBytes) {
        this.quotaBytes = quotaBytes;
        remainingBytes = quotaBytes;
        delegate = new UniformStreamByteDistributor(connection);
        delegate.minAllocationChunk(STREAM_CHUNK_BYTES);
    }

    /** Sets the listener for the bytes that pass flow control. */
    void setListener(Writer listener) {
        this.listener = listener;
    }

    /** Resets the connection's quota. */
    void beginRound() {
        remainingBytes = quotaBytes;
        exhausted = false;
    }

    /** Returns whether the quota was exhausted, so that another round is needed to write the remaining data. */
    boolean isExhausted() {
        return exhausted;
    }

    /** Returns whether this many bytes may still be written in the current round. */
    boolean hasQuota(int bytes) {
        return bytes <= remainingBytes;
    }

    /** Counts bytes that have passed flow control. */
    void onWrite(Http2Stream stream, int bytes) {
        remainingBytes -= bytes;
        listener.write(stream, bytes);
    }

    @Override
    public void updateStreamableBytes(StreamState state) {
        delegate.updateStreamableBytes(state);
    }

    @Override
    public void updateDependencyTree(int childStreamId, int parentStreamId, short weight, boolean exclusive) {
        delegate.updateDependencyTree(childStreamId, parentStreamId, weight, exclusive);
    }

    @Override
    public boolean distribute(int maxBytes, Writer writer) throws Http2Exception {
        target = writer;
        boolean more = remainingBytes > 0 && delegate.distribute(Math.min(maxBytes, remainingBytes), countingWriter);
        exhausted = remainingBytes <= 0;
        return more && !exhausted;
    }

    private void writeCounted(Http2Stream stream, int bytes) {
        onWrite(stream, bytes);
        Objects.requireNonNull(target).write(stream, bytes);
    }
}
