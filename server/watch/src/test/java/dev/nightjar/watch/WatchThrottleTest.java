/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatchLimits;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Throttling of dispatch rounds and catch-up under write load. */
class WatchThrottleTest {
    /** One revision per response, no inline catch-up, and a maximum delay of 20 ms. */
    private static final WatchLimits SHORT_RESPONSES = new WatchLimits(
            WatchLimits.DEFAULT.historyBytes(),
            WatchLimits.Dispatch.DEFAULT,
            new WatchLimits.CatchUp(1000, 1 << 20, 100, 0),
            WatchLimits.Revision.DEFAULT,
            new WatchLimits.Stream(1, 1 << 20, 100, 0),
            WatchLimits.DEFAULT.progressInterval(),
            Duration.ofMillis(20));

    private final WatchScript script = new WatchScript();

    /** Makes each response take this many milliseconds on the event loop. */
    private void responsesTake(long millis) {
        responsesTake(millis, script);
    }

    private static void responsesTake(long millis, WatchScript script) {
        script.sink("s").onEvents(() -> script.timer().work(TimeUnit.MILLISECONDS.toNanos(millis)));
    }

    @Test
    void changes_during_the_delay_still_get_one_response_each() {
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
                s 0 @3 PUT a=3 c2 m3 v2
                s 0 @4 PUT a=4 c2 m4 v3
                """);
    }

    @Test
    void no_delay_while_rounds_take_less_than_half_of_the_time() {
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
    void no_delay_after_an_idle_period() {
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
    void delay_is_capped_at_five_milliseconds() {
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
    void catch_up_is_delayed_between_responses_during_writes() {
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
        assertThat(past.store().scans()).as("the pass is not repeated").isEqualTo(1);
    }

    @Test
    void very_short_round_is_not_followed_by_a_delay() {
        script.sink("s").onEvents(() -> script.timer().work(EventNotifier.MIN_THROTTLED_ROUND_NANOS - 1));
        script.check("""
                > s create a
                s 0 created @1
                > put a 2
                s 0 @2 PUT a=2 c2 m2 v1
                > put a 3
                s 0 @3 PUT a=3 c2 m3 v2
                """);
        assertThat(script.timer().pending()).isZero();
    }

    @Test
    void progress_request_skips_the_delay() {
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
    void repeated_wakeups_during_the_delay_set_one_timer() {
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
        assertThat(script.timer().pending()).isEqualTo(1);
    }
}
