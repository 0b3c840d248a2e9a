/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.ClusterSize;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.WatchCall;
import dev.nightjar.verify.fault.Latencies;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Slow or numerous watchers must not delay writers. On etcd the results are logged but not asserted. */
@OnEveryServer(ClusterSize.ONE)
@Tag("timing")
class WatchIsolationTest {
    private static final Logger LOG = LoggerFactory.getLogger(WatchIsolationTest.class);

    /** More history than the server caches in memory, so the oldest revisions are read from disk. */
    private static final int REVISIONS = 30_000;

    private static final int SLOW_WATCHES = 3;
    private static final int ROUNDS = 7;
    private static final int PUTS = 100;

    /** Tolerated slowdown relative to the baseline. An absolute bound covers very small baselines. */
    private static final int MAX_SLOWDOWN = 3;

    private static final double PUT_SLACK_MILLIS = 25;

    private static final int HOT_STREAMS = 10;
    private static final int WATCHES_PER_STREAM = 1_000;
    private static final int HOT_PUTS = 50;
    private static final double HOT_PUT_SLACK_MILLIS = 5;

    private static final int OVERLAPPING_WATCHES = 1000;

    @RegisterExtension
    final FreshServer fresh;

    WatchIsolationTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    /** Compares the median round, so that a brief load spike on the machine does not fail the test. */
    @Test
    void put_is_not_delayed_by_unsynced_watchers() {
        ByteString value = ByteString.copyFrom(new byte[1200]);
        var _ = fresh.api().putConcurrently(REVISIONS, i -> ApiClient.putRequest("k/" + i % 1000, value));
        List<Latencies> baseline = new ArrayList<>();
        List<Latencies> contended = new ArrayList<>();
        for (int round = 0; round < ROUNDS; round++) {
            baseline.add(timePuts(() -> {}));
            try (ApiClient slow = new ApiClient(fresh.server().endpoint())) {
                List<WatchCall> calls = new ArrayList<>();
                for (int i = 0; i < SLOW_WATCHES; i++) {
                    WatchCall call = WatchCall.openUnread(slow);
                    calls.add(call);
                    call.create(WatchCall.allKeys().setStartRevision(2));
                }
                contended.add(timePuts(() -> calls.forEach(call -> call.read(1))));
                assertThat(ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_slow_watcher_total"))
                        .as("unsynced watchers")
                        .isGreaterThanOrEqualTo(SLOW_WATCHES);
            }
        }
        double baselineMillis = medianP99Millis(baseline);
        double contendedMillis = medianP99Millis(contended);
        LOG.info(
                "{}: baseline p99 put latency {} ms; with {} slow watchers {} ms",
                fresh.kind(),
                Math.round(baselineMillis),
                SLOW_WATCHES,
                Math.round(contendedMillis));
        if (fresh.kind().isNightjar()) {
            assertThat(contendedMillis).isLessThan(Math.max(MAX_SLOWDOWN * baselineMillis, PUT_SLACK_MILLIS));
        }
    }

    /** Times a series of puts, running {@code interleaved} five times in between. */
    private Latencies timePuts(Runnable interleaved) {
        Latencies latencies = new Latencies();
        for (int i = 0; i < PUTS; i++) {
            if (i % (PUTS / 5) == 0) {
                interleaved.run();
            }
            latencies.time(() -> fresh.api().put("other", "value"));
        }
        return latencies;
    }

    private static double medianP99Millis(List<Latencies> rounds) {
        return rounds.stream()
                .map(round -> round.percentileMillis(99))
                .sorted()
                .toList()
                .get(rounds.size() / 2);
    }

    @Test
    void put_is_not_delayed_by_ten_thousand_watchers_of_another_key() {
        Latencies baseline = new Latencies();
        Latencies contended = new Latencies();
        Latencies fanOut = new Latencies();
        try (ApiClient watchClient = new ApiClient(fresh.server().endpoint())) {
            List<WatchCall> calls = new ArrayList<>();
            for (int i = 0; i < HOT_STREAMS; i++) {
                WatchCall call = WatchCall.open(watchClient);
                calls.add(call);
                for (int j = 0; j < WATCHES_PER_STREAM; j++) {
                    call.create(WatchCall.prefix("hot/"));
                }
                var _ = call.until(response -> response.getWatchId() == WATCHES_PER_STREAM - 1);
            }
            for (int i = 0; i < HOT_PUTS; i++) {
                baseline.time(() -> fresh.api().put("other", "value"));
                fanOut.time(() -> {
                    fresh.api().put("hot/key", "value");
                    contended.time(() -> fresh.api().put("other", "value"));
                    calls.forEach(call -> call.events(WATCHES_PER_STREAM));
                });
            }
        }
        LOG.info(
                "{}: baseline put latency {}; fan-out to 10,000 watchers {}; puts during fan-out {}",
                fresh.kind(),
                baseline,
                fanOut,
                contended);
        if (fresh.kind().isNightjar()) {
            assertThat(contended.percentileMillis(50))
                    .isLessThan(MAX_SLOWDOWN * baseline.percentileMillis(50) + HOT_PUT_SLACK_MILLIS);
        }
    }

    @Test
    void put_is_not_delayed_by_a_large_delete_with_overlapping_watchers() throws Exception {
        assertNotDelayedByDelete(10_000);
    }

    /** This delete is small enough to be cached in recent history. */
    @Test
    void put_is_not_delayed_by_a_medium_delete_with_overlapping_watchers() throws Exception {
        assertNotDelayedByDelete(4_500);
    }

    /** Each watch starts at a different key and is open-ended, so most keys match many watchers. */
    private void assertNotDelayedByDelete(int keys) throws Exception {
        var _ = fresh.api().putConcurrently(keys, i -> ApiClient.putRequest("k/%05d".formatted(i), ByteString.EMPTY));
        Latencies baseline = new Latencies();
        Latencies contended = new Latencies();
        try (ApiClient watchClient = new ApiClient(fresh.server().endpoint());
                WatchCall call = WatchCall.open(watchClient)) {
            int events = 0;
            for (int i = 0; i < OVERLAPPING_WATCHES; i++) {
                int first = i * (keys / OVERLAPPING_WATCHES);
                call.create(WatchCall.key("k/%05d".formatted(first)).setRangeEnd(ApiClient.ZERO));
                events += keys - first;
            }
            var _ = call.until(response -> response.getWatchId() == OVERLAPPING_WATCHES - 1);
            for (int i = 0; i < HOT_PUTS; i++) {
                baseline.time(() -> fresh.api().put("a", "value"));
            }
            AtomicInteger remainingEvents = new AtomicInteger(events);
            Thread reader = Thread.ofVirtual().start(() -> {
                while (remainingEvents.get() > 0) {
                    remainingEvents.addAndGet(-call.next().getEventsCount());
                }
            });
            var _ = fresh.api()
                    .kv()
                    .deleteRange(DeleteRangeRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("k/"))
                            .setRangeEnd(ApiClient.ZERO)
                            .build());
            while (reader.isAlive()) {
                contended.time(() -> fresh.api().put("a", "value"));
            }
            assertThat(remainingEvents.get()).isZero();
        }
        LOG.info(
                "{}: baseline put latency {}; during fan-out of {} deletes {}",
                fresh.kind(),
                baseline,
                keys,
                contended);
        if (fresh.kind().isNightjar()) {
            assertThat(contended.percentileMillis(99))
                    .isLessThan(MAX_SLOWDOWN * baseline.percentileMillis(99) + PUT_SLACK_MILLIS);
        }
    }
}
