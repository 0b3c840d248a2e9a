/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;

/**
 * Writes gRPC frames and protobuf fields for the hand-written response encoders, which allocate neither messages nor
 * streams. All tags are one byte long. The {@code put} methods write to an array and return the next offset.
 */
public final class ProtoEncoding {

    /** Size of the gRPC message prefix: a compression flag and the length. */
    public static final int PREFIX_BYTES = 5;

    public static final int MAX_VARINT_BYTES = 10;

    private ProtoEncoding() {}

    /** Returns the message with its prefix, in a buffer of the call. */
    public static ByteBuf frame(RawCall call, MessageLite message) {
        return frame(call.buffer(PREFIX_BYTES + message.getSerializedSize()), message);
    }

    /** Appends the message with its prefix to a buffer that has capacity for both. */
    public static ByteBuf frame(ByteBuf out, MessageLite message) {
        int size = message.getSerializedSize();
        out.writeByte(0).writeInt(size);
        try {
            CodedOutputStream coded = CodedOutputStream.newInstance(out.nioBuffer(out.writerIndex(), size));
            message.writeTo(coded);
            coded.flush();
        } catch (IOException e) {
            out.release();
            throw new UncheckedIOException(e);
        }
        return out.writerIndex(out.writerIndex() + size);
    }

    /** Reserves the prefix of a message in an empty buffer, and returns the buffer. */
    public static ByteBuf beginFrame(ByteBuf out) {
        return out.writeZero(PREFIX_BYTES);
    }

    /** Fills in the length of the buffer's only message, and returns the buffer. */
    public static ByteBuf endFrame(ByteBuf out) {
        return out.setInt(out.readerIndex() + 1, out.readableBytes() - PREFIX_BYTES);
    }

    /** Fills in the prefix of an uncompressed message that extends from {@code start} to {@code end}, exclusive. */
    public static void setPrefix(byte[] out, int start, int end) {
        int length = end - start - PREFIX_BYTES;
        out[start] = 0;
        out[start + 1] = (byte) (length >>> 24);
        out[start + 2] = (byte) (length >>> 16);
        out[start + 3] = (byte) (length >>> 8);
        out[start + 4] = (byte) length;
    }

    /** Copies as much of a read as fits into the buffer without growing it. */
    public static void copy(ChunkedRead read, ByteBuf out) {
        int start = out.writerIndex();
        ByteBuffer target = out.nioBuffer(start, out.writableBytes());
        int position = target.position();
        read.copy(target);
        out.writerIndex(start + target.position() - position);
    }

    public static int bytesFieldSize(int length) {
        return 1 + CodedOutputStream.computeUInt32SizeNoTag(length) + length;
    }

    public static void writeVarint(ByteBuf out, long value) {
        long remaining = value;
        while ((remaining & ~0x7fL) != 0) {
            out.writeByte((int) ((remaining & 0x7f) | 0x80));
            remaining >>>= 7;
        }
        out.writeByte((int) remaining);
    }

    /** Omits the field if it is 0. */
    public static void writeVarintField(ByteBuf out, int tag, long value) {
        if (value != 0) {
            writeVarint(out.writeByte(tag), value);
        }
    }

    public static void writeBytesField(ByteBuf out, int tag, byte[] bytes) {
        writeVarint(out.writeByte(tag), bytes.length);
        out.writeBytes(bytes);
    }

    public static int putVarint(byte[] out, int offset, long value) {
        int end = offset;
        long remaining = value;
        while ((remaining & ~0x7fL) != 0) {
            out[end++] = (byte) ((remaining & 0x7f) | 0x80);
            remaining >>>= 7;
        }
        out[end++] = (byte) remaining;
        return end;
    }

    /** Omits the field if it is 0. */
    public static int putVarintField(byte[] out, int offset, int tag, long value) {
        if (value == 0) {
            return offset;
        }
        out[offset] = (byte) tag;
        return putVarint(out, offset + 1, value);
    }

    public static int putBytesField(byte[] out, int offset, int tag, byte[] bytes) {
        out[offset] = (byte) tag;
        int end = putVarint(out, offset + 1, bytes.length);
        System.arraycopy(bytes, 0, out, end, bytes.length);
        return end + bytes.length;
    }
}
