/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameAdapter;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import java.util.concurrent.TimeUnit;

/** Takes a connection's frames, checked by Netty, in the order of the wire, to whom they concern; on its loop. */
final class FrameReader extends Http2FrameAdapter {

    /** Each SETTINGS frame visits every open stream. Clients that tune their windows send ten a second at most. */
    static final int MAX_SETTINGS_PER_WINDOW = 1000;

    private static final long SETTINGS_WINDOW_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final ServerConnection connection;
    private final StreamRouter router;
    private final PingRule pingRule;
    private long settingsWindowStartNanos = System.nanoTime();
    private int settingsInWindow;

    FrameReader(ServerConnection connection, PingRule pingRule) {
        this.connection = connection;
        this.pingRule = pingRule;
        router = new StreamRouter(connection, connection.config());
    }

    @Override
    public void onHeadersRead(
            ChannelHandlerContext ctx, int streamId, Http2Headers headers, int padding, boolean endOfStream) {
        Http2Stream stream = connection.connection().stream(streamId);
        StreamOwner owner = connection.owner(stream);
        if (owner == null && stream.isHeadersSent()) {
            return; // the trailers of a call that was refused
        }
        if (owner == null) {
            router.begin(stream, headers, endOfStream);
        } else if (endOfStream) {
            owner.onHalfClose();
        }
    }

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
        onHeadersRead(ctx, streamId, headers, padding, endOfStream);
    }

    @Override
    public int onDataRead(ChannelHandlerContext ctx, int streamId, ByteBuf data, int padding, boolean endOfStream) {
        StreamOwner owner = connection.owner(connection.connection().stream(streamId));
        if (owner == null) {
            return data.readableBytes() + padding;
        }
        return owner.onData(data, endOfStream) + padding;
    }

    @Override
    public void onWindowUpdateRead(ChannelHandlerContext ctx, int streamId, int windowSizeIncrement) {
        Http2Stream stream = connection.connection().stream(streamId);
        if (streamId == 0) {
            connection.blocked().askAllLater();
        } else if (stream != null) {
            StreamOwner owner = connection.owner(stream);
            if (owner != null) {
                connection.blocked().askLater(owner);
            }
        }
    }

    @Override
    public void onSettingsRead(ChannelHandlerContext ctx, Http2Settings settings) throws Http2Exception {
        long now = System.nanoTime();
        if (now - settingsWindowStartNanos > SETTINGS_WINDOW_NANOS) {
            settingsWindowStartNanos = now;
            settingsInWindow = 0;
        }
        if (++settingsInWindow > MAX_SETTINGS_PER_WINDOW) {
            throw Http2Exception.connectionError(Http2Error.ENHANCE_YOUR_CALM, "too_many_settings");
        }
        connection.keepalive().onSettings();
        connection.blocked().askAllLater();
    }

    @Override
    public void onPingRead(ChannelHandlerContext ctx, long data) {
        if (pingRule.isBroken(System.nanoTime(), connection.connection().numActiveStreams() > 0)) {
            connection.goAwayAndClose(Http2Error.ENHANCE_YOUR_CALM, "too_many_pings");
        } else {
            connection.output().pings().onPing(data);
        }
    }

    @Override
    public void onPingAckRead(ChannelHandlerContext ctx, long data) {
        connection.drain().onPingAck(data);
    }
}
