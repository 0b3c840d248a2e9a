/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests the access patterns of Kubernetes informers: list then watch from the list's revision, and short-lived streams.
 */
@OnEveryServer
@Tag("ecosystem")
class WatchListTest {
    private static final Logger LOG = LoggerFactory.getLogger(WatchListTest.class);
    private static final int WRITERS = 48;
    private static final int KEYS_PER_WRITER = 40;

    /** Heap growth allowed for 10,000 streams. A leak of a few hundred bytes per stream exceeds it. */
    private static final long MAX_HEAP_GROWTH_BYTES = 2 << 20;

    @RegisterExtension
    final FreshServer fresh;

    /** The revision of each acknowledged put, by key. */
    private final Map<ByteString, Long> acknowledged = new ConcurrentHashMap<>();

    WatchListTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    @Test
    void list_then_watch_has_no_gaps_or_duplicates() throws Exception {
        try (ExecutorService writers = Executors.newFixedThreadPool(WRITERS)) {
            List<Future<?>> running = new ArrayList<>();
            for (int writer = 0; writer < WRITERS; writer++) {
                String prefix = "n/" + writer + "/";
                running.add(writers.submit(() -> {
                    for (int i = 0; i < KEYS_PER_WRITER; i++) {
                        acknowledged.put(
                                ByteString.copyFromUtf8(prefix + i), fresh.api().put(prefix + i, ""));
                    }
                }));
            }
            for (int i = 0; i < 5; i++) {
                assertListThenWatchIsComplete();
            }
            for (Future<?> writer : running) {
                writer.get();
            }
        }
        assertThat(list().getCount()).isEqualTo(WRITERS * KEYS_PER_WRITER);
    }

    /** Asserts that a list plus the subsequent events equals a list at the revision of the last event. */
    private void assertListThenWatchIsComplete() {
        RangeResponse list = list();
        List<ByteString> cachedKeys = new ArrayList<>();
        list.getKvsList().forEach(kv -> cachedKeys.add(kv.getKey()));
        long last = list.getHeader().getRevision();
        long target = fresh.api().put("n/fence", "");
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.prefix("n/").setStartRevision(last + 1));
            while (last < target) {
                for (Event event : call.next().getEventsList()) {
                    assertThat(event.getKv().getModRevision()).isGreaterThan(last);
                    last = event.getKv().getModRevision();
                    if (event.getKv().getVersion() == 1) {
                        cachedKeys.add(event.getKv().getKey());
                    }
                }
            }
        }
        RangeRequest atLastRevision =
                listRequest().setRevision(last).setKeysOnly(true).build();
        List<ByteString> expectedKeys = fresh.api().kv().range(atLastRevision).getKvsList().stream()
                .map(kv -> kv.getKey())
                .toList();
        assertThat(cachedKeys).containsExactlyInAnyOrderElementsOf(expectedKeys);
        long reached = last;
        acknowledged.forEach((key, revision) -> {
            if (revision <= reached) {
                assertThat(cachedKeys).contains(key);
            }
        });
        var _ = fresh.api().delete("n/fence");
    }

    private RangeResponse list() {
        return fresh.api().kv().range(listRequest().build());
    }

    private static RangeRequest.Builder listRequest() {
        var range = WatchCall.prefix("n/");
        return RangeRequest.newBuilder().setKey(range.getKey()).setRangeEnd(range.getRangeEnd());
    }

    @Test
    void closed_streams_do_not_leak_memory() {
        openAndCloseStreams(5);
        long before = liveHeapAfterGc();
        openAndCloseStreams(20);
        long growth = liveHeapAfterGc() - before;
        LOG.info("{}: 10,000 closed streams retain {} KiB of heap", fresh.kind(), growth >> 10);
        assertThat(growth).isLessThan(MAX_HEAP_GROWTH_BYTES);
    }

    private void openAndCloseStreams(int rounds) {
        for (int round = 0; round < rounds; round++) {
            List<WatchCall> calls = new ArrayList<>();
            try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
                for (int i = 0; i < 500; i++) {
                    WatchCall call = WatchCall.open(api);
                    calls.add(call);
                    call.create(WatchCall.key("k" + i));
                }
                calls.forEach(call -> assertThat(call.next().getCreated()).isTrue());
                if (round % 2 == 0) {
                    calls.forEach(WatchCall::close);
                }
            }
        }
        Await.until(
                "all streams and watches are removed",
                Duration.ofSeconds(60),
                () -> ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_watcher_total") == 0
                        && ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_watch_stream_total") == 0);
    }

    /** Returns the live heap in bytes after GC, or 0 if the server does not report it. */
    private long liveHeapAfterGc() {
        fresh.server().trimMemory();
        return fresh.server().liveHeapBytes().orElse(0);
    }
}
