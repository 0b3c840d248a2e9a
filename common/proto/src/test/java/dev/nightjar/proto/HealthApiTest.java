/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.proto;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.health.HealthCheckRequest;
import dev.nightjar.proto.health.HealthCheckResponse;
import dev.nightjar.proto.health.HealthCheckResponse.ServingStatus;
import dev.nightjar.proto.health.HealthGrpc;
import org.junit.jupiter.api.Test;

/** Checks the method names and wire format of the health service against the gRPC standard. */
class HealthApiTest {

    @Test
    void methods_have_the_standard_paths() {
        assertThat(HealthGrpc.getCheckMethod().getFullMethodName()).isEqualTo("grpc.health.v1.Health/Check");
        assertThat(HealthGrpc.getWatchMethod().getFullMethodName()).isEqualTo("grpc.health.v1.Health/Watch");
    }

    @Test
    void messages_have_the_standard_encoding() {
        assertThat(HealthCheckRequest.newBuilder().setService("a").build().toByteArray())
                .containsExactly(0x0a, 1, 'a');
        assertThat(HealthCheckResponse.newBuilder()
                        .setStatus(ServingStatus.SERVICE_UNKNOWN)
                        .build()
                        .toByteArray())
                .containsExactly(0x08, 3);
        assertThat(ServingStatus.UNKNOWN.getNumber()).isZero();
        assertThat(ServingStatus.SERVING.getNumber()).isEqualTo(1);
        assertThat(ServingStatus.NOT_SERVING.getNumber()).isEqualTo(2);
    }
}
