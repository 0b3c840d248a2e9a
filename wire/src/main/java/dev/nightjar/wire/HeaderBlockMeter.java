/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;

/**
 * Measures the incomplete header block that Netty's HTTP/2 decoder buffers but does not expose, by following the frame
 * headers of a connection. Owned by the connection's event loop.
 */
final class HeaderBlockMeter {
    /** The client's connection preface (RFC 9113, section 3.4). */
    private static final int PREFACE_BYTES = 24;

    private int unreadPayloadBytes = PREFACE_BYTES;
    private int blockBytes;
    private boolean lastFrame;

    /** Follows bytes that the decoder has consumed. It never consumes part of a frame header. */
    void consumed(ByteBuf input, int from, int to) {
        int at = from;
        while (true) {
            int payload = Math.min(unreadPayloadBytes, to - at);
            at += payload;
            unreadPayloadBytes -= payload;
            if (unreadPayloadBytes == 0 && lastFrame) {
                blockBytes = 0;
            }
            if (to - at < Http2CodecUtil.FRAME_HEADER_LENGTH) {
                return;
            }
            unreadPayloadBytes = input.getUnsignedMedium(at);
            byte type = input.getByte(at + 3);
            boolean headers = type == Http2FrameTypes.HEADERS || type == Http2FrameTypes.CONTINUATION;
            lastFrame = !headers || (input.getByte(at + 4) & Http2Flags.END_HEADERS) != 0;
            blockBytes += lastFrame ? 0 : unreadPayloadBytes;
            at += Http2CodecUtil.FRAME_HEADER_LENGTH;
        }
    }

    /** Returns the memory of the incomplete block, whose buffer grows by doubling. */
    int bufferedBytes() {
        return 2 * blockBytes;
    }
}
