/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser.TooManyElementsException;
import dev.nightjar.wire.RawCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.UncheckedIOException;

/** Frames for answers that are built as messages. Stateless. */
public final class Messages {
    private Messages() {}

    static ByteBuf frame(RawCall call, MessageLite message) {
        int size = message.getSerializedSize();
        ByteBuf out = call.buffer(Proto.PREFIX_BYTES + size);
        int start = Proto.begin(out);
        int from = out.writerIndex();
        out.ensureWritable(size);
        try {
            CodedOutputStream coded = CodedOutputStream.newInstance(out.nioBuffer(from, size));
            message.writeTo(coded);
            coded.flush();
        } catch (IOException e) {
            out.release();
            throw new UncheckedIOException(e);
        }
        out.writerIndex(from + size);
        Proto.end(out, start);
        return out;
    }

    /** The message with its prefix, encoded anywhere. */
    static byte[] frame(MessageLite message) {
        int size = message.getSerializedSize();
        byte[] framed = new byte[Proto.PREFIX_BYTES + size];
        Proto.putPrefix(framed, 0, framed.length);
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(framed, Proto.PREFIX_BYTES, size);
            message.writeTo(out);
            out.checkNoSpaceLeft();
            return framed;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The status for a request that the parser has rejected. */
    public static Status malformed(IOException e) {
        if (e instanceof TooManyElementsException) {
            return Errors.status(ApiError.REQUEST_TOO_LARGE);
        }
        return Status.INTERNAL.withDescription("grpc: error unmarshalling request: " + e.getMessage());
    }
}
