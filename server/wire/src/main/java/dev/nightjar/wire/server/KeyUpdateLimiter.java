/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Closes a connection whose client keeps requesting TLS 1.3 key updates without reading the responses. The JDK's engine
 * responds to each regardless of backpressure, which would grow the outbound buffer without limit. Not thread-safe;
 * confined to the event loop.
 *
 * <p>This handler is on the socket's side of the engine. The record type is encrypted there, so it counts every record
 * that is short enough for a key update.
 */
final class KeyUpdateLimiter extends ChannelOutboundHandlerAdapter {
    private static final int MAX_UNSENT_RECORDS = 1000;

    /** The record header, the message, the content type, the JDK's padding and the authentication tag. */
    private static final int KEY_UPDATE_BYTES = 5 + 5 + 1 + 16 + 16;

    private static final Logger LOG = LoggerFactory.getLogger(KeyUpdateLimiter.class);

    private int unsentRecords;

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
        if (ctx.channel().isWritable()) {
            unsentRecords = 0;
        } else if (message instanceof ByteBuf buffer
                && buffer.isReadable()
                && buffer.readableBytes() <= KEY_UPDATE_BYTES) {
            unsentRecords++;
        }
        var _ = ctx.write(message, promise);
        if (unsentRecords > MAX_UNSENT_RECORDS) {
            LOG.debug("closing connection {}, whose client does not read its key updates", ctx.channel());
            var _ = ctx.close();
        }
    }
}
