/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Status;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the fragmentation of large watch responses. */
@OnEveryServer
class WatchFragmentTest {
    /** The default request size limit (1.5 MiB) plus 512 KiB. */
    private static final int MAX_FRAGMENT_BYTES = 2 << 20;

    private static final int VALUE_BYTES = 1 << 20;

    @RegisterExtension
    final FreshServer fresh;

    WatchFragmentTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void history_of_large_values_is_fragmented_within_the_size_limit() {
        putLarge(10);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("big").setStartRevision(1).setFragment(true));
            List<WatchResponse> fragments = call.events(10);
            assertThat(fragments).hasSizeGreaterThan(1).allSatisfy(WatchFragmentTest::assertWithinSizeLimit);
            assertOneResponse(fragments);
            assertThat(revisions(fragments)).containsExactly(2L, 3L, 4L, 5L, 6L, 7L, 8L, 9L, 10L, 11L);
        }
    }

    /** Previous values make the single revision exceed the fragment size limit. */
    @Test
    void large_revision_is_split_if_fragmentation_is_enabled() {
        putInOneTxn(12, 100 << 10);
        putInOneTxn(12, 100 << 10);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var watch = WatchCall.prefix("big").setPrevKv(true).setFragment(true);
            var _ = call.createAndAwait(watch.setStartRevision(3));
            List<WatchResponse> fragments = call.events(12);
            assertThat(fragments).hasSizeGreaterThan(1).allSatisfy(WatchFragmentTest::assertWithinSizeLimit);
            assertOneResponse(fragments);
            assertThat(revisions(fragments)).hasSize(12).containsOnly(3L);
        }
    }

    private static void assertOneResponse(List<WatchResponse> fragments) {
        assertThat(fragments.stream().map(WatchResponse::getFragment).toList().reversed())
                .as("the fragment flag is set on all but the last fragment")
                .startsWith(false)
                .containsOnlyOnce(false);
        assertThat(fragments.stream()
                        .map(fragment -> fragment.getHeader().getRevision())
                        .distinct())
                .hasSize(1);
    }

    private static void assertWithinSizeLimit(WatchResponse fragment) {
        assertThat(fragment.getWatchId()).isZero();
        assertThat(fragment.getEventsCount() == 1 || fragment.getSerializedSize() < MAX_FRAGMENT_BYTES)
                .isTrue();
    }

    private static List<Long> revisions(List<WatchResponse> fragments) {
        return fragments.stream()
                .flatMap(fragment -> fragment.getEventsList().stream())
                .map(event -> event.getKv().getModRevision())
                .toList();
    }

    @Test
    void revision_is_not_split_if_fragmentation_is_disabled() {
        putInOneTxn(12, 100 << 10);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.prefix("big").setStartRevision(1));
            WatchResponse response = call.next();
            assertThat(response.getEventsCount()).isEqualTo(12);
            assertThat(response.getFragment()).isFalse();
        }
    }

    @Test
    void event_above_the_size_limit_is_sent_whole_in_its_own_fragment() {
        ByteString value = ByteString.copyFrom(new byte[3 * (1 << 19) - 1024]);
        for (int i = 0; i < 3; i++) {
            fresh.api().put(ByteString.copyFromUtf8("big"), value);
        }
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var watch = WatchCall.key("big").setPrevKv(true).setFragment(true);
            var _ = call.createAndAwait(watch.setStartRevision(1));
            List<WatchResponse> fragments = call.events(3);
            assertThat(fragments).hasSize(3);
            assertThat(fragments.getLast().getSerializedSize()).isGreaterThan(MAX_FRAGMENT_BYTES);
            assertThat(revisions(fragments)).containsExactly(2L, 3L, 4L);
        }
    }

    /** etcd batches up to 1,000 revisions into one response, which exceeds this client's receive limit. */
    @Test
    void client_with_a_4_mib_receive_limit_replays_a_larger_history_without_fragmentation() {
        for (int i = 0; i < 4; i++) {
            putInOneTxn(12, 100 << 10);
        }
        try (ApiClient small = new ApiClient(fresh.server().endpoint(), 4 << 20);
                WatchCall call = WatchCall.open(small)) {
            var _ = call.createAndAwait(WatchCall.prefix("big").setStartRevision(2));
            if (fresh.kind().isNightjar()) {
                assertThat(call.events(48)).allSatisfy(response -> {
                    assertThat(response.getFragment()).isFalse();
                    assertThat(response.getEventsCount() % 12).isZero();
                });
            } else {
                assertThat(call.awaitEnd().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
            }
        }
    }

    @Test
    void fragments_are_not_interleaved_with_other_responses() {
        putLarge(6);
        try (WatchCall call = WatchCall.open(fresh.api())) {
            for (int i = 0; i < 4; i++) {
                call.create(WatchCall.key("big").setStartRevision(1).setFragment(true));
            }
            call.create(WatchCall.key("small"));
            long fragmentedWatchId = -1;
            int events = 0;
            while (events < 24) {
                WatchResponse response = call.next();
                if (fragmentedWatchId >= 0) {
                    assertThat(response.getWatchId())
                            .as("the next fragment belongs to the same watch")
                            .isEqualTo(fragmentedWatchId);
                    assertThat(response.getEventsCount()).isPositive();
                }
                fragmentedWatchId = response.getFragment() ? response.getWatchId() : -1;
                events += response.getEventsCount();
                fresh.api().put("small", "");
                call.requestProgress();
                events -= (int) response.getEventsList().stream()
                        .filter(event -> event.getKv().getKey().equals(ByteString.copyFromUtf8("small")))
                        .count();
            }
        }
    }

    private void putLarge(int count) {
        for (int i = 0; i < count; i++) {
            fresh.api().put(ByteString.copyFromUtf8("big"), ByteString.copyFrom(new byte[VALUE_BYTES]));
        }
    }

    private void putInOneTxn(int keys, int size) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < keys; i++) {
            txn.addSuccess(RequestOp.newBuilder()
                    .setRequestPut(PutRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("big" + i))
                            .setValue(ByteString.copyFrom(new byte[size]))));
        }
        var _ = fresh.api().kv().txn(txn.build());
    }
}
