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
import dev.nightjar.integration.support.memory.ServerMemory;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import java.time.Duration;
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
 * The memory footprint of watches. On etcd the results are logged but not asserted. Measurements follow a
 * forced GC, so that garbage is not counted.
 */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("memory")
class MemoryTest {
    private static final Logger LOG = LoggerFactory.getLogger(MemoryTest.class);
    private static final String WATCHERS_METRIC = "etcd_debugging_mvcc_watcher_total";
    private static final long MEBIBYTE = 1 << 20;

    private static final int STREAMS = 100;
    private static final int WATCHES_PER_STREAM = 1_000;
    private static final long MAX_IDLE_WATCHES_BYTES = 60 * MEBIBYTE;

    /** Heap that closed watches may leave behind, in tables that grew and are kept for reuse. */
    private static final long MAX_RETAINED_HEAP_BYTES = 8 * MEBIBYTE;

    /** Resident memory that the first batch of watches may leave behind: tables plus newly loaded and compiled code. */
    private static final long MAX_COLD_RETAINED_BYTES = 30 * MEBIBYTE;

    /** Resident memory that a later batch may leave behind, once the code is warm. */
    private static final long MAX_WARM_RETAINED_BYTES = 8 * MEBIBYTE;

    /** Maximum number of GCs to force while waiting for memory to be returned to the OS. */
    private static final int MAX_COLLECTIONS = 4;

    private static final int VALUE_BYTES = 64 << 10;

    private static final int HISTORY_STREAMS = 60;
    private static final int HISTORY_PUTS = 320;
    private static final long MAX_HISTORY_REPLAY_BYTES = 300 * MEBIBYTE;

    /** Makes the initial heap resident at startup, so that it is not attributed to the first workload. */
    private static final String PRE_TOUCH = "-XX:+AlwaysPreTouch";

    @RegisterExtension
    final FreshServer fresh;

    MemoryTest(ServerKind kind) {
        fresh = new FreshServer(kind, PRE_TOUCH);
    }

    @Test
    void idle_watches_use_little_memory_and_release_it_when_closed() {
        residentBytesWithWatches(1, 100);
        long before = memoryAfterGc().residentBytes();
        OptionalLong heapBefore = fresh.server().liveHeapBytes();
        long first = residentBytesWithWatches(STREAMS, WATCHES_PER_STREAM) - before;
        long between = collectUntilBelow(before + MAX_COLD_RETAINED_BYTES);
        long second = residentBytesWithWatches(STREAMS, WATCHES_PER_STREAM) - between;
        long retained = collectUntilBelow(between + MAX_WARM_RETAINED_BYTES) - between;
        long retainedHeap = fresh.server().liveHeapBytes().orElse(0) - heapBefore.orElse(0);
        LOG.info(
                "{}: 100,000 idle watches on 100 streams add {} KiB and retain {} KiB after closing; second batch {} and {} KiB; retained heap {} KiB",
                fresh.kind(),
                first >> 10,
                (between - before) >> 10,
                second >> 10,
                retained >> 10,
                retainedHeap >> 10);
        if (fresh.kind().isNightjar()) {
            assertThat(first).isLessThan(MAX_IDLE_WATCHES_BYTES);
            assertThat(between - before).isLessThan(MAX_COLD_RETAINED_BYTES);
            assertThat(second).isLessThan(MAX_IDLE_WATCHES_BYTES);
            assertThat(retained).isLessThan(MAX_WARM_RETAINED_BYTES);
            assertThat(retainedHeap).isLessThan(MAX_RETAINED_HEAP_BYTES);
        }
    }

    /** Creates watches, measures the server's resident bytes, closes the watches and returns the measurement. */
    private long residentBytesWithWatches(int streams, int watches) {
        List<WatchCall> calls = new ArrayList<>();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            createWatches(api, calls, streams, watches);
            long resident = memoryAfterGc().residentBytes();
            calls.forEach(WatchCall::close);
            awaitWatchers(0);
            return resident;
        }
    }

    private void createWatches(ApiClient api, List<WatchCall> calls, int streams, int watches) {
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
                count + " watches",
                Duration.ofSeconds(60),
                () -> ServerHttp.metric(fresh.server(), WATCHERS_METRIC) == count);
    }

    /** Measures without a GC, because the machine has to provide memory for the garbage too. */
    @Test
    void stalled_replay_of_a_long_history_uses_bounded_memory() {
        putLargeValues(HISTORY_PUTS);
        long before = memoryAfterGc().anonymousBytes();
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
                    "{}: {} stalled streams with 20 MiB of history each add {} MiB",
                    fresh.kind(),
                    HISTORY_STREAMS,
                    growth >> 20);
            if (fresh.kind().isNightjar()) {
                assertThat(growth).isLessThan(MAX_HISTORY_REPLAY_BYTES);
            }
        } finally {
            calls.forEach(WatchCall::close);
            clients.forEach(ApiClient::close);
        }
    }

    private void putLargeValues(int count) {
        PutRequest put = ApiClient.putRequest("big", ByteString.copyFrom(new byte[VALUE_BYTES]));
        var _ = fresh.api().putConcurrently(count, _ -> put);
    }

    /**
     * Forces GCs until the resident bytes drop below {@code bound} or the attempts run out, and returns the last
     * measurement.
     */
    private long collectUntilBelow(long bound) {
        long resident = memoryAfterGc().residentBytes();
        for (int collections = 1; collections < MAX_COLLECTIONS && resident >= bound; collections++) {
            LOG.info("{}: {} KiB resident after {} collections", fresh.kind(), resident >> 10, collections);
            resident = memoryAfterGc().residentBytes();
        }
        return resident;
    }

    private ServerMemory memoryAfterGc() {
        fresh.server().trimMemory();
        return ServerMemory.of(fresh.server());
    }
}
