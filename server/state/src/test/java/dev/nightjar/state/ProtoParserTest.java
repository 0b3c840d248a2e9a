/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Named.named;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.WireFormat;
import com.sun.management.ThreadMXBean;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.state.ProtoParser.TooManyElementsException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

@Tag("full")
class ProtoParserTest {
    private static final int TWO_MB = 2_000_000;

    /** Groups with field number 15, nested 50 deep. */
    private static final String GROUPS = "{".repeat(50) + "|".repeat(50);

    private static final RequestOp PUT = RequestOp.newBuilder()
            .setRequestPut(PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")))
            .build();

    /** Half the stack size of a server thread. */
    private static final long STACK_BYTES = 512 << 10;

    @Test
    void maximum_nesting_parses_on_a_small_stack() throws Exception {
        TxnRequest request = onSmallStack(nested(ProtoParser.MAX_NESTED_TXNS));
        int levels = 0;
        while (request.getSuccess(0).hasRequestTxn()) {
            request = request.getSuccess(0).getRequestTxn();
            levels++;
        }
        assertThat(levels).isEqualTo(ProtoParser.MAX_NESTED_TXNS);
        assertThat(request.getSuccess(0)).isEqualTo(PUT);
    }

    @Test
    void deeper_nesting_is_rejected_as_malformed() throws Exception {
        for (int levels : new int[] {ProtoParser.MAX_NESTED_TXNS + 1, 1000, 100_000}) {
            byte[] body = nested(levels);
            assertThatThrownBy(() -> onSmallStack(body))
                    .as("%d", levels)
                    .hasCauseInstanceOf(InvalidProtocolBufferException.class);
        }
    }

    static Stream<Named<ByteString>> unknownFields() {
        return Stream.of(
                named("nested groups", fill(GROUPS)),
                named("flat groups", fill("{|")),
                named("varints", fill("x\1")),
                named("empty strings", fill("z\0")),
                named("a known number as a group", fill("\13\14")),
                named("a known number as a varint", fill("\10\1")));
    }

    @ParameterizedTest
    @MethodSource("unknownFields")
    void unknown_fields_are_discarded_at_every_level_without_allocation(ByteString unknown) throws Throwable {
        TxnRequest expected = TxnRequest.newBuilder().addSuccess(PUT).build();
        ByteString inPut = field(2, field(2, PUT.getRequestPut().toByteString().concat(unknown)));

        for (ByteString request : List.of(expected.toByteString().concat(unknown), inPut)) {
            ByteBuffer bytes = ByteBuffer.wrap(request.toByteArray());
            assertAllocatesLittle(() -> assertThat(ProtoParser.parseRequest(TxnRequest.parser(), bytes))
                    .isEqualTo(expected));
            assertAllocatesLittle(() ->
                    assertThat(ProtoParser.parse(TxnRequest.parser(), bytes)).isEqualTo(expected));
        }
    }

    static Stream<Arguments> floods() {
        return Stream.of(
                arguments(named("compares", TxnRequest.parser()), fill("\n\0")),
                arguments(named("nested operations", TxnRequest.parser()), field(2, field(4, fill("\22\0")))),
                arguments(named("merged operations", TxnRequest.parser()), field(2, fill("\22\0"))),
                arguments(named("packed filters", WatchRequest.parser()), field(1, field(5, fill("\1")))),
                arguments(named("unpacked filters", WatchRequest.parser()), field(1, fill("(\1"))),
                arguments(named("merged watches", WatchRequest.parser()), fill("\n\2(\1")),
                arguments(named("peer URLs", MemberAddRequest.parser()), fill("\n\1a")));
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("floods")
    void too_many_elements_are_rejected_before_they_are_allocated(Parser<? extends Message> parser, ByteString request)
            throws Throwable {
        ByteBuffer bytes = ByteBuffer.wrap(request.toByteArray());

        assertAllocatesLittle(() -> assertThatThrownBy(() -> ProtoParser.parseRequest(parser, bytes))
                .isInstanceOf(TooManyElementsException.class));
    }

    @Test
    void limit_counts_compares_and_operations_and_does_not_apply_to_the_log() throws Exception {
        TxnRequest.Builder inner = TxnRequest.newBuilder()
                .addCompare(Compare.getDefaultInstance())
                .addSuccess(PUT)
                .addFailure(PUT);
        TxnRequest request = TxnRequest.newBuilder()
                .addSuccess(RequestOp.newBuilder().setRequestTxn(inner))
                .build();
        ByteBuffer bytes = ByteBuffer.wrap(request.toByteArray());

        assertThat(ProtoParser.parseRequest(TxnRequest.parser(), bytes, 4)).isEqualTo(request);
        assertThatThrownBy(() -> ProtoParser.parseRequest(TxnRequest.parser(), bytes, 3))
                .isInstanceOf(TooManyElementsException.class);
        assertThat(ProtoParser.parse(
                                TxnRequest.parser(),
                                fill("\n\0").substring(0, 100_000).toByteArray())
                        .getCompareCount())
                .isEqualTo(50_000);
    }

    @Test
    void groups_are_skipped_up_to_the_depth_limit() throws Exception {
        assertThat(onSmallStack(groups(514))).isEqualTo(TxnRequest.getDefaultInstance());
        assertThatThrownBy(() -> onSmallStack(groups(515))).hasCauseInstanceOf(InvalidProtocolBufferException.class);
        assertThatThrownBy(() -> onSmallStack(groups(1_000_000)))
                .hasCauseInstanceOf(InvalidProtocolBufferException.class);
    }

    private static byte[] groups(int depth) {
        return ("{".repeat(depth) + "|".repeat(depth)).getBytes(StandardCharsets.US_ASCII);
    }

    private static void assertAllocatesLittle(Executable parse) throws Throwable {
        parse.execute(); // loads classes and descriptors
        var threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long before = threads.getCurrentThreadAllocatedBytes();
        parse.execute();
        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(TWO_MB / 10);
    }

    private static ByteString fill(String unit) {
        return ByteString.copyFrom(unit.repeat(TWO_MB / unit.length()), StandardCharsets.US_ASCII);
    }

    private static ByteString field(int number, ByteString content) {
        return UnknownFieldSet.newBuilder()
                .mergeLengthDelimitedField(number, content)
                .build()
                .toByteString();
    }

    private static TxnRequest onSmallStack(byte[] body) throws Exception {
        var task = new FutureTask<>(() -> ProtoParser.parseRequest(TxnRequest.parser(), ByteBuffer.wrap(body), 1000));
        new Thread(null, task, "small stack", STACK_BYTES).start();
        return task.get();
    }

    /** Encodes a put nested in the given number of transactions, from the inside out to avoid recursion. */
    private static byte[] nested(int levels) throws IOException {
        // Headers are collected innermost first, because each contains the length of everything after it.
        int size = TxnRequest.newBuilder().addSuccess(PUT).build().getSerializedSize();
        var headers = new ArrayList<byte[]>();
        for (int i = 0; i < levels; i++) {
            for (int field : new int[] {RequestOp.REQUEST_TXN_FIELD_NUMBER, TxnRequest.SUCCESS_FIELD_NUMBER}) {
                var header = new ByteArrayOutputStream();
                CodedOutputStream out = CodedOutputStream.newInstance(header);
                out.writeTag(field, WireFormat.WIRETYPE_LENGTH_DELIMITED);
                out.writeUInt32NoTag(size);
                out.flush();
                headers.add(header.toByteArray());
                size += header.size();
            }
        }
        var whole = new ByteArrayOutputStream(size);
        for (byte[] header : headers.reversed()) {
            whole.write(header);
        }
        TxnRequest.newBuilder().addSuccess(PUT).build().writeTo(whole);
        return whole.toByteArray();
    }
}
