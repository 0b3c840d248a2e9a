/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;

/**
 * Measures the incomplete header block that Netty's HTTP/2 decoder buffers but does not expose, by tracking the frame
 * headers of a connection. Not thread-safe; confined to the event loop.
 */
final class HeaderBlockMeter {
    /** The client's connection preface (RFC 9113, section 3.4). */
    private static final int PREFACE_BYTES = 24;

    private int unreadPayloadBytes = PREFACE_BYTES;
    private int blockBytes;
    private boolean lastFrame;

    /** Scans bytes that the decoder has consumed. The decoder never consumes part of a frame header. */
    void onConsumed(ByteBuf input, int from, int to) {
        int offset = from;
        while (true) {
            int payload = Math.min(unreadPayloadBytes, to - offset);
            offset += payload;
            unreadPayloadBytes -= payload;
            if (unreadPayloadBytes == 0 && lastFrame) {
                blockBytes = 0;
            }
            if (to - offset < Http2CodecUtil.FRAME_HEADER_LENGTH) {
                return;
            }
            unreadPayloadBytes = input.getUnsignedMedium(offset);
            byte type = input.getByte(offset + 3);
            boolean headers = type == Http2FrameTypes.HEADERS || type == Http2FrameTypes.CONTINUATION;
            lastFrame = !headers || (input.getByte(offset + 4) & Http2Flags.END_HEADERS) != 0;
            blockBytes += lastFrame ? 0 : unreadPayloadBytes;
            offset += Http2CodecUtil.FRAME_HEADER_LENGTH;
        }
    }

    /** Returns the memory of the incomplete block, whose buffer grows by doubling. */
    int bufferedBytes() {
        return 2 * blockBytes;
    }
}
