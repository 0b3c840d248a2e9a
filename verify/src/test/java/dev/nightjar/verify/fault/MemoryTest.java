/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.api.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.WatchRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.Members;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.WatchCall;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What watches and leases cost the server's process. The bounds are Nightjar's; on etcd the figures are only told.
 * Before each measure the process is asked to give back what it does not need, so that garbage is not counted as cost.
 */
@OnEveryServer(Members.ONE)
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class MemoryTest {
    private static final Logger LOG = LoggerFactory.getLogger(MemoryTest.class);
    private static final String WATCHERS = "etcd_debugging_mvcc_watcher_total";
    private static final long MEBIBYTE = 1 << 20;

    private static final int STREAMS = 100;
    private static final int WATCHES_OF_A_STREAM = 1_000;
    private static final long IDLE_WATCHES_BOUND = 60 * MEBIBYTE;

    /** What closed watches may leave in the heap: tables that grew and are kept for the next ones. */
    private static final long HEAP_REST_BOUND = 8 * MEBIBYTE;

    /**
     * What the first crowd may leave of the resident memory: besides tables, code that was loaded and compiled
     * meanwhile.
     */
    private static final long FIRST_REST_BOUND = 30 * MEBIBYTE;

    /** What a further crowd may leave, for which the code is there already. */
    private static final long NEXT_REST_BOUND = 8 * MEBIBYTE;

    /** So often the process is asked to give back what closed watches held. */
    private static final int MOST_COLLECTIONS = 4;

    private static final int UNREAD_STREAMS = 50;
    private static final int VALUE = 64 << 10;
    private static final int PUTS = 400;

    /** For each stream: what the server queues (1 MiB), and the window of the connection that is full. */
    private static final long UNREAD_STREAM_BOUND = 2 * MEBIBYTE;

    private static final int HISTORY_STREAMS = 60;
    private static final int HISTORY_PUTS = 320;
    private static final long HISTORY_BOUND = 300 * MEBIBYTE;

    private static final long LEASE_SECONDS = 100_000;
    private static final int LEASES = 100_000;

    /** Bytes: the lease, its number, its place in the table. Kept twice it would be 180. */
    private static final long LEASE_BOUND = 130;

    private static final int MILLION = 1_000_000;
    private static final long MILLION_BOUND = 200_000_000;

    /** So that the heap's least size is resident from the start, and not counted as cost of whoever fills it first. */
    private static final String TOUCHED = "-XX:+AlwaysPreTouch";

    @RegisterExtension
    final FreshServer fresh;

    MemoryTest(ServerKind kind) {
        fresh = new FreshServer(kind, TOUCHED);
    }

    @Test
    void idle_watches_cost_little_and_give_it_back() {
        crowd(1, 100);
        long before = settled().residentBytes();
        OptionalLong heapBefore = fresh.server().liveHeapBytes();
        long first = crowd(STREAMS, WATCHES_OF_A_STREAM) - before;
        long between = settledBelow(before + FIRST_REST_BOUND);
        long second = crowd(STREAMS, WATCHES_OF_A_STREAM) - between;
        long rest = settledBelow(between + NEXT_REST_BOUND) - between;
        long heapRest = fresh.server().liveHeapBytes().orElse(0) - heapBefore.orElse(0);
        LOG.info(
                "{}: 100,000 idle watches on 100 streams add {} KiB and leave {} KiB when they are closed; the second time {} and {} KiB; {} KiB are left in the heap",
                fresh.kind(),
                first >> 10,
                (between - before) >> 10,
                second >> 10,
                rest >> 10,
                heapRest >> 10);
        if (fresh.kind().isNightjar()) {
            assertThat(first).isLessThan(IDLE_WATCHES_BOUND);
            assertThat(between - before).isLessThan(FIRST_REST_BOUND);
            assertThat(second).isLessThan(IDLE_WATCHES_BOUND);
            assertThat(rest).isLessThan(NEXT_REST_BOUND);
            assertThat(heapRest).isLessThan(HEAP_REST_BOUND);
        }
    }

    /** Creates watches, measures the resident bytes of the server, and closes them. */
    private long crowd(int streams, int watches) {
        List<WatchCall> calls = new ArrayList<>();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            create(api, calls, streams, watches);
            long resident = settled().residentBytes();
            calls.forEach(WatchCall::close);
            awaitWatchers(0);
            return resident;
        }
    }

    private void create(ApiClient api, List<WatchCall> calls, int streams, int watches) {
        for (int i = 0; i < streams; i++) {
            WatchCall call = WatchCall.open(api);
            calls.add(call);
            for (int j = 0; j < watches; j++) {
                call.create(WatchCall.key("/registry/pods/namespace-%d/pod-%d".formatted(i, j)));
            }
            for (int j = 0; j < watches; j++) {
                assertThat(call.next().getCreated()).isTrue();
            }
        }
        awaitWatchers(streams * watches);
    }

    private void awaitWatchers(int count) {
        Await.until(
                count + " watches", Duration.ofSeconds(60), () -> ServerHttp.metric(fresh.server(), WATCHERS) == count);
    }

    @Test
    void a_lease_is_small() {
        grant(1, 1000);
        var _ = settled();
        long before = fresh.server().liveHeapBytes().orElse(0);
        grant(1001, LEASES);
        var _ = settled();
        long cost = (fresh.server().liveHeapBytes().orElse(0) - before) / LEASES;
        LOG.info("{}: a lease takes {} bytes of the heap", fresh.kind(), cost);
        if (fresh.kind().isNightjar()) {
            assertThat(cost).isLessThan(LEASE_BOUND);
        }
    }

    /** Takes minutes. */
    @Test
    @Tag("figures")
    void a_million_leases_take_less_than_200_megabytes() {
        grant(1, 1000);
        long before = settled().residentBytes();
        grant(1001, MILLION);
        long cost = settledBelow(before + MILLION_BOUND) - before;
        LOG.info("{}: {} leases add {} KiB", fresh.kind(), MILLION, cost >> 10);
        if (fresh.kind().isNightjar()) {
            assertThat(cost).isLessThan(MILLION_BOUND);
        }
    }

    private void grant(int firstId, int count) {
        ArrayDeque<ListenableFuture<LeaseGrantResponse>> answers = new ArrayDeque<>();
        for (int id = firstId; id < firstId + count; id++) {
            answers.add(fresh.api()
                    .asyncLease()
                    .leaseGrant(LeaseGrantRequest.newBuilder()
                            .setID(id)
                            .setTTL(LEASE_SECONDS)
                            .build()));
            if (answers.size() == 1000) {
                var _ = Futures.getUnchecked(answers.remove());
            }
        }
        answers.forEach(Futures::getUnchecked);
    }

    @Test
    void a_client_that_stops_reading_costs_its_budget_and_no_more() {
        puts(PUTS);
        long before = settled().anonymousBytes();
        puts(PUTS);
        long writes = settled().anonymousBytes() - before;
        List<ApiClient> clients = new ArrayList<>();
        List<WatchCall> calls = new ArrayList<>();
        try {
            for (int i = 0; i < UNREAD_STREAMS; i++) {
                ApiClient client = new ApiClient(fresh.server().endpoint());
                clients.add(client);
                WatchCall call = WatchCall.openUnread(client);
                calls.add(call);
                call.send(WatchRequest.newBuilder()
                        .setCreateRequest(WatchCall.key("big"))
                        .build());
            }
            awaitWatchers(UNREAD_STREAMS);
            before = settled().anonymousBytes();
            puts(PUTS);
            long unread = settled().anonymousBytes() - before - writes;
            LOG.info(
                    "{}: {} MiB of events for each of {} streams that are not read add {} KiB to the server ({} KiB without them)",
                    fresh.kind(),
                    (long) PUTS * VALUE / MEBIBYTE,
                    UNREAD_STREAMS,
                    unread >> 10,
                    writes >> 10);
            if (fresh.kind().isNightjar()) {
                assertThat(unread).isLessThan(UNREAD_STREAMS * UNREAD_STREAM_BOUND);
            }
        } finally {
            calls.forEach(WatchCall::close);
            clients.forEach(ApiClient::close);
        }
    }

    /** Bytes that the process holds just then, with its garbage: that is what the machine has to bear. */
    @Test
    void a_long_history_that_is_not_read_costs_little() {
        puts(HISTORY_PUTS);
        long before = settled().anonymousBytes();
        List<ApiClient> clients = new ArrayList<>();
        List<WatchCall> calls = new ArrayList<>();
        try {
            for (int i = 0; i < HISTORY_STREAMS; i++) {
                ApiClient client = new ApiClient(fresh.server().endpoint());
                clients.add(client);
                WatchCall call = WatchCall.openUnread(client);
                calls.add(call);
                call.create(WatchCall.key("big").setStartRevision(2));
            }
            for (WatchCall call : calls) {
                call.read(2);
                assertThat(call.next().getCreated()).isTrue();
                assertThat(call.next().getEventsCount()).isPositive();
            }
            long growth = ServerMemory.of(fresh.server()).anonymousBytes() - before;
            LOG.info(
                    "{}: {} streams that do not read 20 MiB of history add {} MiB",
                    fresh.kind(),
                    HISTORY_STREAMS,
                    growth >> 20);
            if (fresh.kind().isNightjar()) {
                assertThat(growth).isLessThan(HISTORY_BOUND);
            }
        } finally {
            calls.forEach(WatchCall::close);
            clients.forEach(ApiClient::close);
        }
    }

    private void puts(int count) {
        PutRequest put = ApiClient.putRequest("big", ByteString.copyFrom(new byte[VALUE]));
        var _ = fresh.api().hurry(count, _ -> put);
    }

    /**
     * Resident bytes when the process has given back enough, which may take more than one collection; or else the last.
     */
    private long settledBelow(long bound) {
        long resident = settled().residentBytes();
        for (int asked = 1; asked < MOST_COLLECTIONS && resident >= bound; asked++) {
            LOG.info("{}: {} KiB are resident after {} collections", fresh.kind(), resident >> 10, asked);
            resident = settled().residentBytes();
        }
        return resident;
    }

    private ServerMemory settled() {
        fresh.server().settleMemory();
        return ServerMemory.of(fresh.server());
    }
}
