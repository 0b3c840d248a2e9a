/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import org.junit.jupiter.api.Test;

class TrafficRecorderTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    private final TrafficRecorder recorder = TrafficRecorder.start("nowhere");
    private final RecordedStream stream = recorder.newStream();

    private void put(long revision) {
        recorder.onUnaryCall(
                PutRequest.newBuilder().setKey(KEY).build(),
                PutResponse.newBuilder().setHeader(header(revision)).build());
    }

    private void watch() {
        stream.onRequest(WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                .build());
        stream.onResponse(
                WatchResponse.newBuilder().setHeader(header(1)).setCreated(true).build());
    }

    private void progress(long revision) {
        stream.onResponse(WatchResponse.newBuilder().setHeader(header(revision)).build());
    }

    private static ResponseHeader header(long revision) {
        return ResponseHeader.newBuilder().setRevision(revision).build();
    }

    @Test
    void missed_event_is_detected() {
        watch();
        put(2);
        progress(2);
        assertThatThrownBy(() -> recorder.check(WatchChecks.ALL))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("missing at the end");
    }

    @Test
    void responses_after_a_gap_in_the_history_are_not_checked() {
        watch();
        put(3);
        progress(3);
        assertThatCode(() -> recorder.check(WatchChecks.ALL)).doesNotThrowAnyException();
    }

    @Test
    void two_writes_with_the_same_revision_are_detected() {
        put(2);
        put(2);
        assertThatThrownBy(() -> recorder.check(WatchChecks.ALL)).isInstanceOf(AssertionError.class);
    }
}
