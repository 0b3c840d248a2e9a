/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.LastHttpContent;
import java.util.Map;
import java.util.function.Function;

/** An HTTP/1.1 request that comes and is answered piece by piece. Owned by the connection's loop. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write or close ends the connection, which is told elsewhere
final class Http1Call extends SoleCall {

    private final Http1Exchange exchange;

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
