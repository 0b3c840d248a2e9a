/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest.FilterType;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@OnEveryServer
class LeaseExpiryTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** Long enough to attach keys to a lease on a busy machine. */
    private static final long TTL_SECONDS = 6;

    private static final int LEASE_COUNT = 4000;

    private static final int BATCH_SIZE = 100;

    @RegisterExtension
    final FreshServer fresh;

    LeaseExpiryTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private static PutRequest put(String key, long lease) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setLease(lease)
                .build();
    }

    private static WatchCall watchDeletes(ApiClient api) {
        WatchCall call = WatchCall.open(api);
        call.createAndAwait(WatchCall.allKeys().addFilters(FilterType.NOPUT));
        return call;
    }

    private static List<Event> events(WatchCall call, int count) {
        return call.events(count).stream()
                .flatMap(response -> response.getEventsList().stream())
                .toList();
    }

    @Test
    void keys_are_deleted_when_the_lease_expires_and_not_before() {
        try (WatchCall call = watchDeletes(fresh.api())) {
            long start = System.nanoTime();
            long lease = fresh.api().grant(TTL_SECONDS);
            var _ = fresh.api().kv().put(put("b", lease));
            var _ = fresh.api().kv().put(put("a", lease));
            List<Event> deleted = events(call, 2);
            assertThat(Duration.ofNanos(System.nanoTime() - start))
                    .isGreaterThanOrEqualTo(Duration.ofSeconds(TTL_SECONDS));
            assertThat(deleted)
                    .extracting(event -> event.getKv().getKey().toStringUtf8())
                    .containsExactly("a", "b");
            assertThat(deleted)
                    .extracting(event -> event.getKv().getModRevision())
                    .containsExactly(4L, 4L);
            assertThat(fresh.api().timeToLive(lease)).isEqualTo(-1);
        }
    }

    @Test
    void renewed_lease_does_not_expire() {
        long renewed = fresh.api().grant(TTL_SECONDS);
        long other = fresh.api().grant(TTL_SECONDS + 2);
        var _ = fresh.api().kv().put(put("kept", renewed));
        try (KeepAliveCall call = KeepAliveCall.open(fresh.api())) {
            Await.until("the other lease has expired", TIMEOUT, () -> {
                assertThat(call.renew(renewed)).isEqualTo(TTL_SECONDS);
                return fresh.api().timeToLive(other) == -1;
            });
            assertThat(fresh.api().revision()).isEqualTo(2);
        }
    }

    @Test
    void detached_key_outlives_the_lease() {
        long lease = fresh.api().grant(TTL_SECONDS);
        var _ = fresh.api().kv().put(put("left", lease));
        var _ = fresh.api().kv().put(put("moved", lease));
        var _ = fresh.api().kv().put(put("deleted", lease));
        var _ = fresh.api().put("left", "1");
        var _ = fresh.api().kv().put(put("moved", fresh.api().grant(100)));
        var _ = fresh.api().delete("deleted");
        var _ = fresh.api().put("deleted", "1");
        Await.until("the lease has expired", TIMEOUT, () -> fresh.api().timeToLive(lease) == -1);
        assertThat(fresh.api().revision()).isEqualTo(8);
    }

    @Test
    void revocation_of_many_keys_reaches_a_watcher_as_one_revision() {
        int keys = 5000;
        long lease = fresh.api().grant(600);
        fresh.api().fill(keys, i -> put("k/" + i, lease));
        try (WatchCall call = watchDeletes(fresh.api())) {
            var _ = fresh.api()
                    .lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
            assertThat(events(call, keys))
                    .hasSize(keys)
                    .allMatch(event -> event.getType() == Event.EventType.DELETE)
                    .extracting(event -> event.getKv().getModRevision())
                    .containsOnly(fresh.api().revision());
        }
    }

    /** Grants leases with IDs from 1, in batches, so that each has its key attached well before it expires. */
    private void grantLeases(long ttlSeconds) {
        for (int first = 1; first <= LEASE_COUNT; first += BATCH_SIZE) {
            int start = first;
            List<ListenableFuture<LeaseGrantResponse>> responses = IntStream.range(start, start + BATCH_SIZE)
                    .mapToObj(id -> fresh.api()
                            .asyncLease()
                            .leaseGrant(LeaseGrantRequest.newBuilder()
                                    .setID(id)
                                    .setTTL(ttlSeconds)
                                    .build()))
                    .toList();
            responses.forEach(Futures::getUnchecked);
            var _ = fresh.api().putConcurrently(BATCH_SIZE, i -> put("k" + (start + i), start + i));
        }
    }

    @Test
    void leases_expiring_together_create_one_revision_each() {
        try (WatchCall call = watchDeletes(fresh.api())) {
            grantLeases(TTL_SECONDS);
            Set<Long> revisions = new HashSet<>();
            events(call, LEASE_COUNT)
                    .forEach(event -> revisions.add(event.getKv().getModRevision()));
            assertThat(revisions).hasSize(LEASE_COUNT);
        }
    }

    @Test
    void short_lease_has_its_full_ttl_after_a_kill() {
        long lease = fresh.api().grant(300);
        Await.until("part of the TTL has elapsed", TIMEOUT, () -> fresh.api().timeToLive(lease) <= 295);
        var _ = fresh.api().grant(300); // records the elapsed time
        fresh.server().kill();
        long startNanos = System.nanoTime();
        fresh.server().start();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            long remaining = api.timeToLive(lease);
            long elapsed = Duration.ofNanos(System.nanoTime() - startNanos).toSeconds();
            assertThat(remaining).isBetween(299 - elapsed, 300L);
        }
    }
}
