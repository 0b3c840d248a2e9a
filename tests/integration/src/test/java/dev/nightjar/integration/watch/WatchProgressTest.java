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
import dev.nightjar.integration.support.check.WireText;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest.FilterType;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests periodic and requested progress notifications. */
@OnEveryServer
class WatchProgressTest {
    private static final Duration INTERVAL = Duration.ofMillis(200);
    private static final Duration QUIET_PERIOD = Duration.ofMillis(700);

    @RegisterExtension
    final FreshServer fresh;

    WatchProgressTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--watch-progress-notify-interval=" + INTERVAL.toMillis() + "ms").local();
    }

    @Test
    void periodic_progress_is_sent_only_to_watches_with_progress_notify() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo"));
            var _ = call.createAndAwait(WatchCall.key("foo").setProgressNotify(true));
            assertThat(WireText.of(call.next())).isEqualTo("#1 @1 progress");
            fresh.api().put("other", "");
            List<WatchResponse> after =
                    call.until(response -> response.getHeader().getRevision() == 2);
            assertThat(WireText.of(after.getLast())).isEqualTo("#1 @2 progress");
        }
    }

    @Test
    void periodic_progress_is_skipped_after_recent_events() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            long idleSinceNanos = System.nanoTime();
            var _ = call.createAndAwait(WatchCall.key("foo").setProgressNotify(true));
            long end = System.nanoTime() + Duration.ofMillis(1500).toNanos();
            long revision = 1;
            while (System.nanoTime() < end) {
                long begin = System.nanoTime();
                long before = revision;
                revision = fresh.api().put("foo", "v");
                WatchResponse next = call.next();
                while (next.getEventsCount() == 0 && System.nanoTime() - idleSinceNanos > INTERVAL.toNanos()) {
                    // On a slow machine the watch can be idle for a full interval, which triggers a notification.
                    assertThat(WireText.of(next)).isEqualTo("#0 @" + before + " progress");
                    next = call.next();
                }
                assertThat(next.getEventsCount()).as("at revision %d", revision).isEqualTo(1);
                assertThat(next.getHeader().getRevision()).isEqualTo(revision);
                idleSinceNanos = begin;
            }
            assertThat(WireText.of(call.next())).isEqualTo("#0 @" + revision + " progress");
        }
    }

    @Test
    void future_watch_gets_no_progress_below_its_start_revision() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo").setStartRevision(4).setProgressNotify(true));
            assertThat(call.nextWithin(QUIET_PERIOD)).isEmpty();
            call.requestProgress();
            assertThat(call.nextWithin(QUIET_PERIOD)).isEmpty();
            for (int i = 0; i < 3; i++) {
                fresh.api().put("other", "");
            }
            assertThat(WireText.of(call.next())).isEqualTo("#0 @4 progress");
        }
    }

    @Test
    void progress_request_on_a_stream_without_watches_gets_no_response() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            call.requestProgress();
            assertThat(WireText.of(call.createAndAwait(WatchCall.key("foo")))).isEqualTo("#0 @1 created");
            assertThat(call.nextWithin(QUIET_PERIOD)).isEmpty();
        }
    }

    @Test
    void one_progress_response_covers_all_watches_of_the_stream() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo"));
            call.requestProgress();
            assertThat(WireText.of(call.next())).isEqualTo("#-1 @1 progress");
            var _ = call.createAndAwait(WatchCall.key("bar"));
            fresh.api().put("other", "");
            call.requestProgress();
            assertThat(WireText.of(call.next())).isEqualTo("#-1 @2 progress");
            assertThat(call.nextWithin(QUIET_PERIOD)).isEmpty();
        }
    }

    @Test
    void progress_request_for_an_idle_key_succeeds_for_any_past_start_revision() {
        fresh.api().put("other", "");
        for (long start : new long[] {0, 1, 2}) {
            try (WatchCall call = WatchCall.open(fresh.api())) {
                var _ = call.createAndAwait(WatchCall.key("quiet").setStartRevision(start));
                Optional<WatchResponse> progress = Optional.empty();
                for (int i = 0; i < 600 && progress.isEmpty(); i++) {
                    call.requestProgress();
                    progress = call.nextWithin(Duration.ofMillis(100));
                }
                assertThat(progress.map(WireText::of)).as("start %d", start).hasValue("#-1 @2 progress");
            }
        }
    }

    @Test
    void past_watch_without_matching_events_gets_periodic_progress() {
        fresh.api().put("other", "");
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(
                    WatchCall.key("quiet").setStartRevision(1).setProgressNotify(true));
            assertThat(WireText.of(call.next())).isEqualTo("#0 @2 progress");
        }
    }

    @Test
    void filtered_events_do_not_delay_periodic_progress() throws InterruptedException {
        try (WatchCall call = WatchCall.open(fresh.api());
                BusyWriter writer = new BusyWriter(1, i -> fresh.api().put("foo", "v" + i))) {
            var _ = call.createAndAwait(
                    WatchCall.key("foo").addFilters(FilterType.NOPUT).setProgressNotify(true));
            for (int i = 0; i < 3; i++) {
                assertThat(WireText.of(call.next())).endsWith(" progress");
            }
            assertThat(writer.stop()).isPositive();
        }
    }

    /** etcd sends no response while any watch of the stream is unsynced or starts in the future. */
    @Test
    void future_watch_does_not_block_progress_of_other_watches() {
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var _ = call.createAndAwait(WatchCall.key("foo").setWatchId(11));
            var _ = call.createAndAwait(WatchCall.key("foo").setWatchId(12).setStartRevision(1_000_001));
            call.requestProgress();
            if (fresh.kind().isNightjar()) {
                assertThat(WireText.of(call.next())).isEqualTo("#11 @1 progress");
            } else {
                assertThat(call.nextWithin(Duration.ofSeconds(1))).isEmpty();
            }
        }
    }

    /** The responses far exceed the capacity of the stream's outbound queue. */
    @Test
    void progress_is_sent_to_each_of_many_watches_if_one_starts_in_the_future() {
        int watches = 20_000;
        try (WatchCall call = WatchCall.open(fresh.api())) {
            call.create(WatchCall.key("foo").setStartRevision(1_000_001));
            for (int i = 1; i <= watches; i++) {
                call.create(WatchCall.key("foo/" + i));
            }
            var _ = call.until(response -> response.getWatchId() == watches);
            call.requestProgress();
            if (fresh.kind().isEtcd()) {
                assertThat(call.nextWithin(Duration.ofSeconds(1))).isEmpty();
                return;
            }
            Set<Long> notified = new HashSet<>();
            while (notified.size() < watches) {
                notified.add(call.next().getWatchId());
            }
            assertThat(notified).doesNotContain(0L, -1L);
        }
    }

    @Test
    @Tag("fuzz")
    void progress_never_runs_ahead_of_events() throws InterruptedException {
        History history = new History();
        StreamLog log = new StreamLog();
        try (WatchCall call = WatchCall.open(fresh.api())) {
            var watch = WatchCall.key("k").setStartRevision(1);
            long initialRevision =
                    fresh.api().putConcurrently(3000, _ -> ApiClient.putRequest("k", ByteString.copyFromUtf8("old")));
            for (long revision = 2; revision <= initialRevision; revision++) {
                history.apply(revision, Operation.put("k", "old"));
            }
            log.onCreateRequest(watch.build());
            call.create(watch);
            for (int i = 1; i <= 2000; i++) {
                call.requestProgress();
                history.apply(fresh.api().put("k", "new " + i), Operation.put("k", "new " + i));
            }
            while (log.watch(0).map(k -> k.lastKnownRevision()).orElse(0L) < history.revision()) {
                log.accept(call.next());
            }
        }
        fresh.kind().watchChecks().assertNoViolations(List.of(log), history);
    }

    /**
     * Every revision matches the watch, so a progress notification must carry the revision of the last delivered event.
     */
    @Test
    void progress_is_exact_when_requested_every_millisecond_during_replay_under_writes() throws InterruptedException {
        var _ = fresh.api().putConcurrently(20_000, _ -> ApiClient.putRequest("k", ByteString.copyFromUtf8("old")));
        try (WatchCall call = WatchCall.open(fresh.api());
                BusyWriter writer = new BusyWriter(4, i -> fresh.api().put("k", "new " + i));
                ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor()) {
            var _ = call.createAndAwait(WatchCall.key("k").setStartRevision(1));
            var _ = scheduler.scheduleAtFixedRate(call::requestProgress, 0, 1, TimeUnit.MILLISECONDS);
            long lastRevision = 1;
            for (int notifications = 0; notifications < 100; ) {
                WatchResponse response = call.next();
                for (Event event : response.getEventsList()) {
                    assertThat(event.getKv().getModRevision()).isEqualTo(++lastRevision);
                }
                if (response.getEventsCount() == 0) {
                    assertThat(WireText.of(response)).isEqualTo("#-1 @" + lastRevision + " progress");
                    notifications++;
                }
            }
            assertThat(lastRevision).isGreaterThan(20_001);
            assertThat(writer.stop()).isPositive();
        }
    }
}
