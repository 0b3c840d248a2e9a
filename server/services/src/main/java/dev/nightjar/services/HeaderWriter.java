/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.CodedOutputStream;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import io.netty.buffer.ByteBuf;
import java.util.function.LongSupplier;

/** Encodes the {@link ResponseHeader} of responses. Thread-safe. */
public final class HeaderWriter {

    /** Maximum size of the header field: tag, length and four varint fields. */
    public static final int MAX_BYTES = 2 + 4 * (1 + ProtoEncoding.MAX_VARINT_BYTES);

    private static final int TAG_HEADER = 0x0a;
    private static final int TAG_REVISION = 0x18;
    private static final int TAG_TERM = 0x20;

    private final long clusterId;
    private final long memberId;
    private final byte[] encodedIds;
    private final LongSupplier term;

    /** @param term supplies the member's current Raft term */
    public HeaderWriter(long clusterId, long memberId, LongSupplier term) {
        this.clusterId = clusterId;
        this.memberId = memberId;
        this.term = term;
        this.encodedIds = ResponseHeader.newBuilder()
                .setClusterId(clusterId)
                .setMemberId(memberId)
                .build()
                .toByteArray();
    }

    /** Writes the header as field 1 of a response. */
    public void write(ByteBuf out, long revision) {
        byte[] field = new byte[MAX_BYTES];
        out.writeBytes(field, 0, put(field, 0, revision));
    }

    /** Writes the header field to an array with {@link #MAX_BYTES} of free space, and returns the next offset. */
    public int put(byte[] out, int offset, long revision) {
        long currentTerm = term.getAsLong();
        out[offset] = TAG_HEADER;
        int end = ProtoEncoding.putVarint(out, offset + 1, contentSize(revision, currentTerm));
        System.arraycopy(encodedIds, 0, out, end, encodedIds.length);
        end = ProtoEncoding.putVarintField(out, end + encodedIds.length, TAG_REVISION, revision);
        return ProtoEncoding.putVarintField(out, end, TAG_TERM, currentTerm);
    }

    /** Returns the size of the header field, including tag and length. */
    public int size(long revision) {
        return ProtoEncoding.bytesFieldSize(contentSize(revision, term.getAsLong()));
    }

    private int contentSize(long revision, long currentTerm) {
        return encodedIds.length
                + (revision == 0 ? 0 : 1 + CodedOutputStream.computeUInt64SizeNoTag(revision))
                + (currentTerm == 0 ? 0 : 1 + CodedOutputStream.computeUInt64SizeNoTag(currentTerm));
    }

    /** Returns the header for responses that are built with generated code. */
    public ResponseHeader message(long revision) {
        return ResponseHeader.newBuilder()
                .setClusterId(clusterId)
                .setMemberId(memberId)
                .setRevision(revision)
                .setRaftTerm(term.getAsLong())
                .build();
    }
}
