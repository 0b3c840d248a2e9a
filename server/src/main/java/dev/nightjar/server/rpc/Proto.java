/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import io.netty.buffer.ByteBuf;

/** The few pieces of protobuf's wire form that hand-written answers need. Stateless. */
public final class Proto {
    /** Bytes before each gRPC message: one flag and the length. */
    public static final int PREFIX_BYTES = 5;

    public static final int MAX_VARINT_BYTES = 10;

    private Proto() {}

    static int varintSize(long value) {
        return (Long.SIZE - Long.numberOfLeadingZeros(value | 1) + 6) / 7;
    }

    public static void writeVarint(ByteBuf out, long value) {
        long rest = value;
        while ((rest & ~0x7fL) != 0) {
            out.writeByte((int) ((rest & 0x7f) | 0x80));
            rest >>>= 7;
        }
        out.writeByte((int) rest);
    }

    /** Puts a varint into an array and returns the place behind it. */
    public static int putVarint(byte[] out, int place, long value) {
        int end = place;
        long rest = value;
        while ((rest & ~0x7fL) != 0) {
            out[end++] = (byte) ((rest & 0x7f) | 0x80);
            rest >>>= 7;
        }
        out[end++] = (byte) rest;
        return end;
    }

    /** Puts a varint field, unless it has the default value, and returns the place behind it. */
    public static int putVarintField(byte[] out, int place, int tag, long value) {
        if (value == 0) {
            return place;
        }
        out[place] = (byte) tag;
        return putVarint(out, place + 1, value);
    }

    /** Puts a length-delimited field and returns the place behind it. */
    public static int putBytesField(byte[] out, int place, int tag, byte[] bytes) {
        out[place] = (byte) tag;
        int end = putVarint(out, place + 1, bytes.length);
        System.arraycopy(bytes, 0, out, end, bytes.length);
        return end + bytes.length;
    }

    /** Size of a length-delimited field whose tag takes one byte. */
    public static int bytesFieldSize(int length) {
        return 1 + varintSize(length) + length;
    }

    /** Writes a length-delimited field. */
    public static void writeBytesField(ByteBuf out, int tag, byte[] bytes) {
        out.writeByte(tag);
        writeVarint(out, bytes.length);
        out.writeBytes(bytes);
    }

    /** Writes a varint field, unless it has the default value. */
    public static void writeVarintField(ByteBuf out, int tag, long value) {
        if (value != 0) {
            out.writeByte(tag);
            writeVarint(out, value);
        }
    }

    /** Puts the prefix of a message that is not compressed and ends before {@code end}. */
    public static void putPrefix(byte[] out, int start, int end) {
        int length = end - start - PREFIX_BYTES;
        out[start] = 0;
        out[start + 1] = (byte) (length >>> 24);
        out[start + 2] = (byte) (length >>> 16);
        out[start + 3] = (byte) (length >>> 8);
        out[start + 4] = (byte) length;
    }

    /** Starts a message: leaves room for its prefix and returns the place of it. */
    public static int begin(ByteBuf out) {
        int start = out.writerIndex();
        out.writeZero(PREFIX_BYTES);
        return start;
    }

    /** Ends the message begun at {@code start}: fills in its length. */
    public static void end(ByteBuf out, int start) {
        out.setInt(start + 1, out.writerIndex() - start - PREFIX_BYTES);
    }
}
