/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import org.junit.jupiter.api.Test;

class StreamLogTest {
    private final StreamLog stream = new StreamLog();

    @Test
    void create_responses_are_matched_to_requests_in_order() {
        stream.onCreateRequest(request("a"));
        stream.onCreateRequest(request("b"));
        stream.onCreateRequest(request("c"));
        stream.accept(response(0).setCreated(true).build());
        stream.accept(response(-1).setCreated(true).setCanceled(true).build());
        stream.accept(response(1).setCreated(true).build());
        assertThat(stream.watches()).extracting(WatchLog::request).containsExactly(request("a"), request("c"));
        assertThat(stream.violations()).isEmpty();
    }

    @Test
    void stream_progress_applies_to_every_watch() {
        createWatches(0, 1);
        stream.accept(response(-1).build());
        assertThat(stream.watches())
                .allSatisfy(log -> assertThat(log.deliveries().getLast()).isEqualTo(new Delivery.Progress(7)));
    }

    @Test
    void stream_progress_does_not_apply_to_canceled_watches() {
        createWatches(0, 1);
        stream.accept(response(0).setCanceled(true).build());
        stream.accept(response(-1).build());
        assertThat(stream.watches().get(0).deliveries().getLast()).isEqualTo(new Delivery.Canceled(0));
        assertThat(stream.watches().get(1).deliveries().getLast()).isEqualTo(new Delivery.Progress(7));
    }

    @Test
    void fragments_are_merged() {
        createWatches(0);
        stream.accept(response(0).addEvents(event(2)).setFragment(true).build());
        stream.accept(response(0).addEvents(event(3)).setFragment(true).build());
        stream.accept(response(0).addEvents(event(4)).build());
        assertThat(stream.watches().getFirst().batches()).hasSize(1);
        assertThat(stream.watches().getFirst().events()).containsExactly(event(2), event(3), event(4));
        assertThat(stream.violations()).isEmpty();
    }

    @Test
    void response_between_fragments_is_a_violation() {
        createWatches(0, 1);
        stream.accept(response(0).addEvents(event(2)).setFragment(true).build());
        stream.accept(response(1).addEvents(event(2)).build());
        assertThat(stream.violations()).hasSize(1);
    }

    @Test
    void response_for_an_unknown_watch_is_a_violation() {
        stream.accept(response(5).addEvents(event(2)).build());
        assertThat(stream.violations()).hasSize(1);
    }

    @Test
    void create_response_without_a_request_is_a_violation() {
        stream.accept(response(0).setCreated(true).build());
        assertThat(stream.violations()).hasSize(1);
    }

    @Test
    void events_in_a_canceled_response_are_a_violation() {
        createWatches(0);
        stream.accept(response(0).setCanceled(true).addEvents(event(2)).build());
        assertThat(stream.violations()).hasSize(1);
    }

    @Test
    void cancel_response_that_races_with_a_compaction_is_not_a_second_cancellation() {
        createWatches(0);
        stream.accept(response(0).setCanceled(true).setCompactRevision(5).build());
        stream.onCancelRequest(0);
        stream.accept(response(0).setCanceled(true).build());
        assertThat(stream.watches().getFirst().deliveries())
                .containsExactly(new Delivery.Created(7), new Delivery.Canceled(5));
        stream.accept(response(0).setCanceled(true).build());
        assertThat(stream.watches().getFirst().deliveries()).hasSize(3);
    }

    private void createWatches(long... ids) {
        for (long id : ids) {
            stream.onCreateRequest(request("k" + id));
            stream.accept(response(id).setCreated(true).build());
        }
    }

    private static WatchCreateRequest request(String key) {
        return WatchCreateRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .build();
    }

    private static WatchResponse.Builder response(long id) {
        return WatchResponse.newBuilder()
                .setHeader(ResponseHeader.newBuilder().setRevision(7))
                .setWatchId(id);
    }

    private static Event event(long revision) {
        return Event.newBuilder()
                .setKv(KeyValue.newBuilder().setModRevision(revision))
                .build();
    }
}
