/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.TxnResponse;
import dev.nightjar.core.mvcc.LongRead;
import dev.nightjar.core.mvcc.RangeCursor;
import dev.nightjar.core.mvcc.ResponseBudget;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;

/** Reads deferred responses. */
final class Answers {
    private static final ResponseBudget ROOM = new ResponseBudget(1 << 30);

    private Answers() {}

    /** Returns the response of a transaction, whether or not it was deferred. */
    static TxnResponse txn(Result result) {
        if (result instanceof Result.Txn made) {
            return made.response();
        }
        try {
            return TxnResponse.parseFrom(bytes((Result.Deferred) result, 4096));
        } catch (InvalidProtocolBufferException e) {
            throw new AssertionError(e);
        }
    }

    /** Copies the response in chunks, and fails if its size differs from the measured one. */
    static byte[] bytes(Result.Deferred result, int pieceBytes) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (LongRead read = result.response().measure(ROOM)) {
            ByteBuffer piece = ByteBuffer.allocateDirect(Math.max(pieceBytes, RangeCursor.MAX_HEAD_BYTES));
            while (!read.isDone()) {
                read.copy(piece.clear());
                if (piece.position() == 0) {
                    throw new AssertionError("nothing was copied");
                }
                byte[] copied = new byte[piece.flip().remaining()];
                piece.get(copied);
                out.writeBytes(copied);
            }
            if (out.size() != read.bytes()) {
                throw new AssertionError(out.size() + " bytes instead of " + read.bytes());
            }
        }
        return out.toByteArray();
    }
}
