/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.watch.model.WatchLimits;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The shard rests after it has served many, and what comes meanwhile is served together. */
class WatchThrottleTest {
    /** Each response holds one revision, and all that is not new is read from the store. */
    private static final WatchLimits SHORT_RESPONSES = new WatchLimits(
            WatchLimits.DEFAULT.historyBytes(),
            WatchLimits.Turn.DEFAULT,
            new WatchLimits.CatchUp(1000, 1 << 20, 100, 0),
            WatchLimits.Revision.DEFAULT,
            new WatchLimits.Stream(100, 100, 1, 1 << 20, 100),
            WatchLimits.DEFAULT.progressInterval(),
            Duration.ofMillis(20));

    private final WatchScript script = new WatchScript();

    /** From now on each response to the stream takes so many milliseconds of the loop's time. */
    private void responsesTake(long millis) {
        responsesTake(millis, script);
    }

    private static void responsesTake(long millis, WatchScript script) {
        script.sink("s").onEvents(() -> script.timer().work(TimeUnit.MILLISECONDS.toNanos(millis)));
    }

    @Test
    void changes_made_while_the_shard_rests_come_in_one_response() {
        responsesTake(3);
        script.check("""
                > s create a
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > put a 3
                > wait 1
                > put a 4
                > wait 3
                > wait 1
                s 0 @4 PUT a=3 c2 m3 v2; PUT a=4 c2 m4 v3
                """);
    }

    @Test
    void as_long_as_the_turns_take_less_than_half_of_the_time_nobody_waits() {
        responsesTake(3);
        script.check("""
                > s create a
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > wait 3
                > put a 3
                s 0 @3 PUT a=3 c2 m3 v2
                > wait 2
                > put a 4
                > wait 3
                s 0 @4 PUT a=4 c2 m4 v3
                """);
    }

    @Test
    void after_a_time_without_changes_nobody_waits() {
        responsesTake(3);
        script.check("""
                > s create a
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > wait 5
                > put a 3
                s 0 @3 PUT a=3 c2 m3 v2
                """);
    }

    @Test
    void no_rest_is_longer_than_five_milliseconds_however_long_the_work() {
        responsesTake(100);
        script.check("""
                > s create a
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > put a 3
                > wait 4
                > wait 1
                s 0 @3 PUT a=3 c2 m3 v2
                """);
    }

    @ParameterizedTest
    @CsvSource({"50, 400", "100, 800", "250, 2000", "625, 5000", "1000, 5000", "30000, 5000"})
    void delay_is_eight_rounds_up_to_five_milliseconds(long roundMicros, long delayMicros) {
        script.sink("s").onEvents(() -> script.timer().work(roundMicros * 1000));
        script.check("""
        > s create a
        s 0 created @1
        > put a 2
        s 0 @2 PUT a=2 c2 m2 v1
        > put a 3
        """);

        script.timer().advance(delayMicros * 1000 - 1);
        script.run();
        assertThat(script.takeOutput()).isEmpty();
        script.timer().advance(1);
        script.run();
        assertThat(script.takeOutput()).containsExactly("s 0 @3 PUT a=3 c2 m3 v2");
    }

    @Test
    void writers_get_their_turn_between_two_responses_to_one_watcher_that_catches_up() {
        WatchScript past = new WatchScript(SHORT_RESPONSES, 1);
        responsesTake(1, past);
        past.check("""
                > put a 2
                > put a 3
                > put a 4
                > s create a start=2
                s 0 created @4
                s 0 @2 PUT a=2 c2 m2 v1
                > put b 5
                > wait 5
                > wait 1
                s 0 @3 PUT a=3 c2 m3 v2
                > wait 6
                s 0 @4 PUT a=4 c2 m4 v3
                """);
        assertThat(past.store().scans()).as("what is left is kept meanwhile").isEqualTo(1);
    }

    @Test
    void previous_values_are_never_missing_if_a_compaction_comes_between_two_responses() {
        WatchScript past = new WatchScript(SHORT_RESPONSES, 1);
        responsesTake(1, past);
        past.check("""
                > put k 2
                > put k %1$s
                > put k 4
                > put k 5
                > s create k start=3 prev
                s 0 created @5
                s 0 @3 PUT k=%1$s c2 m3 v2 was k=2 c2 m2 v1
                > compact 5 drop
                > put b 6
                > wait 6
                s 0 canceled @0 compact_revision 5
                """.formatted("x".repeat(300)));
    }

    @Test
    void work_of_microseconds_is_followed_by_no_rest() {
        script.sink("s").onEvents(() -> script.timer().work(EventNotifier.MIN_THROTTLED_ROUND_NANOS - 1));
        script.check("""
                > s create a
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > put a 3
                s 0 @3 PUT a=3 c2 m3 v2
                """);
        assertThat(script.timer().pending()).as("only the timer for progress").isEqualTo(1);
    }

    @Test
    void a_progress_request_does_not_wait_for_the_end_of_the_rest() {
        responsesTake(3);
        script.check("""
                > s create a
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > put a 3
                > s progress
                s 0 @3 PUT a=3 c2 m3 v2
                s -1 progress @3
                """);
    }

    @Test
    void one_alarm_is_set_however_often_the_resting_shard_is_woken() {
        responsesTake(3);
        script.check("""
                > s create a
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > put a 3
                > put a 4
                > put a 5
                """);
        assertThat(script.timer().pending())
                .as("progress and the end of the rest")
                .isEqualTo(2);
    }
}
