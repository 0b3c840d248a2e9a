/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;

/**
 * Encodes each line of a response body as one HTTP/1.1 chunk. Netty's encoder needs a whole chunk in memory; this one
 * needs only its size. Owned by the connection's loop.
 */
final class LineChunkEncoder {
    private static final String CRLF = "\r\n";

    /** Bytes that the open chunk still needs; 0 between chunks. */
    private long remainingBytes;

    /**
     * Consumes {@code lines}; see {@link HttpCall#sendLines}.
     *
     * @throws IllegalStateException if a line does not have the length that was declared for it
     */
    void encode(ByteBuf lines, long missingBytes, ByteBuf out) {
        while (lines.isReadable()) {
            int lineBreak = lines.bytesBefore((byte) '\n');
            boolean ends = lineBreak >= 0;
            int present = ends ? lineBreak + 1 : lines.readableBytes();
            long missing = ends ? 0 : missingBytes;
            if (remainingBytes == 0) {
                remainingBytes = present + missing;
                ByteBufUtil.writeAscii(out, Long.toHexString(remainingBytes) + CRLF);
            }
            if (remainingBytes != present + missing || (!ends && missing <= 0)) {
                throw new IllegalStateException("a line does not have the size of its chunk");
            }
            out.writeBytes(lines, present);
            remainingBytes = missing;
            if (ends) {
                ByteBufUtil.writeAscii(out, CRLF);
            }
        }
    }
}
