/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Watches on many keys that one request deletes. The resulting revision must be delivered completely and in order, in
 * one message or in fragments, by a server with a small heap that keeps serving other clients.
 */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class LargeRevisionWatchTest {
    private static final int KEYS = Integer.getInteger("nightjar.integration.keys", 150_000);

    private static final int STALLED_CLIENTS = 40;
    private static final int STREAMS_PER_CLIENT = 4;
    private static final int LARGE_KEYS = 250;
    private static final int FEW_LARGE_KEYS = 60;

    @RegisterExtension
    final FreshServer fresh;

    LargeRevisionWatchTest(ServerKind kind) {
        fresh = new FreshServer(
                kind, System.getProperty("nightjar.integration.heap", "-Xmx256m"), ManyKeys.MAX_TXN_OPS_FLAG);
    }

    @Test
    void large_revision_is_delivered_in_fragments_with_previous_values() throws Exception {
        var request = WatchCall.prefix(ManyKeys.PREFIX).setPrevKv(true).setFragment(true);
        ManyKeys.write(fresh.api(), KEYS);
        try (ApiClient api = new ApiClient(fresh.server().endpoint());
                WatchCall watch = WatchCall.open(api);
                WatchCall small = WatchCall.open(fresh.api());
                var _ = new Bystander(new ApiClient(fresh.server().endpoint()))) {
            watch.createAndAwait(request);
            small.createAndAwait(WatchCall.key("small"));
            long revision = fresh.api()
                    .kv()
                    .deleteRange(ManyKeys.deleteRequest().build())
                    .getHeader()
                    .getRevision();
            fresh.api().put("small", "value");
            assertThat(small.next().getEventsCount()).isEqualTo(1);
            assertDeleteEvents(watch, revision);
        }
    }

    @Test
    void previous_values_that_do_not_fit_in_the_heap_are_delivered_in_one_response() throws Exception {
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        int keys = fresh.kind().isNightjar() ? 240 : 30;
        var _ = fresh.api().putConcurrently(keys, i -> ApiClient.putRequest("large/%03d".formatted(i), value));
        try (WatchCall watch = WatchCall.open(fresh.api());
                WatchCall withoutPrevKv = WatchCall.open(fresh.api())) {
            watch.createAndAwait(WatchCall.prefix("large/").setPrevKv(true));
            withoutPrevKv.createAndAwait(WatchCall.prefix("large/"));
            long revision = deleteLargeKeys();
            assertThat(withoutPrevKv.next().getEventsCount()).isEqualTo(keys);
            WatchResponse response = watch.next();
            assertThat(response.getEventsCount()).isEqualTo(keys);
            assertThat(response.getEventsList())
                    .allMatch(event -> event.getPrevKv().getValue().equals(value));
            watch.createAndAwait(WatchCall.prefix("large/").setPrevKv(true).setStartRevision(revision));
            assertThat(watch.next().getEventsCount()).isEqualTo(keys);
        }
    }

    @Test
    void large_previous_values_are_not_retained_with_recent_history() throws Exception {
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        try (WatchCall watch = WatchCall.open(fresh.api())) {
            watch.createAndAwait(WatchCall.prefix("large/").setPrevKv(true));
            for (int i = 0; i < LARGE_KEYS; i++) {
                var _ = fresh.api().put(ByteString.copyFromUtf8("large/" + i), value);
                assertThat(watch.next().getEventsCount()).isEqualTo(1);
            }
            for (int i = 0; i < LARGE_KEYS; i++) {
                var _ = fresh.api().delete("large/" + i);
                assertThat(watch.next().getEvents(0).getPrevKv().getValue()).isEqualTo(value);
            }
        }
    }

    /** Each watcher's response arrives whole. Create and cancel responses arrive between or after them. */
    @Test
    void large_response_delays_only_its_own_stream() throws Exception {
        int keys = 50_000;
        ManyKeys.write(fresh.api(), keys);
        try (WatchCall watch = WatchCall.open(fresh.api())) {
            watch.createAndAwait(WatchCall.prefix(ManyKeys.PREFIX).setWatchId(1).setPrevKv(true));
            watch.createAndAwait(WatchCall.prefix(ManyKeys.PREFIX).setWatchId(2));
            watch.createAndAwait(WatchCall.key("small").setWatchId(3));
            long revision = fresh.api()
                    .kv()
                    .deleteRange(ManyKeys.deleteRequest().build())
                    .getHeader()
                    .getRevision();
            fresh.api().put("small", "value");
            watch.create(WatchCall.key("new").setWatchId(4));
            watch.cancel(3);
            Map<Long, Integer> events = new HashMap<>();
            Set<Long> created = new HashSet<>();
            boolean canceled = false;
            while (!canceled
                    || !created.contains(4L)
                    || events.getOrDefault(1L, 0) + events.getOrDefault(2L, 0) < 2 * keys) {
                WatchResponse response = watch.next();
                canceled |= response.getCanceled();
                if (response.getCreated()) {
                    created.add(response.getWatchId());
                }
                events.merge(response.getWatchId(), response.getEventsCount(), Integer::sum);
                assertThat(response.getEventsList())
                        .allMatch(event ->
                                event.getKv().getModRevision() == revision + (response.getWatchId() == 3 ? 1 : 0));
            }
            assertThat(events).containsEntry(1L, keys).containsEntry(2L, keys);
            fresh.api().put("new", "value");
            assertThat(watch.next().getWatchId()).isEqualTo(4);
        }
    }

    @Test
    void stalled_streams_with_large_previous_values_do_not_starve_a_reader() throws Exception {
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        var _ = fresh.api().putConcurrently(FEW_LARGE_KEYS, i -> ApiClient.putRequest("large/" + i, value));
        long revision = deleteLargeKeys();
        WatchCreateRequest.Builder request =
                WatchCall.prefix("large/").setPrevKv(true).setStartRevision(revision);
        List<ApiClient> clients = new ArrayList<>();
        List<WatchCall> stalled = new ArrayList<>();
        try (WatchCall watch = WatchCall.open(fresh.api())) {
            for (int i = 0; i < STALLED_CLIENTS; i++) {
                ApiClient client = new ApiClient(fresh.server().endpoint());
                clients.add(client);
                for (int j = 0; j < STREAMS_PER_CLIENT; j++) {
                    WatchCall call = WatchCall.openUnread(client);
                    stalled.add(call);
                    call.create(request);
                }
            }
            Await.until(
                    "watchers",
                    Duration.ofSeconds(60),
                    () -> ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_watcher_total") == stalled.size());
            watch.createAndAwait(request);
            assertThat(watch.next().getEventsCount()).isEqualTo(FEW_LARGE_KEYS);
        } finally {
            stalled.forEach(WatchCall::close);
            clients.forEach(ApiClient::close);
        }
    }

    /** Deletes all large keys and returns the revision. */
    private long deleteLargeKeys() {
        ByteString prefix = ByteString.copyFromUtf8("large/");
        return fresh.api()
                .kv()
                .deleteRange(ManyKeys.deleteRequest()
                        .setKey(prefix)
                        .setRangeEnd(ApiClient.prefixEnd(prefix))
                        .build())
                .getHeader()
                .getRevision();
    }

    private static void assertDeleteEvents(WatchCall watch, long revision) {
        int next = 0;
        WatchResponse response;
        do {
            response = watch.next();
            for (Event event : response.getEventsList()) {
                boolean matches = event.getType() == Event.EventType.DELETE
                        && event.getKv().getKey().equals(ManyKeys.key(next))
                        && event.getKv().getModRevision() == revision
                        && event.getPrevKv().getValue().equals(ManyKeys.VALUE);
                if (!matches) {
                    throw new AssertionError("expected the deletion of key " + next + " but got " + event);
                }
                next++;
            }
        } while (response.getFragment());
        assertThat(next).isEqualTo(KEYS);
    }
}
