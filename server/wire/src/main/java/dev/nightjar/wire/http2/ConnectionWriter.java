/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.transport.Connection;
import dev.nightjar.wire.transport.ResponseLimiter;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelPromise;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersEncoder;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the frames of all streams of a connection and decides when to flush. Not thread-safe; confined to the event
 * loop.
 *
 * <p>Flushes are coalesced. Frames written while inbound data is being processed are flushed by {@code
 * channelReadComplete}; all others by one task that the first write schedules. Once {@link #EARLY_FLUSH_BYTES} have
 * accumulated, they are flushed immediately.
 *
 * <p>Data is queued in Netty's flow controller, except for small messages of a stream that need not wait. Those go to the
 * {@link FrameBatcher}.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class ConnectionWriter {
    /** Flushing this much immediately copies it to the socket while it is still in the CPU cache. */
    static final int EARLY_FLUSH_BYTES = 32 * 1024;

    private static final Logger LOG = LoggerFactory.getLogger(ConnectionWriter.class);

    private static final int USUAL_HEADER_LIST_BYTES = 256;

    /** A client counts as reading for this long after it has accepted data. */
    private static final long ACTIVE_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Their windows add up to that of the connection. */
    private static final int MAX_WAITING_STREAMS = 16;

    /** Netty keeps each SETTINGS frame until it is acknowledged. */
    private static final int MAX_UNACKNOWLEDGED_SETTINGS = 4;

    /** Enough for the length of a message, or for dozens of lease renewals. */
    private static final int SMALL_WINDOW_BYTES = 1024;

    private final Connection connection;
    private final Http2ConnectionHandler codec;
    private final Supplier<ChannelHandlerContext> context;
    private final QuotaByteDistributor distributor;
    private final FrameBatcher batcher;
    private final ResponseLimiter limiter;
    private final KeepAliveManager.Enforcer enforcer;
    private final PingAcknowledger pingAcks;
    private final Runnable flushTask = this::runScheduledFlush;
    private final Runnable nextRoundTask = this::runNextRound;
    private boolean reading;
    private boolean corked;
    private boolean flushScheduled;
    private boolean nextRoundScheduled;
    private boolean batchedSinceFlush;
    private int unflushedBytes;
    private int waitingStreams;
    private int unacknowledgedSettings = 1;
    private boolean smallWindows;
    private long lastDataNanos = System.nanoTime() - ACTIVE_NANOS;

    /** @param context supplies the context of {@code codec} once that is in a pipeline */
    ConnectionWriter(
            Connection connection,
            Http2ConnectionHandler codec,
            Supplier<ChannelHandlerContext> context,
            QuotaByteDistributor distributor,
            FrameBatcher batcher,
            ResponseLimiter limiter,
            KeepAliveManager.Enforcer enforcer) {
        this.connection = connection;
        this.codec = codec;
        this.context = context;
        this.distributor = distributor;
        this.batcher = batcher;
        this.limiter = limiter;
        this.enforcer = enforcer;
        pingAcks = new PingAcknowledger(connection.eventLoop(), this::writePingAck, this::flush);
    }

    private ChannelHandlerContext ctx() {
        return context.get();
    }

    // ---- Frames

    void writeHeaders(Http2Stream stream, Http2Headers headers, boolean endOfStream) {
        ChannelPromise promise = ctx().newPromise();
        codec.encoder().writeHeaders(ctx(), stream.id(), headers, 0, endOfStream, promise);
        if (endOfStream) {
            resetWhenWritten(stream, promise);
        }
        onWrite(0);
    }

    /** Takes ownership of {@code data}. {@code owner} is notified when it was written or discarded. */
    void writeData(Http2Stream stream, ByteBuf data, boolean endOfStream, ServerStream owner) {
        int bytes = data.readableBytes();
        if (!endOfStream && canBatch(stream, bytes)) {
            batcher.add(stream.id(), data, owner);
            onBatched(stream, bytes);
            return;
        }
        var promise = new DataPromise(owner, bytes);
        limiter.onQueued(bytes);
        codec.encoder().writeData(ctx(), stream.id(), data, 0, endOfStream, promise);
        onWrite(bytes);
        if (endOfStream) {
            resetWhenWritten(stream, promise);
        }
    }

    /**
     * Writes the headers, the only message and the trailers of a response, for which {@link #canBatch} must hold. Takes
     * ownership of {@code data}. Once it is sent, {@code owner} must call {@link #closeLocal}.
     */
    void writeResponse(
            Http2Stream stream, Http2Headers headers, ByteBuf data, Http2Headers trailers, ServerStream owner) {
        int bytes = data.readableBytes();
        var encoder = (Http2HeadersEncoder) codec.encoder().configuration().headersConfiguration();
        try {
            batcher.addHeaders(stream.id(), encoder, headers, false);
            batcher.add(stream.id(), data.retain(), owner);
            batcher.addHeaders(stream.id(), encoder, trailers, true);
        } catch (Http2Exception | RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            LOG.warn("failed to encode a response on connection {}", connection.channel(), e);
            connection.abort(); // nothing can follow an incomplete frame
            return;
        } finally {
            data.release();
        }
        stream.headersSent(false);
        onBatched(stream, bytes);
    }

    /** Returns whether the client accepts the headers of a usual response; the codec resets the stream otherwise. */
    boolean acceptsUsualHeaders() {
        return codec.encoder().configuration().headersConfiguration().maxHeaderListSize() >= USUAL_HEADER_LIST_BYTES;
    }

    void closeLocal(Http2Stream stream) {
        codec.closeStreamLocal(stream, ctx().newSucceededFuture());
    }

    /** Returns whether data is small, and the flow controller would pass all of it without overtaking anything. */
    boolean canBatch(Http2Stream stream, int bytes) {
        return bytes <= FrameBatcher.MAX_PAYLOAD_BYTES
                && limiter.queuedBytes() == batcher.unsentBytes()
                && stream.state().localSideOpen()
                && !stream.isResetSent()
                && bytes <= Math.min(codec.encoder().flowController().windowSize(stream), connectionWindow())
                && distributor.hasQuota(bytes)
                && connection.channel().isWritable();
    }

    /** Charges the quota and both send windows, as the flow controller does for the data that it passes. */
    private void onBatched(Http2Stream stream, int bytes) {
        distributor.onWrite(stream, bytes);
        try {
            codec.encoder().flowController().incrementWindowSize(stream, -bytes);
            codec.encoder()
                    .flowController()
                    .incrementWindowSize(codec.connection().connectionStream(), -bytes);
        } catch (Http2Exception e) {
            codec.onError(ctx(), true, e);
        }
        batchedSinceFlush = true;
        onWrite(bytes);
    }

    /** Stops a client that is still sending after the response is complete (RFC 9113, section 8.1). */
    private void resetWhenWritten(Http2Stream stream, ChannelPromise lastWrite) {
        if (stream.state() == Http2Stream.State.HALF_CLOSED_REMOTE) {
            return;
        }
        lastWrite.addListener(_ -> {
            if (stream.state() == Http2Stream.State.HALF_CLOSED_LOCAL) {
                codec.encoder().writeRstStream(ctx(), stream.id(), Http2Error.NO_ERROR.code(), ctx().newPromise());
                scheduleFlush();
            }
        });
    }

    void reset(Http2Stream stream, Http2Error error) {
        codec.resetStream(ctx(), stream.id(), error.code(), ctx().newPromise());
        scheduleFlush();
    }

    /**
     * Discards the queued data of a stream and ends it. Unless the client is reading other streams, the connection is
     * closed instead: only that frees the socket's queue, and every client retries after it, even in the middle of a message.
     */
    void evict(Http2Stream stream, @Nullable Http2Headers trailers) {
        if (stream.state() == Http2Stream.State.CLOSED
                || !connection.channel().isWritable()
                || System.nanoTime() - lastDataNanos > ACTIVE_NANOS) {
            ByteBuf reason = Unpooled.copiedBuffer(
                    String.valueOf(ResourcePool.UNREAD_RESPONSES.getDescription()), StandardCharsets.US_ASCII);
            int lastStreamId = codec.connection().remote().lastStreamCreated();
            codec.goAway(ctx(), lastStreamId, Http2Error.NO_ERROR.code(), reason, ctx().newPromise());
            ctx().flush();
            connection.abort();
            return;
        }
        if (trailers != null) { // ahead of the data that flow control holds back
            codec.encoder().frameWriter().writeHeaders(ctx(), stream.id(), trailers, 0, true, ctx().newPromise());
        }
        codec.encoder().frameWriter().writeRstStream(ctx(), stream.id(), Http2Error.CANCEL.code(), ctx().newPromise());
        stream.resetSent().close();
        scheduleFlush();
    }

    void acknowledgePing(long payload) {
        if (pingAcks.onPing(payload)) {
            scheduleFlush();
        }
    }

    private void writePingAck(long payload) {
        codec.encoder().writePing(ctx(), true, payload, ctx().newPromise());
    }

    // ---- Flow control

    /** Returns whether the socket and both send windows have space beyond the bytes that the stream has queued. */
    boolean isWritable(Http2Stream stream, long queuedBytes) {
        return connection.channel().isWritable()
                && codec.encoder().flowController().windowSize(stream) > queuedBytes
                && connectionWindow() > 0;
    }

    private int connectionWindow() {
        return codec.encoder().flowController().windowSize(codec.connection().connectionStream());
    }

    void returnProcessedBytes(Http2Stream stream, int bytes) {
        try {
            if (codec.decoder().flowController().consumeBytes(stream, bytes)) {
                scheduleFlush();
            }
        } catch (Http2Exception e) {
            codec.onError(ctx(), true, e);
        }
    }

    void expandWindow(Http2Stream stream, int bytes) {
        var controller = codec.decoder().flowController();
        try {
            for (Http2Stream target : List.of(codec.connection().connectionStream(), stream)) {
                if (bytes > controller.initialWindowSize(target)) {
                    controller.incrementWindowSize(target, bytes - controller.initialWindowSize(target));
                    scheduleFlush();
                }
            }
        } catch (Http2Exception e) {
            codec.onError(ctx(), true, e);
        }
    }

    /**
     * Counts the streams that wait for memory. While there are many, new streams get a small window, so that their requests
     * stay with the client. Withholding the connection's window instead would hold up lease renewals.
     */
    void addWaitingStreams(int delta) {
        waitingStreams += delta;
        boolean small = waitingStreams >= MAX_WAITING_STREAMS || (smallWindows && waitingStreams > 0);
        if (small != smallWindows
                && unacknowledgedSettings < MAX_UNACKNOWLEDGED_SETTINGS
                && connection.channel().isActive()) {
            smallWindows = small;
            unacknowledgedSettings++;
            int bytes = small ? SMALL_WINDOW_BYTES : Http2CodecUtil.DEFAULT_WINDOW_SIZE;
            codec.encoder().writeSettings(ctx(), new Http2Settings().initialWindowSize(bytes), ctx().newPromise());
            scheduleFlush();
        }
    }

    /** A smaller initial window can leave a stream with none, and Netty sends the update only when it is next asked. */
    void onSettingsAcknowledged() throws Http2Exception {
        if (unacknowledgedSettings > 0) {
            unacknowledgedSettings--;
            codec.connection().forEachActiveStream(stream -> {
                codec.decoder().flowController().incrementWindowSize(stream, 0);
                return true;
            });
            addWaitingStreams(0);
        }
    }

    // ---- Flushing

    void onRead() {
        reading = true;
    }

    /** Called just before the flush in {@code channelReadComplete}. */
    void onReadComplete() {
        beginRound();
        reading = false; // writes triggered by that flush must schedule their own
    }

    /** Suppresses early flushes until {@link #uncork}, which must follow in the same task. */
    void cork() {
        flushIfLarge();
        corked = true;
    }

    /**
     * During a read, the flush is left to the next response or to the end of the read. By then the client's half-close
     * has been processed, which avoids a needless RST_STREAM.
     */
    void uncork() {
        corked = false;
        if (reading || !flushIfLarge()) {
            scheduleFlush();
        }
    }

    private void onWrite(int bytes) {
        enforcer.reset();
        pingAcks.onWrite(bytes);
        unflushedBytes += bytes;
        if (!corked && !flushIfLarge()) {
            scheduleFlush();
        }
    }

    private boolean flushIfLarge() {
        boolean large = unflushedBytes >= EARLY_FLUSH_BYTES;
        if (large) {
            flush();
        }
        return large;
    }

    private void scheduleFlush() {
        if (!reading && !flushScheduled) {
            flushScheduled = true;
            connection.eventLoop().execute(flushTask);
        }
    }

    private void runScheduledFlush() {
        flushScheduled = false;
        beginRound();
        flush();
    }

    private void flush() {
        codec.flush(ctx());
    }

    /** Called before every flush of the codec. Returns the connection's send window for {@link #afterFlush}. */
    int beforeFlush() {
        unflushedBytes = 0;
        return connectionWindow();
    }

    void afterFlush(int windowBefore) {
        if (batchedSinceFlush || connectionWindow() < windowBefore) {
            batchedSinceFlush = false;
            enforcer.reset(); // clients send BDP pings throughout a response that takes many flushes
            lastDataNanos = System.nanoTime();
        }
        if (pingAcks.afterFlush(limiter.queuedBytes() > 0)) {
            ctx().flush();
        }
        if (distributor.isExhausted() && !nextRoundScheduled) {
            nextRoundScheduled = true;
            connection.executeAfterPoll(nextRoundTask);
        }
    }

    private void runNextRound() {
        nextRoundScheduled = false;
        beginRound();
        flush();
    }

    /** Renews the write quota, unless it was exhausted and the event loop has yet to poll for I/O. */
    private void beginRound() {
        if (!nextRoundScheduled) {
            distributor.beginRound();
        }
    }

    /** The promise of a DATA write. It is its own listener, which saves an allocation per write. */
    private final class DataPromise extends DefaultChannelPromise implements ChannelFutureListener {
        private final ServerStream owner;
        private final int bytes;

        DataPromise(ServerStream owner, int bytes) {
            super(connection.channel(), connection.eventLoop());
            this.owner = owner;
            this.bytes = bytes;
            addListener(this);
        }

        @Override
        public void operationComplete(ChannelFuture future) {
            limiter.onSent(bytes);
            owner.onSent(bytes);
        }
    }
}
