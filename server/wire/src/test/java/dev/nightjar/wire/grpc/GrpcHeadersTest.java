/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2Headers;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class GrpcHeadersTest {

    private static final Metadata.Key<byte[]> BINARY = Metadata.Key.of("x-bin", Metadata.BINARY_BYTE_MARSHALLER);

    @Test
    void timeouts_are_parsed_in_all_units() {
        assertThat(GrpcHeaders.parseTimeoutNanos("7n")).isEqualTo(7);
        assertThat(GrpcHeaders.parseTimeoutNanos("7u")).isEqualTo(7_000);
        assertThat(GrpcHeaders.parseTimeoutNanos("7m")).isEqualTo(7_000_000);
        assertThat(GrpcHeaders.parseTimeoutNanos("7S")).isEqualTo(TimeUnit.SECONDS.toNanos(7));
        assertThat(GrpcHeaders.parseTimeoutNanos("7M")).isEqualTo(TimeUnit.MINUTES.toNanos(7));
        assertThat(GrpcHeaders.parseTimeoutNanos("7H")).isEqualTo(TimeUnit.HOURS.toNanos(7));
        assertThat(GrpcHeaders.parseTimeoutNanos("0n")).isZero();
        assertThat(GrpcHeaders.parseTimeoutNanos("99999999H")).isEqualTo(Long.MAX_VALUE);
    }

    @Test
    void invalid_timeouts_are_malformed() {
        for (String text : new String[] {"", "n", "7", "7x", "123456789n", "-1S", "1.5S", "+1S", " 1S"}) {
            assertThat(GrpcHeaders.parseTimeoutNanos(text)).as(text).isEqualTo(GrpcHeaders.MALFORMED_TIMEOUT);
        }
    }

    @Test
    void binary_metadata_is_read_with_and_without_padding_and_in_lists() {
        Http2Headers headers =
                new DefaultHttp2Headers().add("x-bin", "AAE=, AAE,").add("x-bin", "/w");
        assertThat(GrpcHeaders.readMetadata(headers).getAll(BINARY))
                .containsExactly(new byte[] {0, 1}, new byte[] {0, 1}, new byte[0], new byte[] {-1});
    }

    @Test
    void invalid_base64_is_reported_with_its_header() {
        Http2Headers headers = new DefaultHttp2Headers().add("x-bin", "not base64!");
        assertThatThrownBy(() -> GrpcHeaders.readMetadata(headers))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("malformed binary metadata \"not base64!\" in header \"x-bin\"");
    }

    @Test
    void reserved_headers_are_not_metadata() {
        Http2Headers headers = new DefaultHttp2Headers()
                .path("/x")
                .add("content-type", "application/grpc")
                .add("grpc-timeout", "1S")
                .add("te", "trailers")
                .add("x$y", "no metadata name")
                .add("user-agent", "test");
        assertThat(GrpcHeaders.readMetadata(headers).keys()).containsExactly("user-agent");
    }

    @Test
    void metadata_cannot_forge_a_status() {
        var metadata = new Metadata();
        metadata.put(Metadata.Key.of("grpc-status", Metadata.ASCII_STRING_MARSHALLER), "0");
        metadata.put(Metadata.Key.of("x-other", Metadata.ASCII_STRING_MARSHALLER), "1");
        Http2Headers end = GrpcHeaders.trailers(Status.ABORTED, metadata);
        assertThat(end.getAll("grpc-status")).hasSize(1).first().hasToString("10");
        assertThat(end.get("x-other")).hasToString("1");
    }

    @Test
    void status_description_is_percent_encoded_as_utf8() {
        assertThat(GrpcHeaders.percentEncode("a b~%\n\u00e9\u20ac").toString()).isEqualTo("a b~%25%0A%C3%A9%E2%82%AC");
    }

    @Test
    void only_grpc_content_types_match() {
        Map.of(
                        "application/grpc", true,
                        "application/grpc+proto", true,
                        "application/grpc; charset=x", true,
                        "application/grpc-web", false,
                        "application/grp", false,
                        "application/json", false)
                .forEach((type, grpc) ->
                        assertThat(GrpcHeaders.isGrpc(type)).as(type).isEqualTo(grpc));
    }
}
