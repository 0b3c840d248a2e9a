/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import dev.nightjar.base.Supervisor;
import dev.nightjar.wire.TimeSlicedQueue;
import dev.nightjar.wire.WireLimits;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.ConnectionAccount;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.transport.Connection;
import dev.nightjar.wire.transport.ResponseLimiter;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.AbstractHttp2ConnectionHandlerBuilder;
import io.netty.handler.codec.http2.DefaultHttp2Connection;
import io.netty.handler.codec.http2.DefaultHttp2LocalFlowController;
import io.netty.handler.codec.http2.DefaultHttp2RemoteFlowController;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionAdapter;
import io.netty.handler.codec.http2.Http2ConnectionDecoder;
import io.netty.handler.codec.http2.Http2ConnectionEncoder;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameAdapter;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The server side of an HTTP/2 connection. Dispatches inbound frames to {@link ServerStream}s, charges the connection's
 * memory to the {@link ResourcePool}, and implements graceful shutdown. Not thread-safe; confined to the event loop.
 *
 * <p>The connection's receive window is refilled as soon as data arrives, but a stream's only when its call has
 * consumed the data. A paused call therefore does not block the other streams. A stream starts with the protocol's
 * default window, and gets more once there is memory for its message.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
public final class Http2ServerHandler extends Http2ConnectionHandler {
    /** How much a connection writes before the event loop polls for I/O again: a few hundred microseconds of work. */
    public static final int WRITE_QUOTA_BYTES = 512 * 1024;

    /** Each SETTINGS frame visits every open stream. Clients that tune their windows send at most ten per second. */
    static final int MAX_SETTINGS_FRAMES = 1000;

    private static final Logger LOG = LoggerFactory.getLogger(Http2ServerHandler.class);

    /** The period to which the limits on SETTINGS and RST_STREAM frames apply. */
    private static final int RATE_LIMIT_SECONDS = 30;

    /** The receive window of the connection. */
    private static final int WINDOW_BYTES = 1024 * 1024;

    /** Buffers are charged in steps of this size, so that most reads change nothing. */
    private static final int BUFFER_STEP_BYTES = 16 << 10;

    /** Reading pauses while more streams than this are rejected and their response is still unsent. */
    private static final int MAX_REJECTED_STREAMS = 64;

    /** The heap of such a stream. */
    private static final int REJECTED_STREAM_BYTES = 1 << 10;

    private static final long DRAIN_PING = 0x6e69_6768_746a_6172L;
    private static final long DRAIN_PING_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final TimeSlicedQueue TIME_SLICES = new TimeSlicedQueue();

    /** Decides how new streams are served. Shared by all connections of a port. */
    public interface StreamRouter {
        /** Either starts a call that listens on the stream, or responds with an error. */
        void route(ServerStream stream, Http2Headers headers);

        /** Responds with {@code status} in the format that suits the request. */
        void reject(ServerStream stream, Http2Headers headers, Status status);
    }

    /** The stages of a graceful shutdown (RFC 9113, section 6.8). */
    private enum State {
        SERVING,
        /** Sent a GOAWAY with the maximum stream ID and a ping; streams already in flight are still accepted. */
        GOAWAY_ANNOUNCED,
        /** Sent the GOAWAY with the last accepted stream; the connection closes when no streams are left. */
        DRAINING
    }

    private final Connection connection;
    private final StreamRouter router;
    private final Http2Connection.PropertyKey streamKey;
    private final HeaderBlockMeter headerBlock = new HeaderBlockMeter();
    private final ServerStream.BlockedStreams blockedStreams;
    private final ResponseLimiter limiter;
    private final KeepAliveManager keepAlive;
    private final KeepAliveManager.Enforcer enforcer;
    private final FrameBatcher batcher;
    private final ConnectionWriter writer;
    private final TimeSlicedQueue.Group<ServerStream> timeSlices;
    private @Nullable ChannelHandlerContext context;
    private State state = State.SERVING;
    private final Set<ServerStream> rejectedStreams = new HashSet<>();

    /** The bytes currently charged for the connection's buffers. */
    private long chargedBytes;

    private Http2ServerHandler(
            Http2ConnectionDecoder decoder,
            Http2ConnectionEncoder encoder,
            Http2Settings settings,
            Connection connection,
            StreamRouter router,
            QuotaByteDistributor distributor) {
        super(decoder, encoder, settings, true);
        this.connection = connection;
        this.router = router;
        streamKey = connection().newKey();
        blockedStreams = new ServerStream.BlockedStreams(connection);
        limiter = new ResponseLimiter(connection);
        keepAlive = new KeepAliveManager(connection, this::sendPing, () -> ctx().close());
        enforcer = connection.config().tlsPingPolicy() || connection.tlsSession() == null
                ? KeepAliveManager.Enforcer.withPolicy(
                        connection.config().limits().keepaliveMinTime())
                : KeepAliveManager.Enforcer.withoutPolicy();
        batcher = new FrameBatcher(limiter);
        writer = new ConnectionWriter(connection, this, this::ctx, distributor, batcher, limiter, enforcer);
        timeSlices = TIME_SLICES.newGroup(connection.eventLoop(), stream -> {
            stream.listener().onTimeSlice();
            chargeBuffers(); // the call may have queued a response
        });
        distributor.setListener((http2Stream, bytes) -> {
            ServerStream stream = http2Stream.getProperty(streamKey);
            if (stream != null) {
                stream.memory().onRead(bytes);
            }
        });
        connection().addListener(new StreamCloseListener());
        decoder.frameListener(new FrameListener());
    }

    /** Creates the handler for a connection whose client speaks HTTP/2. */
    public static Http2ServerHandler create(Connection connection, StreamRouter router) {
        return new Builder(connection, router).buildHandler();
    }

    private ChannelHandlerContext ctx() {
        return Objects.requireNonNull(context, "the handler is not in a pipeline");
    }

    // ---- Lifecycle

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) throws Exception {
        context = ctx;
        ctx.pipeline().addBefore(ctx.name(), null, batcher);
        super.handlerAdded(ctx);
        Http2Stream connectionStream = connection().connectionStream();
        int window = decoder().flowController().windowSize(connectionStream);
        decoder().flowController().incrementWindowSize(connectionStream, WINDOW_BYTES - window);
        ctx.flush();
        keepAlive.start();
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext ctx) throws Exception {
        keepAlive.stop();
        super.handlerRemoved0(ctx);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        if (event == Connection.Event.DRAIN) {
            announceGoAway();
        } else if (event == Connection.Event.EVICT) {
            evict(ResourcePool.TOO_MANY_CALLS);
        } else {
            super.userEventTriggered(ctx, event);
        }
    }

    private void announceGoAway() {
        if (state == State.SERVING) {
            state = State.GOAWAY_ANNOUNCED;
            sendGoAway(Integer.MAX_VALUE);
            sendPing(DRAIN_PING);
            connection.schedule(this::startDraining, DRAIN_PING_TIMEOUT_NANOS);
        }
    }

    /** Runs when the acknowledged ping proves that the client has seen the first GOAWAY, or after a timeout. */
    private void startDraining() {
        if (state != State.GOAWAY_ANNOUNCED) {
            return;
        }
        state = State.DRAINING;
        if (connection.channel().isActive()) {
            sendGoAway(connection().remote().lastStreamCreated());
            ctx().flush();
            closeIfDrained();
        }
    }

    private void closeIfDrained() {
        if (state == State.DRAINING && connection().numActiveStreams() == 0) {
            ctx().writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
        }
    }

    private void sendGoAway(int lastStreamId) {
        goAway(ctx(), lastStreamId, Http2Error.NO_ERROR.code(), Unpooled.EMPTY_BUFFER, ctx().newPromise());
    }

    private void sendPing(long payload) {
        encoder().writePing(ctx(), false, payload, ctx().newPromise());
        ctx().flush();
    }

    /** Sends GOAWAY with ENHANCE_YOUR_CALM and closes the connection once it is written. */
    private void closeForAbuse(String reason) {
        ByteBuf debugData = Unpooled.copiedBuffer(reason, StandardCharsets.US_ASCII);
        int lastStreamId = connection().remote().lastStreamCreated();
        goAway(ctx(), lastStreamId, Http2Error.ENHANCE_YOUR_CALM.code(), debugData, ctx().newPromise())
                .addListener(ChannelFutureListener.CLOSE);
        ctx().flush();
    }

    /** Closes the connection to free its memory, without waiting for the client to read the GOAWAY. */
    private void evict(Status status) {
        closeForAbuse(String.valueOf(status.getDescription()));
        ctx().close();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) throws Exception {
        Supervisor.reportIfFatal(cause);
        if (cause instanceof Http2Exception) {
            super.exceptionCaught(ctx, cause);
        } else {
            LOG.debug("I/O error on connection {}", ctx.channel(), cause);
            ctx.close();
        }
    }

    @Override
    protected void onStreamError(
            ChannelHandlerContext ctx, boolean outbound, Throwable cause, Http2Exception.StreamException error) {
        Http2Stream stream = connection().stream(error.streamId());
        if (outbound && (stream == null || stream.state() == Http2Stream.State.CLOSED)) {
            return; // a pending write failed because the client reset the stream
        }
        if (stream == null && error.error() == Http2Error.STREAM_CLOSED) {
            return; // the frame crossed a reset (RFC 9113, section 5.1), and nginx would fail the call on a second one
        }
        LOG.debug("error on stream {} of connection {}", error.streamId(), ctx.channel(), cause);
        super.onStreamError(ctx, outbound, cause, error);
    }

    @Override
    protected void onConnectionError(
            ChannelHandlerContext ctx, boolean outbound, Throwable cause, @Nullable Http2Exception error) {
        Supervisor.reportIfFatal(cause);
        if (error == null && cause instanceof IOException) {
            LOG.debug("I/O error on connection {}", ctx.channel(), cause);
            ctx.close();
            return;
        }
        if (error == null) {
            LOG.warn("connection {} failed", ctx.channel(), cause);
        } else {
            LOG.debug("protocol error on connection {}", ctx.channel(), cause);
        }
        super.onConnectionError(ctx, outbound, cause, error);
    }

    // ---- Inbound

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object msg) throws Exception {
        writer.onRead();
        keepAlive.onRead();
        super.channelRead(ctx, msg);
        chargeBuffers();
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) throws Exception {
        int start = in.readerIndex();
        super.decode(ctx, in, out);
        headerBlock.onConsumed(in, start, in.readerIndex());
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) throws Exception {
        writer.onReadComplete();
        if (ctx.channel().config().isAutoRead()) {
            super.channelReadComplete(ctx);
        } else {
            flush(ctx); // the superclass would read on
        }
    }

    private void chargeBuffers() {
        Channel channel = connection.channel();
        long bytes = (long) internalBuffer().capacity() + headerBlock.bufferedBytes();
        if (connection.account().isAuthenticated()) { // responses that their calls do not charge
            bytes += Math.min(
                    limiter.queuedBytes(),
                    (long) CallAccount.EXEMPT_BYTES * connection().numActiveStreams());
        } else {
            bytes += limiter.queuedBytes() + channel.bytesBeforeWritable(); // unread responses and control frames
        }
        bytes -= bytes % BUFFER_STEP_BYTES;
        if (bytes == chargedBytes || !channel.isActive()) {
            return;
        }
        if (connection.account().tryResizeBuffers(bytes)) {
            chargedBytes = bytes;
        } else {
            evict(ResourcePool.TOO_MANY_BYTES);
        }
    }

    private void onNewStream(Http2Stream http2Stream, Http2Headers headers, boolean endOfStream) {
        var stream = new ServerStream(http2Stream, headers, connection, writer, limiter, blockedStreams, timeSlices);
        http2Stream.setProperty(streamKey, stream);
        ConnectionAccount account = connection.account();
        if (account.tryOpenCall(stream.callBytes())) {
            router.route(stream, headers);
            if (endOfStream) {
                stream.listener().onHalfClose();
            }
            return;
        }
        account.addCall(REJECTED_STREAM_BYTES);
        rejectedStreams.add(stream);
        router.reject(stream, headers, ResourcePool.TOO_MANY_CALLS);
        if (rejectedStreams.size() > MAX_REJECTED_STREAMS) {
            flush(ctx());
        }
        if (rejectedStreams.size() > MAX_REJECTED_STREAMS && account.isExhausted()) {
            evict(ResourcePool.TOO_MANY_CALLS);
        } else if (rejectedStreams.size() > MAX_REJECTED_STREAMS) {
            connection.channel().config().setAutoRead(false); // closing would hide the results of the other calls
        }
    }

    private @Nullable ServerStream serverStream(int streamId) {
        Http2Stream http2Stream = connection().stream(streamId);
        return http2Stream == null ? null : http2Stream.getProperty(streamKey);
    }

    // ---- Outbound

    @Override
    public void flush(ChannelHandlerContext ctx) {
        int windowBefore = writer.beforeFlush();
        super.flush(ctx);
        writer.afterFlush(windowBefore);
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) throws Exception {
        super.channelWritabilityChanged(ctx);
        if (ctx.channel().isWritable()) {
            blockedStreams.recheckAll();
        }
    }

    private final class FrameListener extends Http2FrameAdapter {
        private long settingsPeriodStartNanos = System.nanoTime();
        private int settingsFrames;

        @Override
        public void onHeadersRead(
                ChannelHandlerContext ctx,
                int streamId,
                Http2Headers headers,
                int streamDependency,
                short weight,
                boolean exclusive,
                int padding,
                boolean endOfStream) {
            Http2Stream http2Stream = connection().stream(streamId);
            ServerStream stream = http2Stream.getProperty(streamKey);
            if (stream != null) {
                if (endOfStream) {
                    stream.listener().onHalfClose();
                }
            } else if (!http2Stream.isHeadersSent()) { // otherwise these are trailers of a request that Netty rejected
                onNewStream(http2Stream, headers, endOfStream);
            }
        }

        @Override
        public int onDataRead(ChannelHandlerContext ctx, int streamId, ByteBuf data, int padding, boolean endOfStream) {
            ServerStream stream = serverStream(streamId);
            return (stream == null ? data.readableBytes() : stream.listener().onData(data, endOfStream)) + padding;
        }

        @Override
        public void onWindowUpdateRead(ChannelHandlerContext ctx, int streamId, int windowSizeIncrement) {
            if (streamId == 0) {
                blockedStreams.recheckAll();
                return;
            }
            ServerStream stream = serverStream(streamId);
            if (stream != null) {
                blockedStreams.recheck(stream);
            }
        }

        @Override
        public void onSettingsRead(ChannelHandlerContext ctx, Http2Settings settings) throws Http2Exception {
            long now = System.nanoTime();
            if (now - settingsPeriodStartNanos > TimeUnit.SECONDS.toNanos(RATE_LIMIT_SECONDS)) {
                settingsPeriodStartNanos = now;
                settingsFrames = 0;
            }
            if (++settingsFrames > MAX_SETTINGS_FRAMES) {
                throw Http2Exception.connectionError(Http2Error.ENHANCE_YOUR_CALM, "too_many_settings");
            }
            keepAlive.onSettings();
            blockedStreams.recheckAll();
        }

        @Override
        public void onSettingsAckRead(ChannelHandlerContext ctx) throws Http2Exception {
            writer.onSettingsAcknowledged();
        }

        @Override
        public void onPingRead(ChannelHandlerContext ctx, long payload) {
            if (enforcer.isViolation(System.nanoTime(), connection().numActiveStreams() > 0)) {
                closeForAbuse("too_many_pings");
            } else {
                writer.acknowledgePing(payload);
            }
        }

        @Override
        public void onPingAckRead(ChannelHandlerContext ctx, long payload) {
            if (payload == DRAIN_PING) {
                startDraining();
            }
        }
    }

    private final class StreamCloseListener extends Http2ConnectionAdapter {
        @Override
        public void onStreamClosed(Http2Stream http2Stream) {
            ServerStream stream = http2Stream.getProperty(streamKey);
            if (stream != null) {
                stream.listener().onStreamClosed();
                stream.closeOutput();
                boolean rejected = !rejectedStreams.isEmpty() && rejectedStreams.remove(stream);
                connection.account().addCall(rejected ? -REJECTED_STREAM_BYTES : -stream.callBytes());
                if (rejected && rejectedStreams.isEmpty()) {
                    connection.channel().config().setAutoRead(true);
                }
            }
        }

        @Override
        public void onStreamRemoved(Http2Stream http2Stream) {
            closeIfDrained();
        }
    }

    private static final class Builder extends AbstractHttp2ConnectionHandlerBuilder<Http2ServerHandler, Builder> {
        /** Small frames let streams interleave. */
        private static final int MAX_FRAME_BYTES = 16 * 1024;

        /** How long the GOAWAY after a connection error may take to be written. */
        private static final long GOAWAY_TIMEOUT_MILLIS = 5_000;

        private static final float WINDOW_UPDATE_RATIO = 0.5f;

        private final Connection connection;
        private final StreamRouter router;
        private final Http2Connection http2 = new DefaultHttp2Connection(true, 0);
        private final QuotaByteDistributor distributor = new QuotaByteDistributor(http2, WRITE_QUOTA_BYTES);

        Builder(Connection connection, StreamRouter router) {
            this.connection = connection;
            this.router = router;
        }

        Http2ServerHandler buildHandler() {
            http2.local().flowController(new DefaultHttp2LocalFlowController(http2, WINDOW_UPDATE_RATIO, true));
            http2.remote().flowController(new DefaultHttp2RemoteFlowController(http2, distributor));
            WireLimits limits = connection.config().limits();
            int maxRstFrames = connection.config().tuning().maxRstFrames();
            return connection(http2)
                    .initialSettings(new Http2Settings()
                            .maxFrameSize(MAX_FRAME_BYTES)
                            .maxConcurrentStreams(limits.maxConcurrentStreams())
                            .maxHeaderListSize(limits.maxHeaderListBytes()))
                    .decoderEnforceMaxRstFramesPerWindow(maxRstFrames, RATE_LIMIT_SECONDS)
                    .encoderEnforceMaxRstFramesPerWindow(maxRstFrames, RATE_LIMIT_SECONDS)
                    .validateRequiredPseudoHeaders(true)
                    .autoAckPingFrame(false)
                    .gracefulShutdownTimeoutMillis(GOAWAY_TIMEOUT_MILLIS)
                    .decoupleCloseAndGoAway(true)
                    .build();
        }

        @Override
        protected Http2ServerHandler build(
                Http2ConnectionDecoder decoder, Http2ConnectionEncoder encoder, Http2Settings settings) {
            return new Http2ServerHandler(decoder, encoder, settings, connection, router, distributor);
        }
    }
}
