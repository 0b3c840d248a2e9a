/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import dev.nightjar.mvcc.read.ChunkedRead;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.services.ChunkedResponse.Envelope;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.state.apply.Result;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Encodes the responses of the KV service as framed messages, without building protobuf objects. Thread-safe. */
final class KvEncoder {

    /** Upper bound for the prefix, header and scalar fields of any response. */
    private static final int FIXED_BYTES = 96;

    private static final int TAG_PUT_PREV_KV = 0x12;
    private static final int TAG_DELETED = 0x10;
    private static final int TAG_DELETE_PREV_KVS = 0x1a;
    private static final int TAG_RANGE_KVS = 0x12;
    private static final int TAG_RANGE_MORE = 0x18;
    private static final int TAG_RANGE_COUNT = 0x20;
    private static final int TAG_STREAMED_RANGE = 0x0a;
    private static final byte[] EMPTY = {};

    private final HeaderWriter headers;

    KvEncoder(HeaderWriter headers) {
        this.headers = headers;
    }

    /** Returns a buffer with the prefix, to be completed by {@link ProtoEncoding#endFrame}, and the header. */
    private ByteBuf begin(RawCall call, long revision, long variableBytes) {
        ByteBuf out = call.buffer(Math.toIntExact(FIXED_BYTES + variableBytes));
        headers.write(ProtoEncoding.beginFrame(out), revision);
        return out;
    }

    /** Returns a response that consists of only a header. */
    ByteBuf header(RawCall call, long revision) {
        return ProtoEncoding.endFrame(begin(call, revision, 0));
    }

    ByteBuf put(RawCall call, Result.Put put) {
        byte[] previous = put.previous();
        ByteBuf out = begin(call, put.revision(), previous == null ? 0 : previous.length);
        if (previous != null) {
            ProtoEncoding.writeBytesField(out, TAG_PUT_PREV_KV, previous);
        }
        return ProtoEncoding.endFrame(out);
    }

    ByteBuf deleteRange(RawCall call, Result.Deleted deleted) {
        ByteBuf out = begin(call, deleted.revision(), 0);
        ProtoEncoding.writeVarintField(out, TAG_DELETED, deleted.deleted());
        for (byte[] previous : deleted.previous()) {
            ProtoEncoding.writeBytesField(out, TAG_DELETE_PREV_KVS, previous);
        }
        return ProtoEncoding.endFrame(out);
    }

    ByteBuf txn(RawCall call, Result.Txn txn) {
        ByteBuf out = begin(call, txn.revision(), txn.response().getSerializedSize());
        try (var stream = new ByteBufOutputStream(out)) {
            txn.response().writeTo(stream);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return ProtoEncoding.endFrame(out);
    }

    /** Returns an upper bound for the size of a range response. */
    static long maxRangeBytes(RangeResult result, boolean keysOnly) {
        long bytes = FIXED_BYTES;
        for (KvView kv : result.kvs()) {
            bytes += ProtoEncoding.bytesFieldSize(keysOnly ? kv.encodedLengthWithoutValue() : kv.encodedLength());
        }
        return bytes;
    }

    ByteBuf range(RawCall call, long revision, RangeResult result, boolean keysOnly) {
        ByteBuf out = begin(call, revision, maxRangeBytes(result, keysOnly) - FIXED_BYTES);
        releaseOnFailure(out, () -> writeKvs(out, result, keysOnly));
        writeTotals(out, result.more(), result.count());
        return ProtoEncoding.endFrame(out);
    }

    ByteBuf range(RawCall call, long revision, RangeCursor cursor) {
        ByteBuf out = begin(call, revision, cursor.bytes());
        releaseOnFailure(out, () -> ProtoEncoding.copy(cursor, out));
        writeTotals(out, cursor.more(), cursor.count());
        return ProtoEncoding.endFrame(out);
    }

    /** Returns the header and totals of a range response. */
    Envelope rangeEnvelope(long revision, RangeCursor cursor) {
        return new Envelope(encodeHeader(revision), encodeTotals(cursor.more(), cursor.count()), cursor.bytes());
    }

    /** Returns the header of a response whose other fields all come from {@code body}. */
    Envelope envelope(long revision, ChunkedRead body) {
        return new Envelope(encodeHeader(revision), EMPTY, body.bytes());
    }

    /** Returns an envelope and its body in one buffer. */
    static ByteBuf encodeUnchunked(RawCall call, Envelope envelope, ChunkedRead body) {
        ByteBuf out = call.buffer(Math.toIntExact(FIXED_BYTES + envelope.messageBytes()));
        releaseOnFailure(out, () -> envelope.writeChunk(out, body, true));
        return out;
    }

    /** Returns the last RangeStream response, which also carries the header and the totals of the whole range. */
    ByteBuf lastStreamChunk(RawCall call, long revision, RangeCursor cursor, long bytes, long count) {
        return streamChunk(
                call, new Envelope(encodeHeader(revision), encodeTotals(cursor.more(), count), bytes), cursor);
    }

    /** Returns a RangeStream response with only the next {@code bytes} of the cursor's key-values. */
    ByteBuf streamChunk(RawCall call, RangeCursor cursor, long bytes) {
        return streamChunk(call, new Envelope(EMPTY, EMPTY, bytes), cursor);
    }

    private static ByteBuf streamChunk(RawCall call, Envelope envelope, RangeCursor cursor) {
        int length = Math.toIntExact(envelope.messageBytes());
        int bodyBytes = (int) envelope.bodyBytes();
        ByteBuf out = ProtoEncoding.beginFrame(call.buffer(FIXED_BYTES + length));
        ProtoEncoding.writeVarint(out.writeByte(TAG_STREAMED_RANGE), length);
        out.writeBytes(envelope.head());
        releaseOnFailure(out, () -> cursor.copy(out.nioBuffer(out.writerIndex(), bodyBytes)));
        out.writerIndex(out.writerIndex() + bodyBytes);
        return ProtoEncoding.endFrame(out.writeBytes(envelope.tail()));
    }

    private static void writeKvs(ByteBuf out, RangeResult result, boolean keysOnly) {
        for (KvView kv : result.kvs()) {
            ByteBuffer encoded = keysOnly ? kv.encodedWithoutValue() : kv.encoded();
            int length = encoded.remaining();
            ProtoEncoding.writeVarint(out.writeByte(TAG_RANGE_KVS), length);
            // Not writeBytes: Netty copies by address, which crashes the JVM if the store is closed meanwhile.
            int start = out.writerIndex();
            out.nioBuffer(start, length).put(encoded);
            out.writerIndex(start + length);
        }
    }

    private static void writeTotals(ByteBuf out, boolean more, long count) {
        ProtoEncoding.writeVarintField(out, TAG_RANGE_MORE, more ? 1 : 0);
        ProtoEncoding.writeVarintField(out, TAG_RANGE_COUNT, count);
    }

    private byte[] encodeHeader(long revision) {
        byte[] field = new byte[HeaderWriter.MAX_BYTES];
        return Arrays.copyOf(field, headers.put(field, 0, revision));
    }

    private static byte[] encodeTotals(boolean more, long count) {
        return RangeResponse.newBuilder().setMore(more).setCount(count).build().toByteArray();
    }

    /** Copying from the store throws if a record is corrupt. */
    private static void releaseOnFailure(ByteBuf out, Runnable copy) {
        try {
            copy.run();
        } catch (RuntimeException e) {
            out.release();
            throw e;
        }
    }
}
