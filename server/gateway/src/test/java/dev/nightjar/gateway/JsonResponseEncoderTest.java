/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.MethodDescriptor;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JsonResponseEncoderTest {
    private static final RangeResponse THREE = RangeResponse.newBuilder()
            .setHeader(ResponseHeader.newBuilder().setRevision(9))
            .addKvs(KeyValue.newBuilder().setKey(ByteString.copyFromUtf8("a")))
            .addKvs(KeyValue.newBuilder().setKey(ByteString.copyFromUtf8("b")).setVersion(2))
            .addKvs(KeyValue.newBuilder().setKey(ByteString.copyFromUtf8("c")))
            .setMore(true)
            .setCount(7)
            .build();

    private static final String JSON_OF_THREE = "{\"header\":{\"revision\":\"9\"},\"kvs\":[{\"key\":\"YQ==\"},"
            + "{\"key\":\"Yg==\",\"version\":\"2\"},{\"key\":\"Yw==\"}],\"more\":true,\"count\":\"7\"}";

    private static ByteBuf framed(Message... messages) {
        ByteBuf all = Unpooled.buffer();
        for (Message message : messages) {
            byte[] bytes = message.toByteArray();
            all.writeByte(0).writeInt(bytes.length).writeBytes(bytes);
        }
        return all;
    }

    private static JsonResponseEncoder encoder() {
        return new JsonResponseEncoder(RangeResponse.getDescriptor(), "<", ">");
    }

    @Test
    void consecutive_messages_are_encoded() {
        ByteBuf out = Unpooled.buffer();
        encoder().write(framed(THREE, RangeResponse.getDefaultInstance(), THREE), out);
        assertThat(out.toString(StandardCharsets.UTF_8))
                .isEqualTo("<" + JSON_OF_THREE + "><{}><" + JSON_OF_THREE + ">");
    }

    @Test
    void output_is_independent_of_how_the_input_is_split() {
        ByteBuf complete = framed(THREE);
        for (int first = 0; first < complete.readableBytes(); first++) {
            for (int second = first; second < complete.readableBytes(); second++) {
                JsonResponseEncoder encoder = encoder();
                ByteBuf out = Unpooled.buffer();
                ByteBuf in = Unpooled.buffer();
                for (ByteBuf part : List.of(
                        complete.slice(0, first),
                        complete.slice(first, second - first),
                        complete.slice(second, complete.readableBytes() - second))) {
                    encoder.write(in.writeBytes(part), out);
                    assertThat(in.readableBytes()).as("unconsumed bytes").isLessThan(16);
                }
                assertThat(encoder.isInMessage()).isFalse();
                assertThat(out.toString(StandardCharsets.UTF_8))
                        .as("split at %s and %s", first, second)
                        .isEqualTo("<" + JSON_OF_THREE + ">");
            }
        }
    }

    @Test
    void partial_value_is_encoded_before_the_rest_arrives() {
        ByteBuf in = framed(THREE.toBuilder()
                .addKvs(KeyValue.newBuilder().setValue(ByteString.copyFrom(new byte[3000])))
                .build());
        JsonResponseEncoder encoder = encoder();
        ByteBuf out = Unpooled.buffer();
        encoder.write(in.readSlice(1000), out);
        assertThat(out.toString(StandardCharsets.UTF_8)).contains("\"value\":\"" + "A".repeat(1000));
        assertThat(encoder.isInMessage()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 9, 10, -1, -10, Long.MAX_VALUE, Long.MIN_VALUE})
    void integers_are_written_with_or_without_a_sign_as_their_type_says(long value) {
        ByteBuf out = Unpooled.buffer();
        new JsonResponseEncoder(ResponseHeader.getDescriptor(), "", "")
                .write(
                        framed(ResponseHeader.newBuilder()
                                .setClusterId(value)
                                .setRevision(value)
                                .build()),
                        out);
        assertThat(out.toString(StandardCharsets.UTF_8))
                .isEqualTo("{\"cluster_id\":\"" + Long.toUnsignedString(value) + "\",\"revision\":\"" + value + "\"}");
    }

    /** Builds a message with every field set to an edge case, and three elements in repeated fields. */
    private static Message full(Descriptor type, int depth) {
        DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
        for (FieldDescriptor field : type.getFields()) {
            boolean nested = field.getJavaType() == FieldDescriptor.JavaType.MESSAGE;
            if (nested && depth == 0) {
                continue;
            }
            for (int i = 0; i < (field.isRepeated() ? 3 : 1); i++) {
                Object value = nested ? full(field.getMessageType(), depth - 1) : value(field, i);
                if (field.isRepeated()) {
                    message.addRepeatedField(field, value);
                } else {
                    message.setField(field, value);
                }
            }
        }
        return message.build();
    }

    private static Object value(FieldDescriptor field, int i) {
        return switch (field.getJavaType()) {
            case INT -> -1;
            case LONG -> Long.MIN_VALUE + field.getNumber();
            case BOOLEAN -> true;
            case STRING -> List.of("\"\\/\n\u0001<\u00e9\ud83d\ude00", "", "b").get(i);
            case BYTE_STRING -> ByteString.copyFrom(new byte[2 * i]);
            case ENUM -> field.getEnumType().getValues().getLast();
            default -> throw new IllegalArgumentException(field.getFullName());
        };
    }

    private static Object prototype(MethodDescriptor.Marshaller<?> marshaller) {
        return Objects.requireNonNull(((MethodDescriptor.PrototypeMarshaller<?>) marshaller).getMessagePrototype());
    }

    @Test
    void every_api_response_matches_protobufs_json_format() throws InvalidProtocolBufferException {
        JsonFormat.Printer printer = JsonFormat.printer().preservingProtoFieldNames();
        for (MethodDescriptor<?, ?> method : Route.METHODS.values()) {
            Descriptor type = ((Message) prototype(method.getResponseMarshaller())).getDescriptorForType();
            for (int depth = 0; depth < 4; depth++) {
                Message message = full(type, depth);
                ByteBuf out = Unpooled.buffer();
                new JsonResponseEncoder(type, "", "").write(framed(message), out);
                assertThat(JsonParser.parseString(out.toString(StandardCharsets.UTF_8)))
                        .isEqualTo(JsonParser.parseString(printer.print(message)));
            }
        }
    }
}
