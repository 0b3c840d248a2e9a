/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.api.mvccpb.Event;
import dev.nightjar.verify.driver.ClusterSize;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.KeepAliveCall;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.WatchCall;
import dev.nightjar.verify.fault.Latencies;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lease latency under load. On etcd the results are logged but not asserted. */
@OnEveryServer(ClusterSize.ONE)
@Tag("timing")
class LeaseLatencyTest {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseLatencyTest.class);

    private static final int WRITERS = 32;
    private static final int RENEWALS = 300;

    /** On a slow machine, the p99 renewal latency may instead be up to this multiple of the median. */
    private static final int MAX_P99_TO_MEDIAN_RATIO = 10;

    private static final double MAX_RENEWAL_MILLIS = 250;

    private static final int KEYS = 20_000;

    /** On a slow machine, the revocation may instead take as long as writing the keys did. */
    private static final double MAX_REVOCATION_MILLIS = 2_000;

    @RegisterExtension
    final FreshServer fresh;

    LeaseLatencyTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    @Test
    void renewals_are_not_delayed_by_writers() {
        long lease = fresh.api().grant(60);
        AtomicBoolean stopped = new AtomicBoolean();
        Latencies renewals = new Latencies();
        try (ExecutorService writers = Executors.newFixedThreadPool(WRITERS);
                KeepAliveCall call = KeepAliveCall.open(fresh.api())) {
            for (int i = 0; i < WRITERS; i++) {
                String key = "k" + i;
                writers.execute(() -> {
                    while (!stopped.get()) {
                        fresh.api().put(key, "value");
                    }
                });
            }
            try {
                for (int i = 0; i < RENEWALS; i++) {
                    renewals.time(() -> assertThat(call.renew(lease)).isEqualTo(60));
                }
            } finally {
                stopped.set(true);
            }
        }
        LOG.info("{}: renewal latency with {} writers: {}", fresh.kind(), WRITERS, renewals);
        if (fresh.kind().isNightjar()) {
            assertThat(renewals.percentileMillis(99))
                    .isLessThan(Math.max(MAX_RENEWAL_MILLIS, MAX_P99_TO_MEDIAN_RATIO * renewals.percentileMillis(50)));
        }
    }

    @Test
    void revoking_a_lease_with_many_keys_notifies_watchers_promptly() {
        long lease = fresh.api().grant(600);
        Latencies population = new Latencies();
        population.time(() -> fresh.api()
                .fill(
                        KEYS,
                        i -> PutRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8("k/" + i))
                                .setLease(lease)
                                .build()));
        Latencies revocation = new Latencies();
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.prefix("k/").setFragment(true));
            revocation.time(() -> {
                var _ = fresh.api()
                        .lease()
                        .leaseRevoke(
                                LeaseRevokeRequest.newBuilder().setID(lease).build());
                List<WatchResponse> fragments = call.events(KEYS);
                assertThat(fragments.stream().flatMap(fragment -> fragment.getEventsList().stream()))
                        .hasSize(KEYS)
                        .allMatch(event -> event.getType() == Event.EventType.DELETE)
                        .extracting(event -> event.getKv().getModRevision())
                        .containsOnly(fragments.getFirst().getHeader().getRevision());
            });
        }
        LOG.info("{}: {} keys revoked: {}", fresh.kind(), KEYS, revocation);
        if (fresh.kind().isNightjar()) {
            assertThat(revocation.percentileMillis(100))
                    .isLessThan(Math.max(MAX_REVOCATION_MILLIS, population.percentileMillis(100)));
        }
    }
}
