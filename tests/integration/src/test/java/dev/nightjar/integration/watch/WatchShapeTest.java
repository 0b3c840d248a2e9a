/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests what etcd's API leaves open but programs rely on: how the events for a client that keeps up are grouped and
 * ordered, and when the other responses arrive.
 */
@OnEveryServer
class WatchShapeTest {
    private static final int WRITERS = 6;
    private static final int WRITES = 300;
    private static final int MAX_WATCHERS = 4;

    /** In revisions. With those in flight, their responses for all watchers fit etcd's queue of 128. */
    private static final int MAX_LAG = 20;

    @RegisterExtension
    final FreshServer fresh;

    /** The highest revision that a writer has seen acknowledged. */
    private final AtomicLong acknowledged = new AtomicLong();

    /** The highest revision that the reader has received. */
    private final AtomicLong received = new AtomicLong();

    WatchShapeTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void two_puts_at_once_never_share_a_response() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            call.createAndAwait(WatchCall.key("k"));
            for (int i = 0; i < 300; i++) {
                fresh.api().putConcurrently(2, _ -> ApiClient.putRequest("k", ApiClient.ZERO));
                assertThat(call.events(2)).hasSize(2);
            }
        }
    }

    @Test
    void leases_that_expire_together_get_one_response_each() throws Exception {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            call.createAndAwait(WatchCall.prefix("k/").addFilters(WatchCreateRequest.FilterType.NOPUT));
            var grants = IntStream.range(0, 20)
                    .mapToObj(_ -> fresh.api()
                            .asyncLease()
                            .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(6).build()))
                    .toList();
            List<PutRequest> puts = new ArrayList<>();
            for (var grant : grants) {
                long lease = grant.get().getID();
                puts.add(ApiClient.putRequest("k/" + lease, ByteString.EMPTY).toBuilder()
                        .setLease(lease)
                        .build());
            }
            fresh.api().putConcurrently(puts.size(), puts::get);

            assertThat(call.events(20)).hasSize(20);
        }
    }

    @Test
    void stream_that_keeps_up_has_etcds_shape_under_random_load() throws Exception {
        long seed = Seeds.seed(1);
        RandomGenerator random = Seeds.generator(seed, WRITERS);
        try (ExecutorService threads = Executors.newFixedThreadPool(WRITERS);
                WatchCall call = WatchCall.open(fresh.api())) {
            Reader reader = new Reader(call);
            reader.create("");
            List<Future<?>> writers = IntStream.range(0, WRITERS)
                    .<Future<?>>mapToObj(i -> threads.submit(() -> write(Seeds.generator(seed, i))))
                    .toList();
            while (!writers.stream().allMatch(Future::isDone)) {
                List<Long> ids =
                        reader.open.keySet().stream().filter(id -> id != 0).toList();
                if (random.nextInt(4) != 0) {
                    reader.requestProgress();
                } else if (ids.size() < MAX_WATCHERS) {
                    reader.create(key(random).substring(0, 1 + random.nextInt(2)));
                } else {
                    reader.cancel(ids.get(random.nextInt(ids.size())));
                }
            }
            for (Future<?> writer : writers) {
                writer.get();
            }
            reader.requestProgress();
            reader.assertSameContent();
        } catch (AssertionError e) {
            throw new AssertionError(Seeds.replayCommand(WatchShapeTest.class, seed), e);
        }
    }

    private static String key(RandomGenerator random) {
        return "abc".charAt(random.nextInt(3)) + Integer.toString(random.nextInt(3));
    }

    private void write(RandomGenerator random) {
        for (int i = 0; i < WRITES; i++) {
            Await.until(
                    "the reader keeps up", Duration.ofMinutes(1), () -> acknowledged.get() - received.get() < MAX_LAG);
            String key = key(random);
            ByteString value = ByteString.copyFrom(new byte[random.nextInt(20) == 0 ? 100_000 : 10]);
            TxnRequest.Builder txn = TxnRequest.newBuilder();
            if (random.nextInt(8) == 0) {
                ByteString prefix = copyFromUtf8(key.substring(0, 1));
                txn.addSuccessBuilder()
                        .getRequestDeleteRangeBuilder()
                        .setKey(prefix)
                        .setRangeEnd(ApiClient.prefixEnd(prefix));
            } else {
                txn.addSuccessBuilder().setRequestPut(ApiClient.putRequest(key, value));
            }
            if (random.nextBoolean()) {
                txn.addSuccessBuilder().setRequestPut(ApiClient.putRequest("d", ByteString.EMPTY));
            }
            acknowledged.accumulateAndGet(
                    fresh.api().kv().txn(txn.build()).getHeader().getRevision(), Math::max);
        }
    }

    private record Watch(String prefix, List<Event> events) {}

    /** Sends one request at a time, and checks all responses up to the one for that request. */
    private final class Reader {
        private final WatchCall call;
        private final Map<Long, Watch> open = new HashMap<>();
        private final List<Watch> all = new ArrayList<>();
        private long streamRevision;
        private long progressRevision;

        /** etcd holds back the events of a new watcher until its created response is sent, so others overtake them. */
        private long unorderedId = -1;

        Reader(WatchCall call) {
            this.call = call;
        }

        void create(String prefix) {
            long before = acknowledged.get();
            call.create(prefix.isEmpty() ? WatchCall.allKeys() : WatchCall.prefix(prefix));
            WatchResponse response = readUpToControlResponse(before);
            assertThat(response.getCreated()).isTrue();
            all.add(new Watch(prefix, new ArrayList<>()));
            unorderedId = fresh.kind().isEtcd() ? response.getWatchId() : -1;
            open.put(response.getWatchId(), all.getLast());
        }

        void cancel(long id) {
            long before = acknowledged.get();
            call.cancel(id);
            assertThat(readUpToControlResponse(before).getCanceled()).isTrue();
            open.remove(id);
        }

        void requestProgress() {
            long before = acknowledged.get();
            call.requestProgress();
            WatchResponse response = readUpToControlResponse(before);
            assertThat(response.getWatchId()).as("one response for the stream").isEqualTo(-1);
            assertThat(response.getHeader().getRevision()).isGreaterThanOrEqualTo(streamRevision);
            progressRevision = response.getHeader().getRevision();
            streamRevision = progressRevision;
        }

        private WatchResponse readUpToControlResponse(long acknowledgedBefore) {
            WatchResponse response = call.next();
            for (; response.getEventsCount() > 0; response = call.next()) {
                long revision = response.getHeader().getRevision();
                assertThat(response.getEventsList())
                        .extracting(event -> event.getKv().getModRevision())
                        .as("one revision, which is in the header")
                        .containsOnly(revision);
                if (response.getWatchId() != unorderedId) {
                    assertThat(revision)
                            .as("revision order")
                            .isGreaterThanOrEqualTo(streamRevision)
                            .isGreaterThan(progressRevision);
                    streamRevision = revision;
                }
                received.accumulateAndGet(revision, Math::max);
                Watch watch = Objects.requireNonNull(open.get(response.getWatchId()), "not created, or canceled");
                watch.events().addAll(response.getEventsList());
            }
            assertThat(response.getHeader().getRevision()).isGreaterThanOrEqualTo(acknowledgedBefore);
            return response;
        }

        /** Asserts that each watch has a gapless part of what the first one has. */
        void assertSameContent() {
            for (Watch watch : all) {
                List<Event> matching = all.getFirst().events().stream()
                        .filter(event -> event.getKv().getKey().startsWith(copyFromUtf8(watch.prefix())))
                        .toList();
                assertThat(Collections.indexOfSubList(matching, watch.events())).isNotNegative();
            }
        }
    }
}
