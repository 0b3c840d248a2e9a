/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;

/** Assertions on authentication and authorization errors. */
final class AuthAssertions {
    static final String INVALID_TOKEN = "etcdserver: invalid auth token";
    static final String OLD_REVISION = "etcdserver: revision of auth store is old";
    static final String DENIED = "etcdserver: permission denied";

    private AuthAssertions() {}

    static void assertCanRead(ApiClient api, String key) {
        var _ = api.kv().range(range(key));
    }

    /**
     * Asserts that reading the key fails.
     *
     * @param expectedError the status as "CODE: description"
     */
    static void assertCannotRead(ApiClient api, String key, String expectedError) {
        assertThatThrownBy(() -> api.kv().range(range(key))).hasMessage(expectedError);
    }

    private static RangeRequest range(String key) {
        return RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
    }

    /** Asserts that the watch is rejected. Checks the entire cancel reason, because clients match it exactly. */
    static void assertCannotWatch(WatchCall call, WatchCreateRequest.Builder request, String code, String description) {
        WatchResponse response = call.createAndAwait(request);
        assertThat(response.getCanceled()).isTrue();
        assertThat(response.getWatchId()).isEqualTo(-1);
        assertThat(response.getCancelReason()).isEqualTo("rpc error: code = " + code + " desc = " + description);
    }
}
