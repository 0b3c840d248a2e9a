/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.stamp;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;

/**
 * The time and author of a revision. Each of its records has a copy: the time (6 bytes, big-endian) and the {@link
 * Author}.
 *
 * @param millis since the Unix epoch; 0 in {@link #NONE}
 */
public record Stamp(long millis, Author author) {
    /** The stamp of a revision that was written before the cluster recorded times. It takes no space. */
    public static final Stamp NONE = new Stamp(0, Author.UNKNOWN);

    /** The end of the year 9999, which all clients can format. */
    public static final long MAX_MILLIS = 253_402_300_799_999L;

    private static final int TIME_BYTES = 6;
    private static final byte[] EMPTY = {};

    /** @throws IllegalArgumentException if the time is out of range */
    public Stamp {
        if (millis < 0 || millis > MAX_MILLIS) {
            throw new IllegalArgumentException("time " + millis + " is out of range");
        }
    }

    /** @throws IllegalArgumentException if the encoding is malformed */
    public static Stamp decode(byte[] bytes) {
        if (bytes.length == 0) {
            return NONE;
        }
        if (bytes.length < TIME_BYTES) {
            throw new IllegalArgumentException("truncated stamp");
        }
        ByteBuffer in = ByteBuffer.wrap(bytes);
        long millis = (long) in.getChar() << Integer.SIZE | Integer.toUnsignedLong(in.getInt());
        return new Stamp(millis, new Author(ByteString.copyFrom(in)));
    }

    /** Returns at most 255 bytes. */
    public byte[] encode() {
        if (millis == 0) {
            return EMPTY;
        }
        ByteBuffer out = ByteBuffer.allocate(TIME_BYTES + author.encoded().size());
        author.encoded().copyTo(out.putChar((char) (millis >>> Integer.SIZE)).putInt((int) millis));
        return out.array();
    }
}
