/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.DowngradeRequest;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.AuthChange.Login;
import dev.nightjar.core.apply.CommandCodec.Command;
import dev.nightjar.core.apply.LeaseCommand.LeaseRenewals;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Verifies what {@link Applier} assumes of a command: that its body can be decoded and has passed {@link
 * RequestChecks}. Configurable limits are not checked, because the member that admitted it may have others. Stateless.
 */
final class CommandChecks {
    private CommandChecks() {}

    /** Throws {@link IllegalStateException} if the command cannot be applied. */
    static void check(Command command) {
        try {
            var _ = decode(command.type(), command.body());
        } catch (IOException | RuntimeException e) {
            throw new IllegalStateException("invalid " + command.type() + " command: " + e.getMessage(), e);
        }
    }

    private static Object decode(CommandType type, byte[] body) throws IOException {
        return switch (type) {
            case PUT -> {
                PutCommand put = PutCommand.parse(body);
                yield valid(put, put.check());
            }
            case DELETE_RANGE -> {
                DeleteRangeRequest delete = ProtoParser.parse(DeleteRangeRequest.parser(), body);
                yield valid(delete, RequestChecks.check(delete));
            }
            case TXN -> {
                TxnRequest txn = ProtoParser.parse(TxnRequest.parser(), body);
                yield valid(txn, RequestChecks.check(txn, Integer.MAX_VALUE));
            }
            case COMPACTION -> ProtoParser.parse(CompactionRequest.parser(), body);
            case MEMBER_SET -> ProtoParser.parse(Member.parser(), body);
            case MEMBER_CHANGE -> MemberChange.decode(body);
            case ALARM -> ProtoParser.parse(AlarmRequest.parser(), body);
            case LEASE_GRANT, LEASE_EXPIRE, LEASE_CLOCK -> LeaseCommand.decode(body);
            case LEASE_REVOKE -> ProtoParser.parse(LeaseRevokeRequest.parser(), body);
            case LEASE_RENEW -> LeaseRenewals.decode(body);
            case AUTH -> decodeAuth(body);
            case DOWNGRADE -> ProtoParser.parse(DowngradeRequest.parser(), body);
            case CLUSTER_VERSION -> throw new IllegalArgumentException("only the leader proposes it");
        };
    }

    private static Object valid(Object request, @Nullable ApiError error) {
        if (error != null) {
            throw new IllegalArgumentException(error.toString());
        }
        return request;
    }

    private static Object decodeAuth(byte[] body) throws InvalidProtocolBufferException {
        AuthChange change = AuthChange.of(body);
        return change == AuthChange.LOGIN
                ? Login.decode(body, 1)
                : ProtoParser.parse(change.requests(), ByteBuffer.wrap(body, 1, body.length - 1));
    }
}
