/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import org.junit.jupiter.api.Test;

final class RequestTextTest {

    private static String text(Message request) {
        return new RequestText(request.getParserForType(), request.toByteArray()).toString();
    }

    private static PutRequest put(String key, String value) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFromUtf8(value))
                .build();
    }

    @Test
    void value_is_reduced_to_its_size() {
        assertThat(text(put("a", "secret").toBuilder().setPrevKv(true).build()))
                .isEqualTo("key:\"a\" value_size:6 prev_kv:true");
    }

    @Test
    void transaction_is_shown_without_values() {
        RequestOp put = RequestOp.newBuilder().setRequestPut(put("a", "secret")).build();
        TxnRequest inner = TxnRequest.newBuilder().addFailure(put).build();
        TxnRequest txn = TxnRequest.newBuilder()
                .addCompare(Compare.newBuilder()
                        .setTarget(Compare.CompareTarget.VALUE)
                        .setKey(ByteString.copyFromUtf8("a"))
                        .setValue(ByteString.copyFromUtf8("secrets")))
                .addSuccess(put)
                .addSuccess(RequestOp.newBuilder().setRequestTxn(inner))
                .build();
        assertThat(text(txn))
                .isEqualTo("compare:{target:VALUE key:\"a\" value_size:7}"
                        + " success:{request_put:{key:\"a\" value_size:6}}"
                        + " success:{request_txn:{failure:{request_put:{key:\"a\" value_size:6}}}}");
    }

    @Test
    void non_printable_bytes_are_escaped() {
        assertThat(text(put("ä\"\\\n", ""))).isEqualTo("key:\"ä\\\"\\\\\\x0a\"");
        assertThat(text(RangeRequest.newBuilder()
                        .setKey(ByteString.copyFrom(new byte[] {0, 'a', (byte) 0xff}))
                        .setSortOrder(RangeRequest.SortOrder.DESCEND)
                        .build()))
                .isEqualTo("key:\"\\x00a\\xff\" sort_order:DESCEND");
    }

    @Test
    void large_request_is_truncated() {
        assertThat(text(put("k".repeat(1_000_000), "v"))).hasSizeLessThan(RequestText.MAX_LENGTH + 100);
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < 10_000; i++) {
            txn.addSuccess(RequestOp.newBuilder().setRequestPut(put("key" + i, "v")));
        }
        assertThat(text(txn.build()))
                .hasSizeLessThan(RequestText.MAX_LENGTH + 100)
                .endsWith("…");
    }

    @Test
    void passwords_and_tokens_are_never_shown() {
        AuthUserAddRequest user = AuthUserAddRequest.newBuilder()
                .setName("joe")
                .setPassword("secret")
                .setHashedPassword("secret")
                .build();
        assertThat(text(user)).isEqualTo("name:\"joe\"");
        assertThat(text(AuthenticateRequest.newBuilder().setPassword("secret").build()))
                .isEmpty();
        assertThat(RequestText.ofCommand(CommandType.AUTH, AuthChange.USER_ADD.encode(user.toByteArray())))
                .hasToString("AuthUserAdd:{}");
    }

    @Test
    void command_is_prefixed_with_its_name() {
        assertThat(RequestText.ofCommand(CommandType.PUT, put("a", "secret").toByteArray()))
                .hasToString("put:{key:\"a\" value_size:6}");
        assertThat(RequestText.ofCommand(CommandType.LEASE_EXPIRE, new LeaseCommand(7, 0, 0).encode()))
                .hasToString("lease_revoke:{ID:7}");
    }

    @Test
    void malformed_request_yields_empty_text() {
        assertThat(new RequestText(PutRequest.parser(), new byte[] {8})).hasToString("");
    }
}
