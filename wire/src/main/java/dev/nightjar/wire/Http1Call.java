/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.LastHttpContent;
import java.util.Map;
import java.util.function.Function;

/** An HTTP/1.1 request that comes and is answered piece by piece. Owned by the connection's loop. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class Http1Call extends SoleCall {

    /** Enough for the framing of a few chunks; the buffer grows for more. */
    private static final int FRAMING_BYTES = 64;

    private final Http1Exchange exchange;
    private final LineChunkEncoder chunks = new LineChunkEncoder();

    Http1Call(
            Http1Connection connection,
            ChannelHandlerContext ctx,
            Http1Exchange exchange,
            Function<HttpCall, Listener> handler) {
        super(connection, ctx, handler);
        this.exchange = exchange;
    }

    /** A part of the request has come, borrowed. */
    void onBody(ByteBuf piece, boolean last) {
        if (piece.isReadable()) {
            listener().onBody(piece);
        }
        if (last && !isOver()) {
            listener().onEnd();
        }
    }

    @Override
    public void begin(int status, String contentType, Map<String, String> headers) {
        if (!isOver()) {
            ctx().write(exchange.head(status, contentType, headers));
        }
    }

    @Override
    public void send(ByteBuf piece) {
        if (isOver() || !piece.isReadable()) {
            piece.release();
        } else {
            write(new DefaultHttpContent(piece), piece.readableBytes());
        }
    }

    @Override
    public boolean isChunked() {
        return exchange.supportsChunks();
    }

    @Override
    public void sendLines(ByteBuf lines, long missingBytes) {
        if (isOver() || !lines.isReadable() || !isChunked()) {
            send(lines);
            return;
        }
        ByteBuf encoded = buffer(lines.readableBytes() + FRAMING_BYTES);
        try {
            chunks.encode(lines, missingBytes, encoded);
        } catch (RuntimeException | Error e) {
            encoded.release();
            ctx().close(); // nothing can follow an unfinished chunk
            throw e;
        } finally {
            lines.release();
        }
        // Bypasses the codec, which would wrap the bytes in a chunk of its own.
        write(ctx().pipeline().context(HttpServerCodec.class), encoded, encoded.readableBytes());
    }

    @Override
    public void end() {
        if (!isOver()) {
            over();
            exchange.leaves(write(LastHttpContent.EMPTY_LAST_CONTENT, 0));
        }
    }

    @Override
    public void abort() {
        if (!isOver()) {
            over();
            ctx().close();
        }
    }
}
