/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import io.grpc.Status;
import io.grpc.StatusException;
import io.netty.buffer.ByteBuf;
import io.netty.util.ByteProcessor;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Splits a request body into top-level JSON objects as it arrives. It tracks only strings and brackets and leaves
 * validation to the parser. Not thread-safe.
 *
 * <pre>
 *   received   {"create_request":{"key":"Zm9v"}} {"progress_re
 *   next()     ↑ one object                      ↑ null: incomplete
 * </pre>
 */
final class JsonObjects {

    /** Allows a transaction of roughly ten thousand operations, which takes about 50 ms to parse. */
    static final int MAX_VALUES = 100_000;

    private static final ByteProcessor TO_END_OF_TEXT = b -> b != '"' && b != '\\';
    private static final ByteProcessor OVER_WHITE_SPACE = b -> b == ' ' || b == '\n' || b == '\r' || b == '\t';

    private final int limitBytes;
    private final IntFunction<ByteBuf> buffers;
    private @Nullable ByteBuf kept;

    /** How much of the incomplete object has been scanned. */
    private int scannedBytes;

    private int depth;
    private int values;
    private int lastValues;
    private boolean inText;

    /**
     * Creates a splitter for objects of up to {@code limitBytes}; {@code buffers} allocates a buffer of the given
     * capacity.
     */
    JsonObjects(int limitBytes, IntFunction<ByteBuf> buffers) {
        this.limitBytes = limitBytes;
        this.buffers = buffers;
    }

    /** Copies the readable bytes; the caller keeps ownership of the buffer. */
    void add(ByteBuf piece) {
        ByteBuf all = kept;
        if (all == null) {
            all = buffers.apply(piece.readableBytes());
            kept = all;
        }
        all.discardSomeReadBytes();
        all.writeBytes(piece);
    }

    /** Returns the number of bytes that {@link #next} has not returned yet. */
    int keptBytes() {
        return kept == null ? 0 : kept.readableBytes();
    }

    /** Returns the capacity of the internal buffer in bytes. */
    int capacity() {
        return kept == null ? 0 : kept.capacity();
    }

    /** Returns the number of values in the object that {@link #next} returned last. */
    int lastValues() {
        return lastValues;
    }

    /** Releases the buffered input. */
    void close() {
        if (kept != null) {
            kept.release();
            kept = null;
        }
    }

    /** Returns the next complete object, which the caller releases, or null if there is none yet. */
    @Nullable
    ByteBuf next() throws StatusException {
        ByteBuf all = kept;
        if (all == null || (scannedBytes == 0 && !begins(all))) {
            close();
            return null;
        }
        int at = all.readerIndex() + scannedBytes;
        int end = all.writerIndex();
        while (at < end) {
            at = inText ? skipText(all, at, end) : step(all, at);
            if (depth == 0) {
                scannedBytes = 0;
                lastValues = values;
                values = 0;
                return take(all, at - all.readerIndex());
            }
        }
        scannedBytes = at - all.readerIndex();
        if (scannedBytes > limitBytes) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("a request of more than " + limitBytes + " bytes of JSON")
                    .asException();
        }
        return null;
    }

    /** Splits the buffer after an object, and copies the smaller part. */
    private ByteBuf take(ByteBuf all, int length) {
        if (length < all.readableBytes() - length) {
            return buffers.apply(length).writeBytes(all, length);
        }
        ByteBuf object = all.readSlice(length);
        kept = all.isReadable() ? buffers.apply(all.readableBytes()).writeBytes(all) : null;
        return object;
    }

    /** Skips whitespace and returns whether an object follows. */
    private static boolean begins(ByteBuf all) throws StatusException {
        int start = all.forEachByte(OVER_WHITE_SPACE);
        if (start < 0) {
            all.skipBytes(all.readableBytes());
            return false;
        }
        all.readerIndex(start);
        if (all.getByte(start) != '{') {
            throw Status.INVALID_ARGUMENT
                    .withDescription("invalid character '" + (char) all.getUnsignedByte(start)
                            + "' looking for the beginning of a JSON object")
                    .asException();
        }
        return true;
    }

    /** Scans one character outside a string and returns the next index. */
    private int step(ByteBuf all, int at) throws StatusException {
        switch (all.getByte(at)) {
            case '{', '[' -> {
                depth++;
                values++;
            }
            case '}', ']' -> depth--;
            case ',' -> values++;
            case '"' -> inText = true;
            default -> {}
        }
        if (values > MAX_VALUES) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("a request of more than " + MAX_VALUES + " values in JSON")
                    .asException();
        }
        return at + 1;
    }

    /** Scans a string up to its closing quote, the next escape or the end of the input, and returns the next index. */
    private int skipText(ByteBuf all, int from, int end) {
        int at = all.forEachByte(from, end - from, TO_END_OF_TEXT);
        if (at < 0) {
            return end;
        }
        if (all.getByte(at) == '"') {
            inText = false;
            return at + 1;
        }
        return at + 2; // skip the escaped character, even if it has not arrived yet
    }
}
