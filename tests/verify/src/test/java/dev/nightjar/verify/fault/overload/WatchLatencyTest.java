/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.ClusterSize;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.SecurityMode;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.WatchCall;
import dev.nightjar.verify.fault.Latencies;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watch latency on a TLS connection that is saturated by large reads. On etcd the results are logged but not asserted.
 */
@OnEveryServer(ClusterSize.ONE)
@Tag("timing")
class WatchLatencyTest {
    private static final Logger LOG = LoggerFactory.getLogger(WatchLatencyTest.class);

    private static final int READERS = 12;
    private static final int LARGE_KEYS = 10;
    private static final int READS = 150;

    /** On a slow machine, an event may instead take as long as one of the reads. */
    private static final double MAX_EVENT_MILLIS = 1_000;

    @RegisterExtension
    final FreshServer fresh;

    WatchLatencyTest(ServerKind kind) {
        fresh = new FreshServer(kind, SecurityMode.TLS);
    }

    @Test
    void large_reads_do_not_delay_events_on_the_same_connection() throws Exception {
        ByteString value = ByteString.copyFrom(new byte[1 << 20]);
        var _ = fresh.api().putConcurrently(LARGE_KEYS, i -> ApiClient.putRequest("large/" + i, value));
        var large = WatchCall.prefix("large/");
        RangeRequest all = RangeRequest.newBuilder()
                .setKey(large.getKey())
                .setRangeEnd(large.getRangeEnd())
                .build();
        AtomicInteger reads = new AtomicInteger();
        Latencies events = new Latencies();
        long startNanos = System.nanoTime();
        try (ApiClient shared = new ApiClient(
                        fresh.server().endpoint(), fresh.certificates().client("reader"));
                WatchCall watch = WatchCall.open(shared);
                ExecutorService readers = Executors.newFixedThreadPool(READERS)) {
            var _ = watch.createAndAwait(WatchCall.key("small"));
            List<Future<?>> running = new ArrayList<>();
            for (int i = 0; i < READERS; i++) {
                running.add(readers.submit(() -> {
                    while (reads.get() < READS) {
                        assertThat(shared.kv().range(all).getKvsCount()).isEqualTo(LARGE_KEYS);
                        reads.incrementAndGet();
                    }
                }));
            }
            while (reads.get() < READS) {
                events.time(() -> {
                    fresh.api().put("small", "value");
                    assertThat(watch.next().getEventsCount()).isEqualTo(1);
                });
            }
            for (Future<?> reader : running) {
                reader.get();
            }
        }
        double readMillis = (System.nanoTime() - startNanos) / 1e6 * READERS / READS;
        LOG.info(
                "{}: put-to-event latency {}; concurrent 10 MiB reads take {} ms",
                fresh.kind(),
                events,
                Math.round(readMillis));
        if (fresh.kind().isNightjar()) {
            assertThat(events.percentileMillis(99)).isLessThan(Math.max(MAX_EVENT_MILLIS, readMillis));
        }
    }
}
