/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.StatusException;
import io.netty.buffer.Unpooled;
import java.util.Base64;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JsonRequestParserTest {
    private static Message parse(Message prototype, String json) throws StatusException {
        return JsonRequestParser.parse(Unpooled.copiedBuffer(json, UTF_8), prototype);
    }

    @ParameterizedTest
    @ValueSource(strings = {"\\n", "\\r\\n", "\\u000a", "\n"})
    void base64_may_be_wrapped_at_any_depth(String lineBreak) throws StatusException {
        for (int size : new int[] {1, 57, 58, 200, 20_000}) {
            byte[] value = new byte[size];
            new Random(size).nextBytes(value);
            String wrapped = (Base64.getMimeEncoder().encodeToString(value) + "\r\n").replace("\r\n", lineBreak);
            String put = "{\"value\":\"" + wrapped + "\",\"lease\":9007199254740993,\"unknown\":[1]}";
            TxnRequest.Builder txn = TxnRequest.newBuilder();
            PutRequest expected = txn.addSuccessBuilder()
                    .getRequestTxnBuilder()
                    .addFailureBuilder()
                    .getRequestPutBuilder()
                    .setValue(ByteString.copyFrom(value))
                    .setLease(9007199254740993L)
                    .build();

            assertThat(parse(PutRequest.getDefaultInstance(), put)).isEqualTo(expected);
            assertThat(parse(
                            TxnRequest.getDefaultInstance(),
                            "{\"success\":[{\"requestTxn\":{\"failure\":[{\"request_put\":" + put + "}]}}]}"))
                    .isEqualTo(txn.build());
        }
    }

    @Test
    void text_keeps_its_line_breaks_and_base64_admits_nothing_else() throws StatusException {
        assertThat(parse(AuthenticateRequest.getDefaultInstance(), "{\"name\":\"a\\nb\"}"))
                .isEqualTo(AuthenticateRequest.newBuilder().setName("a\nb").build());
        assertThatThrownBy(() -> parse(PutRequest.getDefaultInstance(), "{\"value\":\"YQ\\t==\"}"))
                .hasMessageContaining("malformed request");
    }
}
