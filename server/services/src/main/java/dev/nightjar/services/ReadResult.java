/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.MessageLite;
import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;

/** The outcome of building a response, which may happen on a reader thread. */
public sealed interface ReadResult {
    /** A whole response. Its receiver owns the buffer. */
    record Encoded(ByteBuf framed) implements ReadResult {}

    /** A response that is read while it is sent. Its receiver owns the body. */
    record Chunked(ChunkSender.Readers readers, ChunkedResponse.Envelope envelope, ChunkedRead body)
            implements ReadResult {}

    record Failed(Status status) implements ReadResult {}

    /**
     * Nothing was built, because the call has reserved too little.
     *
     * @param bytes what it needs, or 0 if that is unknown
     */
    record TooLarge(long bytes) implements ReadResult {}

    /**
     * Encodes a message if the call has reserved memory for it, and otherwise returns {@link TooLarge} with the
     * message's size plus a margin for growth.
     */
    static ReadResult of(RawCall call, MessageLite message) {
        int bytes = ProtoEncoding.PREFIX_BYTES + message.getSerializedSize();
        if (!call.memory().isReserved(bytes)) {
            return new TooLarge(bytes / 4 * 5L);
        }
        ByteBuf framed = Unpooled.buffer(bytes);
        var _ = ProtoEncoding.frame(framed, message);
        return new Encoded(framed);
    }
}
