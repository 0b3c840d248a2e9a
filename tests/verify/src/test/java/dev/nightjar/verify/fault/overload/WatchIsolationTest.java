/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.ClusterSize;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.WatchCall;
import dev.nightjar.verify.fault.Latencies;
import io.grpc.CallOptions;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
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
            latencies.time(() -> fresh.api().put("a", "value"));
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

    @Tag("soak")
    @Test
    void put_is_not_delayed_by_a_large_delete_with_overlapping_watchers() throws Exception {
        assertNotDelayedByDelete(10_000, 3);
    }

    /** This delete is small enough to be cached in recent history. */
    @Test
    void put_is_not_delayed_by_a_medium_delete_with_overlapping_watchers() throws Exception {
        assertNotDelayedByDelete(4_500, ROUNDS);
    }

    /** Compares the median round: the 99th percentile of one round is decided by two or three puts. */
    private void assertNotDelayedByDelete(int keys, int rounds) throws Exception {
        List<Latencies> baseline = new ArrayList<>();
        List<Latencies> contended = new ArrayList<>();
        for (int round = 0; round < rounds; round++) {
            var _ = fresh.api()
                    .putConcurrently(keys, i -> ApiClient.putRequest("k/%05d".formatted(i), ByteString.EMPTY));
            baseline.add(timePuts(() -> {}));
            contended.add(timePutsDuringDelete(keys));
        }
        LOG.info(
                "{}: baseline put latency {}; during fan-out of {} deletes {}",
                fresh.kind(),
                baseline,
                keys,
                contended);
        if (fresh.kind().isNightjar()) {
            assertThat(medianP99Millis(contended))
                    .isLessThan(MAX_SLOWDOWN * medianP99Millis(baseline) + PUT_SLACK_MILLIS);
        }
    }

    /** Each watch starts at a different key and is open-ended, so most keys match many watchers. */
    private Latencies timePutsDuringDelete(int keys) throws Exception {
        try (ApiClient watchClient = new ApiClient(fresh.server().endpoint())) {
            var method = WatchGrpc.getWatchMethod();
            var call = ClientCalls.blockingBidiStreamingCall(
                    watchClient.watch().getChannel(),
                    method.toBuilder(method.getRequestMarshaller(), new EventCounter())
                            .build(),
                    CallOptions.DEFAULT);
            AtomicInteger remainingEvents = new AtomicInteger();
            for (int i = 0; i < OVERLAPPING_WATCHES; i++) {
                int first = i * (keys / OVERLAPPING_WATCHES);
                var create = WatchCall.key("k/%05d".formatted(first)).setRangeEnd(ApiClient.ZERO);
                call.write(WatchRequest.newBuilder().setCreateRequest(create).build());
                assertThat(call.read()).as("events in the create response").isZero();
                remainingEvents.addAndGet(keys - first);
            }
            FutureTask<Integer> reader = new FutureTask<>(() -> {
                while (remainingEvents.get() > 0) {
                    remainingEvents.addAndGet(-call.read(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS));
                }
                return remainingEvents.get();
            });
            Thread.ofVirtual().start(reader);
            var _ = fresh.api()
                    .kv()
                    .deleteRange(DeleteRangeRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("k/"))
                            .setRangeEnd(ApiClient.ZERO)
                            .build());
            Latencies latencies = new Latencies();
            do {
                latencies.time(() -> fresh.api().put("a", "value"));
            } while (!reader.isDone());
            assertThat(reader.get()).isZero();
            return latencies;
        }
    }

    /**
     * Counts the events of a response without decoding them. Millions of decoded events cause long GC pauses in the
     * test's JVM, which would be measured as the server's latency.
     */
    private static final class EventCounter implements MethodDescriptor.Marshaller<Integer> {
        @Override
        public Integer parse(InputStream response) {
            try {
                CodedInputStream fields = CodedInputStream.newInstance(response);
                int events = 0;
                for (int tag = fields.readTag(); tag != 0; tag = fields.readTag()) {
                    if (WireFormat.getTagFieldNumber(tag) == WatchResponse.EVENTS_FIELD_NUMBER) {
                        events++;
                    }
                    fields.skipField(tag);
                }
                return events;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public InputStream stream(Integer events) {
            throw new UnsupportedOperationException("a client does not send responses");
        }
    }
}
