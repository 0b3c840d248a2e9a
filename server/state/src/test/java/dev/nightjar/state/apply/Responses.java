/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;

/** Reads deferred responses. */
final class Responses {
    private static final ResponseBudget BUDGET = new ResponseBudget(1 << 30);

    private Responses() {}

    /** Returns the response of a transaction, whether or not it was deferred. */
    static TxnResponse txn(Result result) {
        if (result instanceof Result.Txn immediate) {
            return immediate.response();
        }
        try {
            return TxnResponse.parseFrom(bytes((Result.Deferred) result, 4096));
        } catch (InvalidProtocolBufferException e) {
            throw new AssertionError(e);
        }
    }

    /** Copies the response in chunks, and fails if its size differs from the measured one. */
    static byte[] bytes(Result.Deferred result, int chunkBytes) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (ChunkedRead read = result.response().measure(BUDGET)) {
            ByteBuffer chunk = ByteBuffer.allocateDirect(Math.max(chunkBytes, RangeCursor.MAX_FIELD_HEADER_BYTES));
            while (!read.isDone()) {
                read.copy(chunk.clear());
                if (chunk.position() == 0) {
                    throw new AssertionError("nothing was copied");
                }
                byte[] copied = new byte[chunk.flip().remaining()];
                chunk.get(copied);
                out.writeBytes(copied);
            }
            if (out.size() != read.bytes()) {
                throw new AssertionError(out.size() + " bytes instead of " + read.bytes());
            }
        }
        return out.toByteArray();
    }
}
