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
 * Cuts a request's body into JSON objects as it comes. It knows strings and brackets and leaves the rest to the parser.
 * One request's; owned by its loop.
 *
 * <pre>
 *   came so far   {"create_request":{"key":"Zm9v"}} {"progress_re
 *   next()        ↑ one object                    ↑ null: the rest is to come
 * </pre>
 */
final class JsonObjects {

    /** Some ten thousand operations in a transaction, which take some fifty milliseconds to parse. */
    static final int MAX_VALUES = 100_000;

    private static final ByteProcessor TO_END_OF_TEXT = b -> b != '"' && b != '\\';
    private static final ByteProcessor OVER_WHITE_SPACE = b -> b == ' ' || b == '\n' || b == '\r' || b == '\t';

    private final int limitBytes;
    private final IntFunction<ByteBuf> buffers;
    private @Nullable ByteBuf kept;

    /** Where to go on within the object that is not whole yet. */
    private int scannedBytes;

    private int depth;
    private int values;
    private int lastValues;
    private boolean inText;

    /**
     * @param limitBytes longest object
     * @param buffers gives a buffer for so many bytes
     */
    JsonObjects(int limitBytes, IntFunction<ByteBuf> buffers) {
        this.limitBytes = limitBytes;
        this.buffers = buffers;
    }

    /** Takes a borrowed buffer's bytes. */
    void add(ByteBuf piece) {
        ByteBuf all = kept;
        if (all == null) {
            all = buffers.apply(piece.readableBytes());
            kept = all;
        }
        all.discardSomeReadBytes();
        all.writeBytes(piece);
    }

    /** Bytes that wait to be asked for, or for the rest of their object. */
    int keptBytes() {
        return kept == null ? 0 : kept.readableBytes();
    }

    /** Returns the memory of the buffer. */
    int capacity() {
        return kept == null ? 0 : kept.capacity();
    }

    /** Returns the number of values in the object that {@link #next} returned last. */
    int lastValues() {
        return lastValues;
    }

    /** Drops everything. */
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

    /** Skips white space; true if an object follows. */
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

    /** Takes one character outside of texts. */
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

    /** Goes on to the end of a text, or to where nothing more has come. */
    private int skipText(ByteBuf all, int from, int end) {
        int at = all.forEachByte(from, end - from, TO_END_OF_TEXT);
        if (at < 0) {
            return end;
        }
        if (all.getByte(at) == '"') {
            inText = false;
            return at + 1;
        }
        return at + 2; // what is escaped does not end it, and may be still to come
    }
}
