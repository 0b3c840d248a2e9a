/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.peer;

import dev.nightjar.consensus.Transport;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The messages on a stream between members, behind gRPC's prefix. Stateless.
 *
 * <pre>
 * request:  number (8)               bytes
 * answer:   number (8)  outcome (1)  bytes, or the reason why there are none
 * </pre>
 *
 * <p>The first answer, with number 0, says whether the stream is accepted; it has the member's clock, in milliseconds,
 * followed by its {@link Handshake#hello}.
 */
final class PeerFrames {

    static final byte ANSWERED = 0;
    static final byte REFUSED = 1;

    private static final int PREFIX_BYTES = 5;
    private static final int ANSWER_HEAD_BYTES = Long.BYTES + 1;

    /** Largest message, without gRPC's prefix. */
    static final int MAX_MESSAGE_BYTES = Transport.MAX_MESSAGE_BYTES + ANSWER_HEAD_BYTES;

    /** Smaller bodies are copied together with their heads, which costs less than two buffers. */
    private static final int COPIED_BYTES = 16 << 10;

    /**
     * Parts that a message may have: the transport adds those that wait behind it, and would else copy all of them for
     * each.
     */
    private static final int ANY_NUMBER = Integer.MAX_VALUE;

    private PeerFrames() {}

    /** How many bytes a request with such a body is on its way. */
    static int requestBytes(ByteBuffer body) {
        return PREFIX_BYTES + Long.BYTES + body.remaining();
    }

    static ByteBuf request(long number, ByteBuffer body) {
        return join(head(Long.BYTES, body).writeLong(number), body);
    }

    static ByteBuf welcome(byte outcome, long clockMillis, ByteBuffer hello) {
        ByteBuffer body = ByteBuffer.allocate(Long.BYTES + hello.remaining())
                .putLong(clockMillis)
                .put(hello)
                .flip();
        return join(head(ANSWER_HEAD_BYTES, body).writeLong(0).writeByte(outcome), body);
    }

    static ByteBuf answer(long number, ByteBuffer body) {
        return join(head(ANSWER_HEAD_BYTES, body).writeLong(number).writeByte(ANSWERED), body);
    }

    static ByteBuf refusal(long number, String reason) {
        ByteBuffer body = ByteBuffer.wrap(reason.getBytes(StandardCharsets.UTF_8));
        return join(head(ANSWER_HEAD_BYTES, body).writeLong(number).writeByte(REFUSED), body);
    }

    private static ByteBuf head(int bytes, ByteBuffer body) {
        int copied = body.remaining() <= COPIED_BYTES ? body.remaining() : 0;
        return ByteBufAllocator.DEFAULT
                .directBuffer(PREFIX_BYTES + bytes + copied)
                .writeByte(0)
                .writeInt(bytes + body.remaining());
    }

    private static ByteBuf join(ByteBuf head, ByteBuffer body) {
        return body.remaining() <= COPIED_BYTES
                ? head.writeBytes(body.duplicate())
                : Unpooled.compositeBuffer(ANY_NUMBER).addComponents(true, head, Unpooled.wrappedBuffer(body));
    }
}
