/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class GrpcHeadersTest {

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
