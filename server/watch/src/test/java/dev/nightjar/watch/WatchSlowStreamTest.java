/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.source.EventHistory;
import org.junit.jupiter.api.Test;

/** Backpressure: how watchers become victims and recover. */
class WatchSlowStreamTest {
    private final WatchScript script = new WatchScript();

    /** Returns a script whose in-memory history holds only a few changes. */
    private static WatchScript withHistoryOf(int changes) {
        return new WatchScript(WatchLimits.DEFAULT, historyOf(changes));
    }

    private static long historyOf(int changes) {
        return (long) changes * (Change.OVERHEAD_BYTES + EventHistory.SMALL_PREVIOUS_BYTES + 20);
    }

    @Test
    void victim_resumes_where_it_stopped_and_is_synced_again() {
        script.check("""
                > s create foo
                s 0 created @1
                > s allow 1
                > put foo 2
                s 0 @2 PUT foo=2 c2 m2 v1
                > put foo 3
                > put foo 4
                > s allow all
                s 0 @4 PUT foo=3 c2 m3 v2; PUT foo=4 c2 m4 v3
                > put foo 5
                s 0 @5 PUT foo=5 c2 m5 v4
                """);
        assertThat(script.store().scans()).as("the recent history was enough").isZero();
    }

    @Test
    void only_watchers_with_pending_events_become_victims() {
        script.check("""
                > s create a
                s 0 created @1
                > s create b
                s 1 created @1
                > t create a
                t 0 created @1
                > s allow 0
                > put a 2
                t 0 @2 PUT a=2 c2 m2 v1
                """);
        assertThat(script.counters().states()).isEqualTo("2/0/1");
        script.check("""
                > s allow all
                s 0 @2 PUT a=2 c2 m2 v1
                """);
        assertThat(script.counters().states()).isEqualTo("3/0/0");
    }

    @Test
    void filtered_events_do_not_turn_a_watcher_into_a_victim() {
        script.check("""
                > s create a noput
                s 0 created @1
                > s allow 0
                > put a 2
                > put a 3
                """);
        assertThat(script.counters().states()).isEqualTo("1/0/0");
    }

    @Test
    void watchers_of_a_very_slow_stream_get_each_event_once() {
        script.check("""
                > s create a
                s 0 created @1
                > s create - to=\\x00
                s 1 created @1
                > s allow 1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > put a 3
                > s allow 1
                s 1 @3 PUT a=2 c2 m2 v1; PUT a=3 c2 m3 v2
                > put b 4
                > s allow 1
                s 0 @4 PUT a=3 c2 m3 v2
                > s allow 1
                s 1 @4 PUT b=4 c4 m4 v1
                > s allow 1
                > put a 5
                s 0 @5 PUT a=5 c2 m5 v3
                > s allow all
                s 1 @5 PUT a=5 c2 m5 v3
                """);
    }

    @Test
    void victim_catches_up_from_the_store_after_eviction() {
        WatchScript small = withHistoryOf(2);
        small.check("""
                > s create foo
                s 0 created @1
                > s allow 0
                > put foo 2
                > put foo 3
                > put foo 4
                > put foo 5
                > s allow all
                s 0 @5 PUT foo=2 c2 m2 v1; PUT foo=3 c2 m3 v2; PUT foo=4 c2 m4 v3; PUT foo=5 c2 m5 v4
                > put foo 6
                s 0 @6 PUT foo=6 c2 m6 v5
                """);
        assertThat(small.store().scans()).isEqualTo(1);
    }

    @Test
    void victim_does_not_need_history_before_its_first_pending_event() {
        WatchScript small = withHistoryOf(2);
        small.check("""
                > s create foo
                s 0 created @1
                > put other 2
                > put other 3
                > put other 4
                > put other 5
                > compact 5 drop
                > s allow 0
                > put foo 6
                > s allow all
                s 0 @6 PUT foo=6 c6 m6 v1
                """);
        assertThat(small.store().scans()).isZero();
    }

    @Test
    void victim_survives_a_compaction_for_ten_seconds() {
        withHistoryOf(2).check("""
                > s create foo
                s 0 created @1
                > s allow 0
                > put foo 2
                > put foo 3
                > put foo 4
                > compact 4 drop
                > wait 9900
                > s allow all
                s 0 @4 PUT foo=2 c2 m2 v1; PUT foo=3 c2 m3 v2; PUT foo=4 c2 m4 v3
                """);
    }

    @Test
    void prev_kv_watcher_served_from_memory_does_not_join_a_compacted_scan() {
        WatchLimits defaults = WatchLimits.DEFAULT;
        WatchLimits offLoopCatchUp = new WatchLimits(
                defaults.historyBytes(),
                defaults.dispatch(),
                new WatchLimits.CatchUp(10_000, 1 << 20, 2000, 1),
                defaults.revision(),
                defaults.stream(),
                defaults.progressInterval(),
                WatchLimits.DEFAULT.maxThrottleDelay());
        new WatchScript(offLoopCatchUp, historyOf(3)).check("""
                > s create k prev
                s 0 created @1
                > put k 2
                s 0 @2 PUT k=2 c2 m2 v1
                > put k 3
                s 0 @3 PUT k=3 c2 m3 v2 was k=2 c2 m2 v1
                > put k 4
                s 0 @4 PUT k=4 c2 m4 v3 was k=3 c2 m3 v2
                > put k 5
                s 0 @5 PUT k=5 c2 m5 v4 was k=4 c2 m4 v3
                > put k 6
                s 0 @6 PUT k=6 c2 m6 v5 was k=5 c2 m5 v4
                > hold
                > t create k start=2
                t 0 created @6
                > u create k start=4 prev
                u 0 created @6
                > compact 5 drop
                > run
                t 0 @6 PUT k=2 c2 m2 v1; PUT k=3 c2 m3 v2; PUT k=4 c2 m4 v3; PUT k=5 c2 m5 v4; PUT k=6 c2 m6 v5
                u 0 @6 PUT k=4 c2 m4 v3 was k=3 c2 m3 v2; PUT k=5 c2 m5 v4 was k=4 c2 m4 v3; PUT k=6 c2 m6 v5 was k=5 c2 m5 v4
                """);
    }

    @Test
    void victim_is_canceled_once_if_its_history_is_evicted() {
        withHistoryOf(2).check("""
                > s create foo
                s 0 created @1
                > s allow 1
                > put foo 2
                s 0 @2 PUT foo=2 c2 m2 v1
                > put foo 3
                > put foo 4
                > put foo 5
                > put foo 6
                > compact 6 drop
                > evict
                > s allow all
                s 0 canceled @0 compact_revision 6
                > put foo 7
                > s cancel 0
                s 0 canceled @7
                > s cancel 0
                """);
    }

    @Test
    void victim_served_from_memory_survives_a_compaction() {
        script.check("""
                > put x 2
                > s create x prev
                s 0 created @2
                > s allow 0
                > del x
                > put y 4
                > compact 4
                > s allow all
                s 0 @4 DELETE x m3 was x=2 c2 m2 v1
                > put x 5
                s 0 @5 PUT x=5 c5 m5 v1
                """);
    }

    @Test
    void victim_can_be_canceled() {
        script.check("""
                > s create foo
                s 0 created @1
                > s allow 0
                > put foo 2
                > s cancel 0
                s 0 canceled @2
                > s create foo id=5
                s 5 created @2
                > s allow all
                > put foo 3
                s 5 @3 PUT foo=3 c2 m3 v2
                """);
        assertThat(script.counters().states()).isEqualTo("1/0/0");
    }

    @Test
    void backpressure_during_catch_up_causes_no_gap_or_duplicate() {
        WatchScript small = withHistoryOf(2);
        small.puts(6, revision -> "foo");
        small.check("""
                > hold
                > s create foo start=2
                s 0 created @7
                > s create foo start=6
                s 1 created @7
                > s create foo start=4
                s 2 created @7
                > s allow 1
                > run
                s 1 @7 PUT foo=6 c2 m6 v5; PUT foo=7 c2 m7 v6
                > s allow 1
                s 0 @7 PUT foo=2 c2 m2 v1; PUT foo=3 c2 m3 v2; PUT foo=4 c2 m4 v3; PUT foo=5 c2 m5 v4; PUT foo=6 c2 m6 v5; PUT foo=7 c2 m7 v6
                > s allow 1
                s 2 @7 PUT foo=4 c2 m4 v3; PUT foo=5 c2 m5 v4; PUT foo=6 c2 m6 v5; PUT foo=7 c2 m7 v6
                """);
    }

    @Test
    void victims_beyond_the_step_limit_are_all_resumed() {
        int watchers = BacklogSender.MAX_SENDS_PER_STEP * 2 + 1;
        WatchStream stream = script.stream("s");
        for (int i = 0; i < watchers; i++) {
            stream.create(new WatchCreate(
                    new byte[] {'a'}, new byte[0], 0, 0, new WatchOptions(false, false, false, false, false)));
        }
        script.run();
        script.sink("s").capacity(0);
        script.puts(1, revision -> "a");
        script.run();
        assertThat(script.counters().states()).isEqualTo("0/0/" + watchers);
        script.takeOutput();

        script.sink("s").capacity(Transcript.UNLIMITED);
        stream.onWritable();
        script.run();

        assertThat(script.takeOutput()).hasSize(watchers).doesNotHaveDuplicates();
        assertThat(script.counters().states()).isEqualTo(watchers + "/0/0");
    }

    @Test
    void exception_from_a_sink_fails_only_its_stream() {
        script.check("""
                > s create foo
                s 0 created @1
                > t create foo
                t 0 created @1
                """);
        script.sink("s").failWith(new IllegalStateException("broken pipe"));
        script.check("""
                > put foo 2
                t 0 @2 PUT foo=2 c2 m2 v1
                s failed: broken pipe
                > s create foo
                > s cancel 0
                > s progress
                > put foo 3
                t 0 @3 PUT foo=3 c2 m3 v2
                """);
        assertThat(script.counters().failures).isEqualTo(1);
        assertThat(script.counters().states()).isEqualTo("1/0/0");
    }

    @Test
    void stream_can_be_closed_during_a_write() {
        script.check("""
                > s create foo
                s 0 created @1
                > s create foo
                s 1 created @1
                > t create foo
                t 0 created @1
                > s allow 1
                """);
        script.sink("s").onEvents(script.stream("s")::close);
        script.check("""
                > put foo 2
                t 0 @2 PUT foo=2 c2 m2 v1
                s 1 @2 PUT foo=2 c2 m2 v1
                > put foo 3
                t 0 @3 PUT foo=3 c2 m3 v2
                """);
        assertThat(script.counters().states()).isEqualTo("1/0/0");
    }

    @Test
    void stream_can_be_closed_during_catch_up() {
        WatchScript small = withHistoryOf(2);
        small.puts(6, revision -> "foo");
        small.sink("s").onEvents(small.stream("s")::close);
        small.check("""
                > hold
                > s create foo start=2
                s 0 created @7
                > s create foo start=2
                s 1 created @7
                > s allow 1
                > run
                s 0 @7 PUT foo=2 c2 m2 v1; PUT foo=3 c2 m3 v2; PUT foo=4 c2 m4 v3; PUT foo=5 c2 m5 v4; PUT foo=6 c2 m6 v5; PUT foo=7 c2 m7 v6
                """);
        assertThat(small.counters().states()).isEqualTo("0/0/0");
    }

    @Test
    void sink_may_signal_writability_from_inside_a_write() {
        script.check("""
                > s create foo
                s 0 created @1
                > s create foo
                s 1 created @1
                > s allow 1
                """);
        script.sink("s").onEvents(() -> {
            if (script.sink("s").capacity(1)) {
                script.stream("s").onWritable();
            }
        });
        script.check("""
                > put foo 2
                s 1 @2 PUT foo=2 c2 m2 v1
                s 0 @2 PUT foo=2 c2 m2 v1
                """);
    }
}
