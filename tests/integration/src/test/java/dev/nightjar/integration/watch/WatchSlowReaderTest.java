/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.check.Operation;
import dev.nightjar.integration.support.check.StreamLog;
import dev.nightjar.integration.support.check.WatchLog;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests clients that stop reading. Their watches may fall behind or be canceled by a compaction, but never skip events.
 */
@OnEveryServer
@Tag("overload")
class WatchSlowReaderTest {
    private static final String END_KEY = "k/end";

    @RegisterExtension
    final FreshServer fresh;

    private final ServerKind kind;
    private final History history = new History();
    private final StreamLog log = new StreamLog();

    WatchSlowReaderTest(ServerKind kind) {
        this.kind = kind;
        fresh = new FreshServer(kind);
    }

    @Test
    void reader_that_resumes_receives_every_event_once() {
        try (WatchCall call = WatchCall.openUnread(fresh.api())) {
            create(call, 30);
            putValues(600, 10_000);
            readAll(call);
        }
        fresh.kind().watchChecks().assertNoViolations(List.of(log), history);
        assertThat(log.watches()).hasSize(30).noneMatch(WatchLog::isCanceled);
    }

    @Test
    void reading_in_bursts_between_writes_yields_no_duplicates() {
        try (WatchCall call = WatchCall.openUnread(fresh.api())) {
            create(call, 100);
            for (int burst = 0; burst < 5; burst++) {
                putValues(100, 1_000);
                readSome(call, 500);
            }
            readAll(call);
        }
        fresh.kind().watchChecks().assertNoViolations(List.of(log), history);
        assertThat(log.watches()).hasSize(100).noneMatch(WatchLog::isCanceled);
    }

    @Test
    void reader_behind_a_compaction_gets_a_gapless_prefix_and_at_most_one_cancellation() {
        try (WatchCall call = WatchCall.openUnread(fresh.api())) {
            create(call, 5);
            // Exceeds the server's in-memory cache of recent events.
            putValues(2000, 32_000);
            fresh.api().compact(history.revision() - 10);
            history.recordCompaction(history.revision() - 10);
            readAll(call);
        }
        fresh.kind().watchChecks().assertNoViolations(List.of(log), history);
        assertThat(log.watches()).hasSize(5).allMatch(watch -> watch.isCanceled() == kind.isEtcd());
    }

    /** The events exceed Nightjar's in-memory history, but fit into etcd's queue for the stream. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void paused_reader_loses_nothing_to_compactions_and_a_defragmentation(boolean prevKv) {
        ByteString value = ByteString.copyFrom(new byte[500_000]);
        try (WatchCall call = WatchCall.openUnread(fresh.api())) {
            call.read(1);
            long first =
                    call.createAndAwait(watch().setPrevKv(prevKv)).getHeader().getRevision() + 1;
            for (int i = 1; i <= 100; i++) {
                long revision = fresh.api().put(ByteString.copyFromUtf8("k/"), value);
                if (i % 5 == 0) {
                    fresh.api()
                            .kv()
                            .compact(CompactionRequest.newBuilder()
                                    .setRevision(revision)
                                    .setPhysical(true)
                                    .build());
                }
            }
            fresh.api().maintenance().defragment(DefragmentRequest.getDefaultInstance());

            call.read(100);
            for (long revision = first; revision < first + 100; revision++) {
                WatchResponse response = call.next();
                assertThat(response.getCompactRevision()).isZero();
                assertThat(response.getHeader().getRevision()).isEqualTo(revision);
                assertThat(response.getEventsCount()).isOne();
                assertThat(response.getEvents(0).getKv().getValue().size()).isEqualTo(value.size());
            }
        }
    }

    /** The responses total several gigabytes, so they are checked as they arrive instead of being recorded. */
    @Test
    void many_unread_watches_behind_a_compaction_have_no_gaps() {
        int watches = 100;
        long[] lastRevisions = new long[watches];
        try (WatchCall call = WatchCall.openUnread(fresh.api())) {
            call.read(watches);
            for (int i = 0; i < watches; i++) {
                lastRevisions[i] = call.createAndAwait(watch()).getHeader().getRevision();
            }
            ByteString value = ByteString.copyFrom(new byte[2_000]);
            long last = fresh.api().putConcurrently(5_000, i -> ApiClient.putRequest("k/" + i % 100, value));
            fresh.api().compact(last - 10);
            call.read(100);
            for (int open = watches; open > 0; call.read(1)) {
                WatchResponse response = call.next();
                int id = (int) response.getWatchId();
                for (Event event : response.getEventsList()) {
                    assertThat(event.getKv().getModRevision()).isEqualTo(++lastRevisions[id]);
                }
                if (response.getCanceled()) {
                    assertThat(response.getCompactRevision()).isEqualTo(last - 10);
                    assertThat(lastRevisions[id]).isLessThan(last - 11);
                    lastRevisions[id] = Long.MAX_VALUE - 1; // any further event fails the check above
                }
                open -= lastRevisions[id] >= last ? 1 : 0;
            }
            fresh.api().put("other", "");
            assertThat(call.nextWithin(Duration.ofMillis(300))).isEmpty();
        }
    }

    @Test
    void watches_of_a_stalled_reader_count_as_slow_until_it_catches_up() {
        try (WatchCall call = WatchCall.openUnread(fresh.api())) {
            create(call, 10);
            putValues(300, 10_000);
            awaitSlowWatchers(10);
            readAll(call);
            awaitSlowWatchers(0);
        }
    }

    private void awaitSlowWatchers(int count) {
        Await.until(
                count + " slow watchers",
                Duration.ofSeconds(60),
                () -> ServerHttp.metric(fresh.server(), "etcd_debugging_mvcc_slow_watcher_total") == count);
    }

    @Test
    void pending_event_is_delivered_after_its_revision_is_compacted() {
        putValues(1, 10);
        try (WatchCall call = WatchCall.openUnread(fresh.api())) {
            create(call, 1);
            putValues(400, 20_000);
            long deleted = history.revision() + 1;
            var _ = fresh.api().delete("k/0");
            history.apply(deleted, Operation.delete("k/0"));
            putValues(1, 10);
            fresh.api().compact(history.revision());
            history.recordCompaction(history.revision());
            readAll(call);
        }
        fresh.kind().watchChecks().assertNoViolations(List.of(log), history);
        assertThat(log.watches().getFirst().events())
                .filteredOn(event -> event.getType() == Event.EventType.DELETE)
                // etcd omits a previous value that is compacted when the event is sent, or cancels the watch instead.
                .hasSizeBetween(kind.isEtcd() ? 0 : 1, 1)
                .allMatch(event -> kind.isEtcd() || event.getPrevKv().getValue().size() == 20_000);
    }

    @Test
    void stalled_reader_does_not_block_other_streams() {
        try (WatchCall stalled = WatchCall.openUnread(fresh.api());
                WatchCall call = WatchCall.open(fresh.api())) {
            for (int i = 0; i < 10; i++) {
                stalled.create(WatchCall.prefix("k/"));
            }
            var watch = watch();
            log.onCreateRequest(watch.build());
            call.create(watch);
            log.accept(call.next());
            for (int i = 0; i < 300; i++) {
                putValues(1, 10_000);
                log.accept(call.next());
            }
        }
        fresh.kind().watchChecks().assertNoViolations(List.of(log), history);
        assertThat(log.watches().getFirst().events()).hasSize(300);
    }

    /** Creates watches and reads only their created responses. */
    private void create(WatchCall call, int count) {
        for (int i = 0; i < count; i++) {
            var watch = watch();
            log.onCreateRequest(watch.build());
            call.create(watch);
            call.read(1);
            log.accept(call.next());
        }
    }

    private static WatchCreateRequest.Builder watch() {
        return WatchCall.prefix("k/").setPrevKv(true);
    }

    private void putValues(int count, int size) {
        for (int i = 0; i < count; i++) {
            ByteString key = ByteString.copyFromUtf8("k/" + i % 5);
            byte[] bytes = new byte[size];
            bytes[0] = (byte) i;
            ByteString value = ByteString.copyFrom(bytes);
            history.apply(fresh.api().put(key, value), new Operation.Put(key, value));
        }
    }

    /** Reads up to {@code count} responses. There may be fewer if events are batched. */
    private void readSome(WatchCall call, int count) {
        call.read(count);
        for (int i = 0; i < count; i++) {
            var response = call.nextWithin(Duration.ofMillis(300));
            if (response.isEmpty()) {
                return;
            }
            log.accept(response.get());
        }
    }

    /** Writes a final key and reads until every watch has received it or is canceled. */
    private void readAll(WatchCall call) {
        long end = fresh.api().put(END_KEY, "");
        history.apply(end, Operation.put(END_KEY, ""));
        call.read(Integer.MAX_VALUE);
        while (!log.watches().stream().allMatch(watch -> watch.isCanceled() || watch.lastKnownRevision() == end)) {
            WatchResponse response = call.next();
            log.accept(response);
        }
    }
}
