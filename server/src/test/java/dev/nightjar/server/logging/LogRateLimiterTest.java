/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.logging;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LogRateLimiterTest {
    private long now = -5;
    private final RareLines limiter = new RareLines(() -> now);

    @Test
    void each_key_is_allowed_once_a_minute() {
        assertThat(limiter.mayTell("a")).isTrue();
        now += RareLines.INTERVAL_NANOS - 1;
        assertThat(limiter.mayTell("a")).isFalse();
        assertThat(limiter.mayTell("b")).isTrue();
        now += 1;
        assertThat(limiter.mayTell("a")).isTrue();
        assertThat(limiter.mayTell("b")).isFalse();
    }

    @Test
    void number_of_distinct_keys_is_limited() {
        for (int i = 0; i < RareLines.MAX_KEYS; i++) {
            assertThat(limiter.mayTell("key " + i)).isTrue();
        }
        assertThat(limiter.mayTell("one more")).isFalse();
        now += RareLines.INTERVAL_NANOS;
        assertThat(limiter.mayTell("one more")).isTrue();
    }
}
