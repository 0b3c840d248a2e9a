/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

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
final class JsonObjectSplitter {

    private static final ByteProcessor UNTIL_QUOTE_OR_ESCAPE = b -> b != '"' && b != '\\';
    private static final ByteProcessor SKIP_WHITESPACE = b -> b == ' ' || b == '\n' || b == '\r' || b == '\t';

    private final int maxObjectBytes;
    private final int maxValues;
    private final IntFunction<ByteBuf> allocator;
    private @Nullable ByteBuf buffer;

    /** How much of the incomplete object has been scanned. */
    private int scannedBytes;

    private int depth;
    private int valueCount;
    private int lastValueCount;
    private boolean inString;

    /**
     * Creates a splitter for objects of up to {@code maxObjectBytes} and {@code maxValues}; {@code allocator} allocates a
     * buffer of the given capacity.
     */
    JsonObjectSplitter(int maxObjectBytes, int maxValues, IntFunction<ByteBuf> allocator) {
        this.maxObjectBytes = maxObjectBytes;
        this.maxValues = maxValues;
        this.allocator = allocator;
    }

    /** Copies the readable bytes; the caller keeps ownership of the buffer. */
    void add(ByteBuf chunk) {
        ByteBuf input = buffer;
        if (input == null) {
            input = allocator.apply(chunk.readableBytes());
            buffer = input;
        }
        input.discardSomeReadBytes();
        input.writeBytes(chunk);
    }

    /** Returns the number of bytes that {@link #next} has not returned yet. */
    int bufferedBytes() {
        return buffer == null ? 0 : buffer.readableBytes();
    }

    /** Returns the capacity of the internal buffer in bytes. */
    int capacity() {
        return buffer == null ? 0 : buffer.capacity();
    }

    /** Returns the number of values in the object that {@link #next} returned last. */
    int lastValueCount() {
        return lastValueCount;
    }

    /** Releases the buffered input. */
    void close() {
        if (buffer != null) {
            buffer.release();
            buffer = null;
        }
    }

    /** Returns the next complete object, which the caller releases, or null if there is none yet. */
    @Nullable
    ByteBuf next() throws StatusException {
        ByteBuf input = buffer;
        if (input == null || (scannedBytes == 0 && !skipToObject(input))) {
            close();
            return null;
        }
        int index = input.readerIndex() + scannedBytes;
        int end = input.writerIndex();
        while (index < end) {
            index = inString ? skipString(input, index, end) : scan(input, index);
            if (depth == 0) {
                scannedBytes = 0;
                lastValueCount = valueCount;
                valueCount = 0;
                return take(input, index - input.readerIndex());
            }
        }
        scannedBytes = index - input.readerIndex();
        if (scannedBytes > maxObjectBytes) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("a request of more than " + maxObjectBytes + " bytes of JSON")
                    .asException();
        }
        return null;
    }

    /** Splits the buffer after an object, and copies the smaller part. */
    private ByteBuf take(ByteBuf input, int length) {
        if (length < input.readableBytes() - length) {
            return allocator.apply(length).writeBytes(input, length);
        }
        ByteBuf object = input.readSlice(length);
        buffer = input.isReadable() ? allocator.apply(input.readableBytes()).writeBytes(input) : null;
        return object;
    }

    /** Skips whitespace and returns whether an object follows. */
    private static boolean skipToObject(ByteBuf input) throws StatusException {
        int start = input.forEachByte(SKIP_WHITESPACE);
        if (start < 0) {
            input.skipBytes(input.readableBytes());
            return false;
        }
        input.readerIndex(start);
        if (input.getByte(start) != '{') {
            throw Status.INVALID_ARGUMENT
                    .withDescription("invalid character '" + (char) input.getUnsignedByte(start)
                            + "' looking for the beginning of a JSON object"
                            + (input.getByte(start) < 0 ? "; send UTF-8 without a byte order mark" : ""))
                    .asException();
        }
        return true;
    }

    /** Scans one character outside a string and returns the next index. */
    private int scan(ByteBuf input, int index) throws StatusException {
        switch (input.getByte(index)) {
            case '{', '[' -> {
                depth++;
                valueCount++;
            }
            case '}', ']' -> depth--;
            case ',' -> valueCount++;
            case '"' -> inString = true;
            default -> {}
        }
        if (valueCount > maxValues) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("a request of more than " + maxValues + " values in JSON")
                    .asException();
        }
        return index + 1;
    }

    /** Scans a string up to its closing quote, the next escape or the end of the input, and returns the next index. */
    private int skipString(ByteBuf input, int from, int end) {
        int index = input.forEachByte(from, end - from, UNTIL_QUOTE_OR_ESCAPE);
        if (index < 0) {
            return end;
        }
        if (input.getByte(index) == '"') {
            inString = false;
            return index + 1;
        }
        return index + 2; // skip the escaped character, even if it has not arrived yet
    }
}
