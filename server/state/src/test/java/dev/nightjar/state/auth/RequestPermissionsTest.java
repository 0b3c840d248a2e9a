/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import static dev.nightjar.proto.authpb.Permission.Type.READ;
import static dev.nightjar.proto.authpb.Permission.Type.READWRITE;
import static dev.nightjar.proto.authpb.Permission.Type.WRITE;
import static dev.nightjar.state.auth.AuthFixtures.bytes;
import static dev.nightjar.state.auth.AuthFixtures.grant;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.storage.MemoryRecordStore;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.state.ApiError;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** User {@code u} can read r…, write w…, and read and write b…. Lease 1 has the key b; lease 2 has b and r. */
class RequestPermissionsTest {
    private AuthStore auth;

    @BeforeEach
    void enableAuth() throws IOException {
        auth = new AuthStore(MvccStore.open(new MemoryRecordStore()), LoginListener.NONE);
        AuthFixtures.addUserWithRole(auth, "u", READ, "r..s");
        grant(auth, "u", WRITE, "w..x");
        grant(auth, "u", READWRITE, "b..c");
        AuthFixtures.enable(auth);
    }

    private RequestPermissions of(Caller caller) {
        return new RequestPermissions(auth.view(), caller, RequestPermissionsTest::leaseKeys);
    }

    private static NavigableSet<byte[]> leaseKeys(long lease) {
        NavigableSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);
        keys.addAll(
                switch ((int) lease) {
                    case 1 -> List.of(bytes("b"));
                    case 2 -> List.of(bytes("b"), bytes("r"));
                    default -> List.of();
                });
        return keys;
    }

    static Stream<Arguments> operations() {
        return Stream.of(
                arguments(range("r1", ""), true),
                arguments(range("r", "s"), true),
                arguments(range("r", "t"), false),
                arguments(range("w", ""), false),
                arguments(put("b", 0, true), true),
                arguments(put("w", 0, false), true),
                arguments(put("w", 0, true), false),
                arguments(put("r", 0, false), false),
                arguments(put("w", 1, false), true),
                arguments(put("w", 2, false), false),
                arguments(put("w", 3, false), true),
                arguments(delete("b", "c", true), true),
                arguments(delete("w", "", false), true),
                arguments(delete("w", "", true), false),
                arguments(delete("r", "", false), false),
                arguments(delete("w", "\0", false), false),
                arguments(RequestOp.getDefaultInstance(), true));
    }

    @ParameterizedTest
    @MethodSource("operations")
    void operation_needs_the_same_permissions_alone_and_in_a_transaction(RequestOp operation, boolean allowed) {
        ApiError expected = allowed ? null : ApiError.PERMISSION_DENIED;
        TxnRequest inSuccess = TxnRequest.newBuilder().addSuccess(operation).build();
        TxnRequest inFailure = TxnRequest.newBuilder()
                .addSuccess(range("r", ""))
                .addFailure(operation)
                .build();
        TxnRequest nested = TxnRequest.newBuilder()
                .addSuccess(RequestOp.newBuilder().setRequestTxn(inFailure))
                .build();
        RequestPermissions user = of(auth.view().caller("u"));
        switch (operation.getRequestCase()) {
            case REQUEST_RANGE ->
                assertThat(user.check(operation.getRequestRange())).isEqualTo(expected);
            case REQUEST_DELETE_RANGE ->
                assertThat(user.check(operation.getRequestDeleteRange())).isEqualTo(expected);
            case REQUEST_PUT -> {
                PutRequest put = operation.getRequestPut();
                assertThat(user.checkPut(put.getKey().toByteArray(), put.getLease(), put.getPrevKv()))
                        .isEqualTo(expected);
            }
            case REQUEST_TXN, REQUEST_NOT_SET -> {}
        }
        for (TxnRequest request : List.of(inSuccess, inFailure, nested)) {
            assertThat(user.check(request)).isEqualTo(expected);
            assertThat(of(auth.view().rootCaller()).check(request)).isNull();
        }
    }

    @Test
    void compare_requires_read_permission() {
        RequestPermissions user = of(auth.view().caller("u"));
        assertThat(user.check(compare("r", ""))).isNull();
        assertThat(user.check(compare("w", ""))).isEqualTo(ApiError.PERMISSION_DENIED);
        assertThat(user.check(compare("r", "\0"))).isEqualTo(ApiError.PERMISSION_DENIED);
        assertThat(user.check(TxnRequest.newBuilder()
                        .addFailure(RequestOp.newBuilder().setRequestTxn(compare("w", "")))
                        .build()))
                .isEqualTo(ApiError.PERMISSION_DENIED);
    }

    @Test
    void lease_requires_access_to_all_its_keys_except_for_root() {
        AuthView view = auth.view();
        assertThat(of(view.caller("u")).checkLease(Access.WRITE, 1)).isNull();
        assertThat(of(view.caller("u")).checkLease(Access.READ, 2)).isNull();
        assertThat(of(view.caller("u")).checkLease(Access.WRITE, 2)).isEqualTo(ApiError.PERMISSION_DENIED);
        assertThat(of(new Caller("root", 1)).checkLease(Access.WRITE, 2)).isNull();
        assertThat(of(new Caller("u", 1)).checkLease(Access.WRITE, 1)).isEqualTo(ApiError.AUTH_OLD_REVISION);
        assertThat(of(view.caller("u")).checkLease(Access.WRITE, 3)).isNull();
        assertThat(of(Caller.ANONYMOUS).checkLease(Access.WRITE, 3)).isEqualTo(ApiError.USER_EMPTY);
    }

    @Test
    void requests_are_not_inspected_while_auth_is_disabled() {
        auth.disable();
        RequestPermissions anonymous = new RequestPermissions(auth.view(), Caller.ANONYMOUS, _ -> {
            throw new AssertionError("unexpected lookup of lease keys");
        });
        assertThat(anonymous.checkPut(bytes("x"), 2, true)).isNull();
        assertThat(anonymous.checkLease(Access.WRITE, 2)).isNull();
        assertThat(anonymous.check(compare("x", ""))).isNull();
        assertThat(anonymous.check(range("x", "").getRequestRange())).isNull();
        assertThat(anonymous.check(delete("x", "", true).getRequestDeleteRange()))
                .isNull();
    }

    private static TxnRequest compare(String key, String end) {
        return TxnRequest.newBuilder()
                .addCompare(Compare.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setRangeEnd(ByteString.copyFromUtf8(end)))
                .build();
    }

    private static RequestOp range(String key, String end) {
        return RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setRangeEnd(ByteString.copyFromUtf8(end)))
                .build();
    }

    private static RequestOp put(String key, long lease, boolean prevKv) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setLease(lease)
                        .setPrevKv(prevKv))
                .build();
    }

    private static RequestOp delete(String key, String end, boolean prevKv) {
        return RequestOp.newBuilder()
                .setRequestDeleteRange(DeleteRangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setRangeEnd(ByteString.copyFromUtf8(end))
                        .setPrevKv(prevKv))
                .build();
    }
}
