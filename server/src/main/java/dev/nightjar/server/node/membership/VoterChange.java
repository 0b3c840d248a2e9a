/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.membership;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.MemberListResponse;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.Result;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * A removal or a promotion, which only the leader can carry out, and its wire format.
 *
 * <pre>
 *   request  = member id (8 bytes), promote (1 byte), repeated (1 byte)
 *   response = 1, MemberListResponse  |  0, name of the ApiError
 * </pre>
 *
 * @param promote false for a removal
 * @param repeated whether an earlier attempt may have succeeded; finding the change made is then not an error
 */
record VoterChange(MemberId member, boolean promote, boolean repeated) {
    private static final int BYTES = Long.BYTES + 2;

    ByteBuffer encode() {
        return ByteBuffer.allocate(BYTES)
                .putLong(member.value())
                .put((byte) (promote ? 1 : 0))
                .put((byte) (repeated ? 1 : 0))
                .flip();
    }

    static VoterChange decode(ByteBuffer request) {
        return new VoterChange(new MemberId(request.getLong()), request.get() == 1, request.get() == 1);
    }

    static ByteBuffer encodeResult(Result result) {
        byte[] body = switch (result) {
            case Result.MembersChanged changed ->
                MemberListResponse.newBuilder()
                        .addAllMembers(changed.members())
                        .build()
                        .toByteArray();
            case Result.Failed failed -> failed.error().name().getBytes(StandardCharsets.US_ASCII);
            default -> throw new IllegalArgumentException("not the result of a membership change: " + result);
        };
        return ByteBuffer.allocate(1 + body.length)
                .put((byte) (result instanceof Result.Failed ? 0 : 1))
                .put(body)
                .flip();
    }

    static Result decodeResult(ByteBuffer response) {
        if (response.get() == 0) {
            return new Result.Failed(
                    ApiError.valueOf(StandardCharsets.US_ASCII.decode(response).toString()));
        }
        try {
            return new Result.MembersChanged(
                    ProtoParser.parse(MemberListResponse.parser(), response).getMembersList());
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("malformed member list", e);
        }
    }
}
