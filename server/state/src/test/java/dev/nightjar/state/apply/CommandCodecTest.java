/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.state.apply.AuthChange.Login;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.auth.Caller;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** An entry that a peer forwards is rejected if applying it would stop the members. */
class CommandCodecTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");
    private static final PutRequest PUT = PutRequest.newBuilder().setKey(KEY).build();
    private static final RequestOp PUT_OP =
            RequestOp.newBuilder().setRequestPut(PUT).build();

    private static ByteBuffer entry(CommandType type, byte[] body) {
        ByteBuffer entry =
                ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.encodedSize(Caller.ANONYMOUS, body));
        CommandCodec.writeEntryHeader(entry, new EntryOrigin(2, 1), 1);
        CommandCodec.writeCommand(entry, type, Caller.ANONYMOUS, body);
        return entry.flip();
    }

    private static byte[] txn(RequestOp... ops) {
        return TxnRequest.newBuilder().addAllSuccess(List.of(ops)).build().toByteArray();
    }

    @ParameterizedTest
    @EnumSource(
            names = {"CLUSTER_VERSION", "LEASE_EXPIRE", "LEASE_RENEW", "LEASE_CLOCK", "FORCE_NEW_CLUSTER"},
            mode = EnumSource.Mode.EXCLUDE)
    void valid_command_is_accepted(CommandType type) {
        byte[] body = switch (type) {
            case PUT -> PUT.toByteArray();
            case DELETE_RANGE ->
                DeleteRangeRequest.newBuilder().setKey(KEY).build().toByteArray();
            case TXN -> txn(PUT_OP);
            case COMPACTION, MEMBER_SET, ALARM, LEASE_REVOKE, DOWNGRADE -> new byte[0];
            case LEASE_GRANT -> new LeaseCommand(1, 60, 0).encode();
            case STANDBY ->
                StandbyCommand.newBuilder().setBegin("http://etcd:2379").build().toByteArray();
            case AUTH -> AuthChange.LOGIN.encode(new Login("", "user").encode());
            case MEMBER_CHANGE -> new MemberChange(MemberChange.Kind.ADD, Member.getDefaultInstance(), 1).encode();
            case REVISION_BUMP -> new byte[Long.BYTES];
            case CLUSTER_VERSION, LEASE_EXPIRE, LEASE_RENEW, LEASE_CLOCK, FORCE_NEW_CLUSTER ->
                throw new AssertionError("it is never forwarded");
        };
        assertThatCode(() -> CommandCodec.check(entry(type, body))).doesNotThrowAnyException();
    }

    @ParameterizedTest
    @EnumSource
    void body_that_cannot_be_decoded_is_rejected(CommandType type) {
        invalid_command_is_rejected(type, new byte[] {(byte) 0xff});
    }

    private static ByteBuffer entryWithAuthor() {
        Caller caller = new Caller("root", 3, Author.lease(7));
        ByteBuffer entry = ByteBuffer.allocate(
                CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.encodedSize(caller, PUT.toByteArray()));
        CommandCodec.writeEntryHeader(entry, EntryOrigin.NONE, 1);
        CommandCodec.writeCommand(entry, CommandType.PUT, caller, PUT.toByteArray());
        return entry.flip();
    }

    @Test
    void author_must_be_well_formed() {
        ByteBuffer entry = entryWithAuthor();
        CommandCodec.check(entry);

        entry.put(entry.limit() - PUT.getSerializedSize() - Integer.BYTES - Long.BYTES - 1, (byte) 3);
        assertThatThrownBy(() -> CommandCodec.check(entry))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("malformed author");
    }

    @Test
    void leader_gives_an_entry_a_time_that_can_be_stored() {
        ByteBuffer converted = CommandCodec.withTime(entry(CommandType.PUT, PUT.toByteArray()), -5);
        CommandCodec.check(converted);

        assertThat(CommandCodec.timeOf(converted)).isEqualTo(1);
        assertThat(CommandCodec.originOf(converted)).isEqualTo(new EntryOrigin(2, 1));
        assertThat(CommandCodec.timeOf(CommandCodec.withTime(converted, Long.MAX_VALUE)))
                .isEqualTo(Stamp.MAX_MILLIS);
    }

    @Test
    void entry_of_format_2_is_read_from_the_log_but_cannot_be_proposed() {
        byte[] body = PUT.toByteArray();
        ByteBuffer entry =
                ByteBuffer.allocate(100).put((byte) 2).putLong(2).putLong(1).putInt(1);
        CommandCodec.writeCommand(entry, CommandType.PUT, Caller.ANONYMOUS, body);
        entry.flip();

        assertThatThrownBy(() -> CommandCodec.check(entry)).hasMessageContaining("earlier format");
        assertThat(CommandCodec.timeOf(entry)).isZero();
        assertThat(CommandCodec.originOf(entry)).isEqualTo(new EntryOrigin(2, 1));
        assertThat(CommandCodec.readEntryHeader(entry)).isEqualTo(1);
        assertThat(CommandCodec.readCommand(entry).body()).isEqualTo(body);
    }

    static Stream<Arguments> invalidCommands() {
        return Stream.of(
                arguments(CommandType.FORCE_NEW_CLUSTER, new ForcedCluster(1, 0, false, 0).encode()),
                arguments(CommandType.CLUSTER_VERSION, "3.8".getBytes(StandardCharsets.US_ASCII)),
                arguments(CommandType.LEASE_CLOCK, new LeaseCommand(0, 0, 100).encode()),
                arguments(CommandType.LEASE_EXPIRE, new LeaseCommand(1, 0, 100).encode()),
                arguments(CommandType.PUT, new byte[0]),
                arguments(CommandType.TXN, txn(RequestOp.getDefaultInstance())),
                arguments(CommandType.TXN, txn(PUT_OP, PUT_OP)),
                arguments(CommandType.AUTH, AuthChange.LOGIN.encode(new byte[] {'u'})),
                arguments(CommandType.AUTH, AuthChange.USER_ADD.encode(new byte[] {(byte) 0xff})));
    }

    @ParameterizedTest
    @MethodSource("invalidCommands")
    void invalid_command_is_rejected(CommandType type, byte[] body) {
        assertThatThrownBy(() -> CommandCodec.check(entry(type, body))).isInstanceOf(IllegalStateException.class);
    }
}
