/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import com.google.protobuf.CodedOutputStream;

/**
 * Enforces {@code --max-request-bytes}. As in etcd, the limit applies to the size of the Raft entry that etcd would
 * write, which wraps the request in an envelope:
 *
 * <pre>
 * header  { tag 2, length 1, ID { tag 1, varint } }   ID: the member ID in the upper 16 bits, a time in the lower 48
 * request { tag 1, length varint, bytes }
 * </pre>
 */
public record RequestSizeLimit(long memberId, int bytes) {

    private static final int HEADER_BYTES = 2 + 1 + 1;
    private static final int TAG_BYTES = 1;
    private static final int TIME_BITS = 48;

    /** The time affects the length of the ID only if the member's 16 bits are all zero. */
    private static final long ARBITRARY_TIME = 1L << (TIME_BITS - 1);

    public boolean isExceededBy(int requestBytes) {
        return requestBytes + envelopeBytes(memberId, requestBytes) > bytes;
    }

    static int envelopeBytes(long memberId, int requestBytes) {
        return HEADER_BYTES
                + CodedOutputStream.computeUInt64SizeNoTag(memberId << TIME_BITS | ARBITRARY_TIME)
                + TAG_BYTES
                + CodedOutputStream.computeUInt32SizeNoTag(requestBytes);
    }
}
