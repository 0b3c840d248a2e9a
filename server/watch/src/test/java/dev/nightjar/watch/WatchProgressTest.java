/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Periodic and requested progress notifications. The interval is 200 ms, or up to 220 ms with jitter. */
class WatchProgressTest {
    private static final WatchLimits LIMITS = new WatchLimits(
            WatchLimits.DEFAULT.historyBytes(),
            WatchLimits.Dispatch.DEFAULT,
            WatchLimits.CatchUp.DEFAULT,
            WatchLimits.Revision.DEFAULT,
            WatchLimits.Stream.DEFAULT,
            Duration.ofMillis(200),
            WatchLimits.DEFAULT.maxThrottleDelay());

    private final WatchScript script = new WatchScript(LIMITS, LIMITS.historyBytes());

    private static WatchScript withOneResponsePerStep() {
        return new WatchScript(
                new WatchLimits(
                        LIMITS.historyBytes(),
                        new WatchLimits.Dispatch(1000, 1 << 20, 1),
                        LIMITS.catchUp(),
                        LIMITS.revision(),
                        LIMITS.stream(),
                        LIMITS.progressInterval(),
                        WatchLimits.DEFAULT.maxThrottleDelay()),
                LIMITS.historyBytes());
    }

    @Test
    void notification_reaches_every_watcher_while_others_come_and_go() {
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            WatchScript busy = withOneResponsePerStep();
            List<Long> staying = new ArrayList<>();
            int watchers = 2 + random.nextInt(90);
            for (long id = 0; id < watchers; id++) {
                busy.execute("s create a progress");
                staying.add(id);
            }
            busy.run();
            long left = TimeUnit.MILLISECONDS.toNanos(240);
            while (left > 0) {
                left = busy.timer().advance(left);
                while (busy.loop().runOne()) {
                    if (seed % 2 == 0 && staying.size() > 1) {
                        busy.execute("s cancel " + staying.remove(random.nextInt(staying.size())));
                    } else if (watchers++ < 200) {
                        busy.execute("s create b");
                    }
                }
            }
            assertThat(busy.takeOutput())
                    .as("seed " + seed)
                    .containsAll(
                            staying.stream().map("s %d progress @1"::formatted).toList());
        }
    }

    @Test
    void idle_progress_watcher_is_notified_each_period() {
        script.check("""
                > s create a progress
                s 0 created @1
                > s create a
                s 1 created @1
                > wait 190
                > wait 50
                s 0 progress @1
                > put b 2
                > wait 250
                s 0 progress @2
                """);
    }

    @Test
    void flood_of_requests_does_not_starve_periodic_progress() {
        WatchScript busy = withOneResponsePerStep();
        busy.check("""
                > idle create a progress
                idle 0 created @1
                > requester create a start=100
                requester 0 created @1
                """);
        long left = TimeUnit.MILLISECONDS.toNanos(240);
        while (left > 0) {
            left = busy.timer().advance(left);
            for (int i = 0; i < 10; i++) {
                busy.stream("requester").requestProgress();
                busy.stream("requester").requestProgress();
                busy.loop().runOne();
            }
        }
        assertThat(busy.takeOutput()).contains("idle 0 progress @1");
    }

    @Test
    void period_with_events_is_skipped() {
        script.check("""
                > s create a progress
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > wait 240
                > wait 250
                s 0 progress @2
                """);
    }

    @Test
    void filtered_events_do_not_suppress_progress() {
        script.check("""
                > s create a progress noput
                s 0 created @1
                > put a 2
                > wait 240
                s 0 progress @2
                """);
    }

    @Test
    void start_in_the_future_gets_progress_only_when_it_is_reached() {
        script.check("""
                > s create a progress start=3
                s 0 created @1
                > wait 250
                > put b 2
                > wait 250
                > put b 3
                > wait 250
                s 0 progress @3
                """);
    }

    @Test
    void watcher_that_caught_up_without_a_match_gets_progress() {
        script.check("""
                > put b 2
                > put b 3
                > s create a progress start=1
                s 0 created @3
                > wait 240
                s 0 progress @3
                """);
    }

    @Test
    void blocked_stream_gets_events_before_progress() {
        script.check("""
                > s create a progress
                s 0 created @1
                > s create b progress
                s 1 created @1
                > s allow 0
                > put a 2
                > wait 250
                > s progress
                > s allow all
                s 0 @2 PUT a=2 c2 m2 v1
                s -1 progress @2
                s 1 progress @2
                > wait 250
                s 1 progress @2
                s 0 progress @2
                """);
    }

    @Test
    void pending_events_precede_requested_progress() {
        script.check("""
                > s create a
                s 0 created @1
                > s create b
                s 1 created @1
                > s allow 0
                > put a 2
                > hold
                > s allow all
                > s progress
                > run
                s 0 @2 PUT a=2 c2 m2 v1
                s -1 progress @2
                """);
    }

    @Test
    void requested_progress_resumes_when_the_stream_is_writable() {
        script.check("""
                > s create a id=1
                s 1 created @1
                > s create b id=2
                s 2 created @1
                > s create c id=3 start=1000
                s 3 created @1
                > s create d id=4
                s 4 created @1
                > s allow 1
                > s progress
                s 4 progress @1
                > s progress
                > put b 2
                > s allow all
                s 2 @2 PUT b=2 c2 m2 v1
                s 2 progress @2
                s 1 progress @2
                s 4 progress @2
                s 2 progress @2
                s 1 progress @2
                """);
    }

    /** The jitter is 20 ms wide, so a millisecond should have about 5% of the streams, and fewer in later periods. */
    @Test
    void streams_that_open_together_are_not_notified_in_bursts() {
        int streams = 400;
        for (int i = 0; i < streams; i++) {
            script.execute("s" + i + " create a progress");
        }
        script.elapse(199);
        assertThat(script.takeOutput()).noneMatch(line -> line.contains("progress"));
        List<Integer> notified = new ArrayList<>();
        for (int millis = 200; millis < 700; millis++) {
            script.elapse(1);
            notified.add(script.takeOutput().size());
        }
        assertThat(notified.stream().mapToInt(Integer::intValue).sum()).isEqualTo(3 * streams);
        assertThat(Collections.max(notified)).isLessThan(streams / 10);
    }

    @Test
    void period_is_counted_from_the_opening_of_the_stream() {
        script.check("""
                > s create a
                s 0 created @1
                > wait 350
                > s create a progress
                s 1 created @1
                > wait 49
                > wait 42
                s 1 progress @1
                > s cancel 1
                s 1 canceled @1
                > wait 330
                > s create a progress
                s 2 created @1
                > wait 28
                > wait 82
                s 2 progress @1
                """);
    }

    @Test
    void periods_that_pass_during_a_pause_give_one_notification() {
        script.check("""
                > s create a progress
                s 0 created @1
                """);
        script.timer().work(TimeUnit.MILLISECONDS.toNanos(700));
        script.check("""
                > put b 2
                s 0 progress @2
                > wait 99
                > wait 82
                s 0 progress @2
                """);
    }

    @Test
    void stream_without_progress_watchers_needs_no_timer() {
        script.execute("s create a");
        script.run();
        assertThat(script.timer().pending()).isZero();
        script.execute("s create a progress");
        script.execute("s cancel 1");
        script.elapse(250);
        assertThat(script.timer().pending()).isZero();
    }

    @Test
    void timer_stops_with_the_last_stream() {
        script.check("""
                > s create a progress
                s 0 created @1
                > s close
                > wait 250
                """);
        assertThat(script.timer().pending()).isZero();
        script.check("""
                > s create a progress
                s 0 created @1
                > wait 250
                s 0 progress @1
                """);
    }

    @Test
    void one_response_covers_all_synced_watchers() {
        script.check("""
                > s progress
                > s create a
                s 0 created @1
                > s progress
                s -1 progress @1
                > s create b
                s 1 created @1
                > put c 2
                > s progress
                s -1 progress @2
                """);
    }

    @Test
    void requested_progress_does_not_overtake_events() {
        script.check("""
                > s create a
                s 0 created @1
                > hold
                > put a 2
                > s progress
                s 0 @2 PUT a=2 c2 m2 v1
                s -1 progress @2
                > run
                """);
    }

    @Test
    void synced_watchers_are_notified_individually_if_another_lags() {
        script.check("""
                > put b 2
                > s create quiet id=11
                s 11 created @2
                > s create b id=12 start=1000000
                s 12 created @2
                > s progress
                s 11 progress @2
                > hold
                > s create b id=13 start=2
                s 13 created @2
                > s progress
                s 11 progress @2
                > run
                s 13 @2 PUT b=2 c2 m2 v1
                > s progress
                s 13 progress @2
                s 11 progress @2
                > s cancel 12
                s 12 canceled @2
                > s progress
                s -1 progress @2
                """);
    }

    @Test
    void watcher_canceled_by_compaction_does_not_block_progress() {
        script.check("""
                > put a 2
                > put a 3
                > compact 3
                > s create a start=2
                s 0 created @3
                s 0 canceled @0 compact_revision 3
                > s progress
                > s create a
                s 1 created @3
                > s progress
                s -1 progress @3
                """);
    }

    @Test
    void long_replay_has_no_progress_and_reports_the_store_revision() {
        script.puts(1001, revision -> "foo");
        script.check("""
                > s create other
                s 0 created @1002
                """);
        script.stream("s")
                .create(new WatchCreate(
                        new byte[] {'f', 'o', 'o'},
                        new byte[0],
                        1,
                        0,
                        new WatchOptions(true, false, false, false, false)));
        script.run();
        var lines = script.takeOutput();
        assertThat(lines.getFirst()).isEqualTo("s 1 created @1002");
        assertThat(lines.subList(1, lines.size())).allMatch(line -> line.startsWith("s 1 @1002 PUT"));
        assertThat(lines.stream()
                        .mapToInt(line -> line.split("PUT", -1).length - 1)
                        .sum())
                .isEqualTo(1001);
        script.check("""
                > s progress
                s -1 progress @1002
                """);
    }
}
