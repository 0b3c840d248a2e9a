/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v3lockpb.LockGrpc;
import dev.nightjar.proto.v3lockpb.UnlockRequest;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The default limits on request size and transaction operations. */
@OnEveryServer
class KvLimitsTest {
    private static final int MAX_REQUEST_BYTES = 1_572_864;
    private static final int MAX_MESSAGE_BYTES = MAX_REQUEST_BYTES + (512 << 10);
    private static final int MAX_TXN_OPS = 128;

    @RegisterExtension
    final FreshServer fresh;

    KvLimitsTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void request_above_max_request_bytes_is_rejected() {
        assertThat(outcome(() -> put("k", MAX_REQUEST_BYTES - 1024))).isEqualTo("@2");
        assertThat(outcome(() -> put("k", MAX_REQUEST_BYTES)))
                .isEqualTo("INVALID_ARGUMENT etcdserver: request is too large");
        assertThat(outcome(() -> put("k", MAX_REQUEST_BYTES + (400 << 10))))
                .isEqualTo("INVALID_ARGUMENT etcdserver: request is too large");
    }

    /**
     * The limit applies to etcd's Raft entry, whose varint request ID contains part of the member ID and so varies in
     * size.
     */
    @Test
    void request_limit_matches_etcd_to_the_byte() {
        long member =
                fresh.api().kv().put(putOp("k", 1).getRequestPut()).getHeader().getMemberId();
        int requestIdBytes = CodedOutputStream.computeUInt64SizeNoTag(member << 48 | 1L << 47);
        int envelopeBytes = 4 + requestIdBytes + 4;
        int maxBytes = MAX_REQUEST_BYTES - envelopeBytes;
        assertThat(outcome(() -> put("k", valueSize(maxBytes)))).isEqualTo("@3");
        assertThat(outcome(() -> put("k", valueSize(maxBytes) + 1)))
                .isEqualTo("INVALID_ARGUMENT etcdserver: request is too large");
        RequestOp.Builder op = putOp("k", valueSize(maxBytes) - 8).toBuilder();
        assertThat(TxnRequest.newBuilder().addSuccess(op).build().getSerializedSize())
                .isEqualTo(maxBytes);
        assertThat(outcome(() -> txn(TxnRequest.newBuilder().addSuccess(op)))).isEqualTo("@4");
        RequestOp large = putOp("k", valueSize(maxBytes) - 7);
        assertThat(outcome(() -> txn(TxnRequest.newBuilder().addSuccess(large))))
                .isEqualTo("INVALID_ARGUMENT etcdserver: request is too large");
    }

    /** Returns the value size at which a put of key {@code k} serializes to {@code putBytes}. */
    private static int valueSize(int putBytes) {
        return putBytes - 3 - 4;
    }

    @Test
    void large_request_headers_are_accepted() {
        Metadata large = new Metadata();
        large.put(Metadata.Key.of("x-long", Metadata.ASCII_STRING_MARSHALLER), "x".repeat(60 << 10));
        KVGrpc.KVBlockingStub kv = fresh.api().kv().withInterceptors(MetadataUtils.newAttachHeadersInterceptor(large));
        assertThat(kv.put(putOp("k", 1).getRequestPut()).getHeader().getRevision())
                .isEqualTo(2);
    }

    @Test
    void request_limit_applies_to_auth_and_lock_requests() {
        String name = "x".repeat(MAX_REQUEST_BYTES);
        assertThatThrownBy(() -> fresh.api()
                        .auth()
                        .roleAdd(AuthRoleAddRequest.newBuilder().setName(name).build()))
                .hasMessage("INVALID_ARGUMENT: etcdserver: request is too large");
        assertThatThrownBy(() -> LockGrpc.newBlockingStub(fresh.api().channel())
                        .unlock(UnlockRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8(name))
                                .build()))
                .hasMessage("UNKNOWN: etcdserver: request is too large");
    }

    @Test
    void message_above_the_transport_limit_is_rejected_and_the_connection_stays_usable() {
        assertThat(outcome(() -> put("k", MAX_REQUEST_BYTES + (600 << 10))))
                .startsWith(Status.Code.RESOURCE_EXHAUSTED + " ");
        assertThat(outcome(() -> put("k", 10))).isEqualTo("@2");
    }

    @Test
    void max_txn_ops_applies_to_compares_and_each_branch() {
        assertThat(outcome(() -> txn(TxnRequest.newBuilder().addAllSuccess(puts(0, MAX_TXN_OPS)))))
                .isEqualTo("@2");
        for (TxnRequest.Builder large : List.of(
                TxnRequest.newBuilder().addAllSuccess(puts(0, MAX_TXN_OPS + 1)),
                TxnRequest.newBuilder().addAllFailure(puts(0, MAX_TXN_OPS + 1)),
                TxnRequest.newBuilder().addAllCompare(compares(MAX_TXN_OPS + 1)))) {
            assertThat(outcome(() -> txn(large)))
                    .isEqualTo("INVALID_ARGUMENT etcdserver: too many operations in txn request");
        }
    }

    @Test
    void nested_transactions_share_the_limit() {
        RequestOp fits = nested(MAX_TXN_OPS - 100);
        RequestOp large = nested(MAX_TXN_OPS - 100 + 1);
        assertThat(outcome(() ->
                        txn(TxnRequest.newBuilder().addAllSuccess(puts(0, 99)).addSuccess(fits))))
                .isEqualTo("@2");
        assertThat(outcome(() ->
                        txn(TxnRequest.newBuilder().addAllSuccess(puts(0, 99)).addSuccess(large))))
                .isEqualTo("INVALID_ARGUMENT etcdserver: too many operations in txn request");
    }

    @Test
    void key_size_has_no_separate_limit() {
        ByteString key = ByteString.copyFrom(new byte[MAX_REQUEST_BYTES / 2 - 1024]);
        ByteString next = key.concat(ApiClient.ZERO);
        assertThat(fresh.api().put(key, ByteString.copyFromUtf8("1"))).isEqualTo(2);
        assertThat(fresh.api().put(next, ByteString.copyFromUtf8("2"))).isEqualTo(3);
        RangeRequest.Builder one = RangeRequest.newBuilder().setKey(key);
        assertThat(fresh.api().kv().range(one.build()).getKvs(0).getValue().toStringUtf8())
                .isEqualTo("1");
        RangeResponse both =
                fresh.api().kv().range(one.setRangeEnd(ApiClient.ZERO).build());
        assertThat(both.getKvsList()).extracting(KeyValue::getKey).containsExactly(key, next);
        DeleteRangeRequest delete = DeleteRangeRequest.newBuilder()
                .setKey(key)
                .setRangeEnd(next)
                .setPrevKv(true)
                .build();
        assertThat(fresh.api().kv().deleteRange(delete).getPrevKvs(0).getKey()).isEqualTo(key);
        assertThat(fresh.api().kv().range(one.build()).getKvsList())
                .extracting(KeyValue::getKey)
                .containsExactly(next);
    }

    /**
     * Up to the transport limit a message is parsed and fails the request limit; above it, gRPC rejects the message.
     */
    @Test
    void transport_limit_matches_etcd_to_the_byte() {
        assertThat(outcome(() -> put("k", valueSize(MAX_MESSAGE_BYTES))))
                .isEqualTo("INVALID_ARGUMENT etcdserver: request is too large");
        assertThat(outcome(() -> put("k", valueSize(MAX_MESSAGE_BYTES) + 1)))
                .isEqualTo("RESOURCE_EXHAUSTED grpc: received message larger than max (%d vs. %d)"
                        .formatted(MAX_MESSAGE_BYTES + 1, MAX_MESSAGE_BYTES));
        assertThat(outcome(() -> put("k", 10))).isEqualTo("@2");
    }

    private static String outcome(Supplier<Long> request) {
        try {
            return "@" + request.get();
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() + " " + e.getStatus().getDescription();
        }
    }

    private long put(String key, int valueSize) {
        return fresh.api()
                .kv()
                .put(putOp(key, valueSize).getRequestPut())
                .getHeader()
                .getRevision();
    }

    private long txn(TxnRequest.Builder request) {
        return fresh.api().kv().txn(request.build()).getHeader().getRevision();
    }

    private static RequestOp nested(int count) {
        return RequestOp.newBuilder()
                .setRequestTxn(TxnRequest.newBuilder().addAllSuccess(puts(500, count)))
                .build();
    }

    private static List<RequestOp> puts(int first, int count) {
        List<RequestOp> puts = new ArrayList<>();
        for (int i = first; i < first + count; i++) {
            puts.add(putOp("k" + i, 1));
        }
        return puts;
    }

    private static RequestOp putOp(String key, int valueSize) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setValue(ByteString.copyFrom(new byte[valueSize])))
                .build();
    }

    private static List<Compare> compares(int count) {
        List<Compare> compares = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            compares.add(Compare.newBuilder()
                    .setKey(ByteString.copyFromUtf8("k" + i))
                    .build());
        }
        return compares;
    }
}
