/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.proto.etcdserverpb.CompactionResponse;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.services.FakeCall;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.state.apply.Result;
import io.grpc.Status;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class KvEncoderTest {
    private static final ResponseHeader HEADER = ResponseHeader.newBuilder()
            .setClusterId(1)
            .setMemberId(2)
            .setRevision(9)
            .setRaftTerm(3)
            .build();

    @TempDir
    Path directory;

    private final FakeCall call = new FakeCall();
    private final KvEncoder encoder = new KvEncoder(new HeaderWriter(1, 2, () -> 3));

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static KeyValue keyValue(String key, int valueBytes) {
        return KeyValue.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFrom(new byte[valueBytes]))
                .build();
    }

    @Test
    void encodes_put_with_and_without_prev_kv() throws Exception {
        assertThat(FakeCall.parseOnly(encoder.put(call, new Result.Put(9, null)), PutResponse.parser()))
                .isEqualTo(PutResponse.newBuilder().setHeader(HEADER).build());
        KeyValue before = keyValue("k", 5000);
        assertThat(FakeCall.parseOnly(encoder.put(call, new Result.Put(9, before.toByteArray())), PutResponse.parser()))
                .isEqualTo(PutResponse.newBuilder()
                        .setHeader(HEADER)
                        .setPrevKv(before)
                        .build());
    }

    @Test
    void encodes_delete_with_prev_kvs() throws Exception {
        KeyValue a = keyValue("a", 1);
        KeyValue b = keyValue("b", 5000);
        assertThat(FakeCall.parseOnly(
                        encoder.deleteRange(
                                call, new Result.Deleted(9, 2, List.of(a.toByteArray(), b.toByteArray()), 0)),
                        DeleteRangeResponse.parser()))
                .isEqualTo(DeleteRangeResponse.newBuilder()
                        .setHeader(HEADER)
                        .setDeleted(2)
                        .addPrevKvs(a)
                        .addPrevKvs(b)
                        .build());
    }

    @Test
    void adds_the_outer_header_to_a_transaction() throws Exception {
        TxnResponse inner = TxnResponse.newBuilder()
                .setSucceeded(true)
                .addResponses(ResponseOp.newBuilder()
                        .setResponsePut(PutResponse.newBuilder().setPrevKv(keyValue("k", 3))))
                .build();
        assertThat(FakeCall.parseOnly(encoder.txn(call, new Result.Txn(9, inner, 0)), TxnResponse.parser()))
                .isEqualTo(inner.toBuilder().setHeader(HEADER).build());
    }

    @Test
    void encodes_a_header_only_response() throws Exception {
        assertThat(FakeCall.parseOnly(encoder.header(call, 9), CompactionResponse.parser()))
                .isEqualTo(CompactionResponse.newBuilder().setHeader(HEADER).build());
    }

    @Test
    void encodes_range_with_and_without_values() throws Exception {
        try (MvccStore store = TestStore.open(directory)) {
            WriteTxn txn = store.begin();
            txn.put(bytes("a"), ByteBuffer.wrap(bytes("1")), 0);
            txn.put(bytes("b"), ByteBuffer.wrap(new byte[5000]), 7);
            txn.put(bytes("c"), ByteBuffer.allocate(0), 0);
            txn.end();
            store.commit(1, 1);
            store.publish();
            RangeQuery query = RangeQuery.range(bytes("a"), new byte[1]).withLimit(2);
            for (boolean keysOnly : List.of(false, true)) {
                RangeResult result = store.range(query);
                RangeResponse.Builder expected = RangeResponse.newBuilder()
                        .setHeader(HEADER)
                        .setMore(true)
                        .setCount(3);
                for (var view : result.kvs()) {
                    KeyValue kv = KeyValue.parseFrom(view.encoded());
                    expected.addKvs(keysOnly ? kv.toBuilder().clearValue().build() : kv);
                }
                var response = encoder.range(call, 9, result, keysOnly);
                assertThat(response.readableBytes())
                        .isLessThanOrEqualTo((int) KvEncoder.maxRangeBytes(result, keysOnly));
                assertThat(FakeCall.parseOnly(response, RangeResponse.parser())).isEqualTo(expected.build());
                RangeQuery equivalent =
                        new RangeQuery(query.key(), query.end(), 0, 2, keysOnly, false, query.filter(), query.sort());
                try (RangeCursor cursor = store.cursor(equivalent, new ResponseBudget(0))) {
                    assertThat(FakeCall.parseOnly(encoder.range(call, 9, cursor), RangeResponse.parser()))
                            .isEqualTo(expected.build());
                }
            }
            assertThat(FakeCall.parseOnly(
                            encoder.range(call, 9, store.range(query.withCountOnly()), false), RangeResponse.parser()))
                    .isEqualTo(RangeResponse.newBuilder()
                            .setHeader(HEADER)
                            .setCount(3)
                            .build());
        }
    }

    @Test
    void response_beyond_the_grpc_limit_is_an_error() {
        Status status = LargeResponseSender.tooLarge(LargeResponseSender.MAX_MESSAGE_BYTES + 1);
        assertThat(status.getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        assertThat(status.getDescription())
                .isEqualTo("grpc: trying to send message larger than max (2147483648 vs. 2147483647)");
    }
}
