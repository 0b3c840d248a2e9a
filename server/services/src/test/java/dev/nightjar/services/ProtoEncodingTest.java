/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ProtoEncodingTest {
    private final FakeCall call = new FakeCall();

    @Test
    void framed_message_round_trips() throws Exception {
        PutResponse message = PutResponse.newBuilder()
                .setPrevKv(KeyValue.newBuilder().setValue(ByteString.copyFrom(new byte[100_000])))
                .build();
        assertThat(FakeCall.parseOnly(ProtoEncoding.frame(call, message), PutResponse.parser()))
                .isEqualTo(message);
        assertThat(FakeCall.parseOnly(
                        ProtoEncoding.frame(call, PutResponse.getDefaultInstance()), PutResponse.parser()))
                .isEqualTo(PutResponse.getDefaultInstance());
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 1, 127, 128, 16383, 16384, Integer.MAX_VALUE, Long.MAX_VALUE, -1, Long.MIN_VALUE})
    void varints_match_protobuf(long value) throws Exception {
        byte[] expected = new byte[CodedOutputStream.computeUInt64SizeNoTag(value)];
        CodedOutputStream.newInstance(expected).writeUInt64NoTag(value);
        ByteBuf out = Unpooled.buffer();
        ProtoEncoding.writeVarint(out, value);
        byte[] written = new byte[out.readableBytes()];
        out.readBytes(written);
        assertThat(written).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 1, 300, Long.MAX_VALUE})
    void header_has_the_reported_size_and_omits_zero_fields(long number) throws Exception {
        HeaderWriter writer = new HeaderWriter(-2, Long.MIN_VALUE, () -> number);
        ByteBuf out = Unpooled.buffer();
        writer.write(out, number);
        assertThat(out.readableBytes()).isEqualTo(writer.size(number));
        byte[] written = new byte[out.readableBytes()];
        out.readBytes(written);
        ResponseHeader expected = ResponseHeader.newBuilder()
                .setClusterId(-2)
                .setMemberId(Long.MIN_VALUE)
                .setRevision(number)
                .setRaftTerm(number)
                .build();
        assertThat(PutResponse.parseFrom(written).getHeader()).isEqualTo(expected);
        assertThat(writer.message(number)).isEqualTo(expected);
        assertThat(written)
                .isEqualTo(PutResponse.newBuilder().setHeader(expected).build().toByteArray());
    }
}
