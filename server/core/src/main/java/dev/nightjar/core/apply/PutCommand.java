/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.core.ApiError;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A PutRequest, decoded by hand so that the most frequent write allocates no protobuf objects.
 *
 * @param key may be empty only before {@link #check}
 * @param value a view of the request's bytes
 * @param hasUnknownFields whether the request contains fields that were skipped
 */
public record PutCommand(
        byte[] key,
        ByteBuffer value,
        long lease,
        boolean prevKv,
        boolean ignoreValue,
        boolean ignoreLease,
        boolean hasUnknownFields) {
    private static final byte[] NO_BYTES = {};

    /** Decodes a PutRequest without copying its value. */
    public static PutCommand parse(byte[] request) throws IOException {
        CodedInputStream in = CodedInputStream.newInstance(request);
        byte[] key = NO_BYTES;
        ByteBuffer value = ByteBuffer.wrap(NO_BYTES);
        long lease = 0;
        boolean prevKv = false;
        boolean ignoreValue = false;
        boolean ignoreLease = false;
        boolean hasUnknownFields = false;
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            switch (tag) {
                case 0x0a -> key = in.readByteArray();
                case 0x12 -> value = slice(request, in);
                case 0x18 -> lease = in.readInt64();
                case 0x20 -> prevKv = in.readBool();
                case 0x28 -> ignoreValue = in.readBool();
                case 0x30 -> ignoreLease = in.readBool();
                default -> {
                    skip(in, tag);
                    hasUnknownFields = true;
                }
            }
        }
        return new PutCommand(key, value, lease, prevKv, ignoreValue, ignoreLease, hasUnknownFields);
    }

    private static void skip(CodedInputStream in, int tag) throws IOException {
        if (!in.skipField(tag)) {
            throw new InvalidProtocolBufferException("Protocol message end-group tag did not match expected tag.");
        }
    }

    private static ByteBuffer slice(byte[] request, CodedInputStream in) throws IOException {
        int length = in.readRawVarint32();
        int start = in.getTotalBytesRead();
        in.skipRawBytes(length);
        return ByteBuffer.wrap(request, start, length).slice();
    }

    /** Returns null if the request is valid; see {@link RequestChecks}. */
    public @Nullable ApiError check() {
        if (key.length == 0) {
            return ApiError.EMPTY_KEY;
        }
        if (ignoreValue && value.hasRemaining()) {
            return ApiError.VALUE_PROVIDED;
        }
        if (ignoreLease && lease != 0) {
            return ApiError.LEASE_PROVIDED;
        }
        return null;
    }
}
