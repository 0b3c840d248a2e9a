/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.stats.WatchStats.StalledStream;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Reporting of streams whose client has stopped reading. */
class StalledStreamsTest {
    private final WatchScript script = new WatchScript();

    @BeforeEach
    void createUnwritableStreamWithThreeWatchers() {
        script.check("""
                > s create a
                s 0 created @1
                > s create a
                s 1 created @1
                > s create b
                s 2 created @1
                > s allow 0
                > put a 2
                > put b 3
                > put x 4
                """);
    }

    @Test
    void stream_blocked_for_thirty_seconds_is_reported() {
        script.check("> wait 29000\n");
        assertThat(script.counters().stalled).isZero();
        script.check("> wait 12000\n");
        assertThat(script.counters().stalled).isEqualTo(1);
        StalledStream longest = Objects.requireNonNull(script.counters().longestStalled);
        assertThat(longest.lag()).isEqualTo(3);
        assertThat(longest.stream().lagging()).isEqualTo(3);
        assertThat(longest.stream().writable()).isFalse();
        assertThat(longest.nowNanos() - longest.sinceNanos()).isBetween(VictimGroup.STALL_THRESHOLD_NANOS, seconds(41));
        script.check("> wait 60000\n");
        assertThat(script.counters().stalled).as("counted once").isEqualTo(1);
    }

    @Test
    void stream_that_reads_occasionally_is_not_reported() {
        for (int i = 0; i < 20; i++) {
            script.check("> wait 10000\n");
            assertThat(script.sink("s").capacity(1)).isTrue();
            script.stream("s").onWritable();
            script.puts(1, _ -> "a");
            script.run();
            assertThat(script.takeOutput())
                    .as("one response to one of the watchers")
                    .hasSize(1);
            assertThat(script.counters().stalled).isZero();
        }
        assertThat(script.counters().watchers(WatcherState.VICTIM)).isPositive();
    }

    @Test
    void stream_whose_client_reads_other_responses_is_not_reported() {
        for (int i = 0; i < 10; i++) {
            script.check("> wait 10000\n");
            script.stream("s").onWritable();
            script.run();

            assertThat(script.counters().stalled).isZero();
        }
    }

    @Test
    void stall_ends_when_the_client_reads_or_disconnects() {
        script.check("""
                > t create a
                t 0 created @4
                > t allow 0
                > put a 5
                > wait 45000
                """);
        assertThat(script.counters().stalled).isEqualTo(2);
        script.check("> t close\n> wait 10000\n");
        assertThat(script.counters().stalled).isEqualTo(1);
        script.sink("s").capacity(Transcript.UNLIMITED);
        script.stream("s").onWritable();
        script.run();
        assertThat(script.takeOutput()).hasSize(3);
        script.check("> wait 10000\n");
        assertThat(script.counters().stalled).isZero();
        assertThat(script.counters().longestStalled).isNull();
    }

    @Test
    void stream_whose_victims_are_canceled_is_not_stalled() {
        script.check("""
                > s cancel 0
                s 0 canceled @4
                > s cancel 1
                s 1 canceled @4
                > s cancel 2
                s 2 canceled @4
                > wait 45000
                """);
        assertThat(script.counters().stalled).isZero();
    }

    private static long seconds(int count) {
        return TimeUnit.SECONDS.toNanos(count);
    }
}
