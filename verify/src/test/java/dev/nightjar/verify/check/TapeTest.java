/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.check;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.ResponseHeader;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import org.junit.jupiter.api.Test;

class TapeTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    private final Tape tape = Tape.begin("nowhere");
    private final TapedStream stream = tape.stream();

    private void put(long revision) {
        tape.written(
                PutRequest.newBuilder().setKey(KEY).build(),
                PutResponse.newBuilder().setHeader(header(revision)).build());
    }

    private void watch() {
        stream.sent(WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                .build());
        stream.got(
                WatchResponse.newBuilder().setHeader(header(1)).setCreated(true).build());
    }

    private void progress(long revision) {
        stream.got(WatchResponse.newBuilder().setHeader(header(revision)).build());
    }

    private static ResponseHeader header(long revision) {
        return ResponseHeader.newBuilder().setRevision(revision).build();
    }

    @Test
    void a_watch_that_was_not_told_of_a_write_is_found() {
        watch();
        put(2);
        progress(2);
        assertThatThrownBy(() -> tape.check(WatchChecks.ALL))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("missing at the end");
    }

    @Test
    void what_was_told_after_a_write_that_nobody_knows_is_not_judged() {
        watch();
        put(3);
        progress(3);
        assertThatCode(() -> tape.check(WatchChecks.ALL)).doesNotThrowAnyException();
    }

    @Test
    void one_revision_belongs_to_one_write() {
        put(2);
        put(2);
        assertThatThrownBy(() -> tape.check(WatchChecks.ALL)).isInstanceOf(AssertionError.class);
    }
}
