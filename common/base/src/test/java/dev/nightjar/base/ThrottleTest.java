/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class ThrottleTest {
    private static final long MILLI = 1_000_000;

    private final Throttle throttle = new Throttle(3, Duration.ofMillis(5));

    @Test
    void delay_is_proportional_to_the_slice() {
        throttle.record(MILLI, 1, 0);
        assertThat(throttle.remainingNanos(0)).isEqualTo(3 * MILLI);
        assertThat(throttle.remainingNanos(2 * MILLI)).isEqualTo(MILLI);
        assertThat(throttle.remainingNanos(4 * MILLI)).isZero();
    }

    @Test
    void delay_is_capped() {
        throttle.record(100 * MILLI, 1, 0);
        assertThat(throttle.remainingNanos(0)).isEqualTo(5 * MILLI);
    }

    @Test
    void idle_store_is_not_throttled_until_the_next_write() {
        throttle.record(MILLI, 1, 0);
        throttle.record(MILLI, 1, 49 * MILLI);
        assertThat(throttle.remainingNanos(49 * MILLI)).isPositive();
        throttle.record(MILLI, 1, 50 * MILLI);
        assertThat(throttle.remainingNanos(50 * MILLI)).isZero();
        throttle.record(MILLI, 2, 51 * MILLI);
        assertThat(throttle.remainingNanos(51 * MILLI)).isPositive();
    }

    @Test
    void zero_maximum_disables_the_throttle() {
        Throttle disabled = new Throttle(3, Duration.ZERO);
        disabled.record(MILLI, 1, 0);
        assertThat(disabled.remainingNanos(0)).isZero();
    }

    @Test
    void reset_ends_the_delay() {
        throttle.record(MILLI, 1, 0);
        throttle.reset();
        assertThat(throttle.remainingNanos(0)).isZero();
    }

    @Test
    void clock_may_be_negative_and_may_overflow() {
        assertThat(throttle.remainingNanos(-MILLI)).isZero();
        throttle.record(MILLI, 1, Long.MAX_VALUE);
        assertThat(throttle.remainingNanos(Long.MIN_VALUE + MILLI - 1)).isEqualTo(2 * MILLI);
    }
}
