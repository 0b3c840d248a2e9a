/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.MethodDescriptor;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.BytesCall;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import io.grpc.Metadata;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@OnEveryServer
class MalformedRequestTest {
    /** A length-delimited field that declares five bytes but has only one. */
    private static final byte[] TRUNCATED_MESSAGE = {0x0a, 5, 'a'};

    @RegisterExtension
    final FreshServer fresh;

    MalformedRequestTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    /** The request must not reach the Raft log either, where it would be replayed on every restart. */
    @Test
    void every_method_rejects_an_unparsable_request() {
        for (MethodDescriptor method : RandomCalls.METHODS) {
            Status status = BytesCall.start(
                            fresh.api().channel(),
                            method,
                            new Metadata(),
                            Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS),
                            List.of(TRUNCATED_MESSAGE))
                    .join()
                    .status();
            if (status.getCode() != Status.Code.UNIMPLEMENTED) {
                assertThat(status.getCode()).as(method.getFullName()).isEqualTo(Status.Code.INTERNAL);
                assertThat(status.getDescription()).as(method.getFullName()).contains("unmarshal");
            }
        }
        assertThat(fresh.api().put("a", "1")).isEqualTo(2);
    }
}
