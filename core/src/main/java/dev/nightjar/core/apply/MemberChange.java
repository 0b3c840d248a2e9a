/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.cluster.MemberRegistry;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * What the log says of a member that comes, changes or goes.
 *
 * @param member its id, and what else the kind of change needs
 * @param mostLearners that there may be; in the log, as all members have to decide alike, whatever their settings
 */
public record MemberChange(Kind kind, Member member, long mostLearners) {
    private static final int HEADER_BYTES = 1 + Long.BYTES;

    /** The numbers are part of the log's format. */
    public enum Kind {
        /** With its peer URLs, and whether it is a learner. */
        ADD(1),
        REMOVE(2),
        /** With its new peer URLs. */
        UPDATE(3),
        PROMOTE(4),
        /** All others are lost. */
        KEEP_ONLY(5);

        private final int number;

        Kind(int number) {
            this.number = number;
        }

        private static Kind of(int number) {
            return switch (number) {
                case 1 -> ADD;
                case 2 -> REMOVE;
                case 3 -> UPDATE;
                case 4 -> PROMOTE;
                case 5 -> KEEP_ONLY;
                default ->
                    throw new IllegalStateException(
                            "the log holds a change of members that this version does not know: " + number);
            };
        }
    }

    /** The command's body. */
    public byte[] encode() {
        return ByteBuffer.allocate(HEADER_BYTES + member.getSerializedSize())
                .put((byte) kind.number)
                .putLong(mostLearners)
                .put(member.toByteArray())
                .array();
    }

    static MemberChange decode(byte[] body) throws InvalidProtocolBufferException {
        ByteBuffer in = ByteBuffer.wrap(body);
        Kind kind = Kind.of(in.get());
        long mostLearners = in.getLong();
        return new MemberChange(kind, ProtoParser.parse(Member.parser(), in), mostLearners);
    }

    /** Carries it out, or says what speaks against it. */
    @Nullable
    ApiError applyTo(MemberRegistry members) {
        return switch (kind) {
            case ADD -> members.add(member, mostLearners);
            case REMOVE -> members.remove(member.getID());
            case UPDATE -> members.update(member.getID(), member.getPeerURLsList());
            case PROMOTE -> members.promote(member.getID());
            case KEEP_ONLY -> {
                members.keepOnly(member.getID());
                yield null;
            }
        };
    }
}
