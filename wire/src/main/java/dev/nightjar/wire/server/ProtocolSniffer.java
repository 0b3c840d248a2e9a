/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.server;

import dev.nightjar.wire.Drain;
import dev.nightjar.wire.Http1Connection;
import dev.nightjar.wire.PendingHandshakes;
import dev.nightjar.wire.PortConfig;
import dev.nightjar.wire.ServerConnectionBuilder;
import dev.nightjar.wire.server.WireServer.Encryption;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.List;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells by a connection's first bytes what it speaks: TLS begins with a byte that no request begins with, and no
 * HTTP/1.1 method begins like HTTP/2's preface. Owned by the connection's loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write closes the channel
final class ProtocolSniffer extends ByteToMessageDecoder {

    private static final Logger LOG = LoggerFactory.getLogger(ProtocolSniffer.class);
    private static final int PREFACE_START = 'P' << 16 | 'R' << 8 | 'I';
    private static final int PREFACE_START_BYTES = 3;

    /** The type of a TLS record that belongs to a handshake. */
    private static final byte TLS_HANDSHAKE = 0x16;

    private final PortConfig config;
    private final Encryption encryption;
    private final PendingHandshakes newcomers;

    ProtocolSniffer(PortConfig config, Encryption encryption, PendingHandshakes newcomers) {
        this.config = config;
        this.encryption = encryption;
        this.newcomers = newcomers;
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
        boolean tls = in.getByte(in.readerIndex()) == TLS_HANDSHAKE;
        if (tls && encryption == Encryption.NONE) {
            in.skipBytes(in.readableBytes());
            ctx.close();
            return;
        }
        if (tls || encryption == Encryption.REQUIRED) {
            // Only now, so that whoever connects and says nothing costs no more than a connection.
            TlsGate.addTo(ctx.channel(), config, Objects.requireNonNull(config.tls()), newcomers);
            ctx.pipeline().remove(this);
            return;
        }
        if (in.readableBytes() < PREFACE_START_BYTES) {
            return;
        }
        newcomers.remove(ctx.channel());
        if (in.getUnsignedMedium(in.readerIndex()) == PREFACE_START) {
            ctx.pipeline().addLast(ServerConnectionBuilder.build(config));
        } else {
            Http1Connection.addTo(ctx.pipeline(), config);
        }
        ctx.pipeline().remove(this);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
        if (event == Drain.INSTANCE) {
            ctx.close();
        } else {
            super.userEventTriggered(ctx, event);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        LOG.debug("connection {} broke", ctx.channel(), cause);
        ctx.close();
    }
}
