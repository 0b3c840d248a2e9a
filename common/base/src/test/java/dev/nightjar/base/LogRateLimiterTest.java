/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LogRateLimiterTest {
    private long now = -5;
    private final LogRateLimiter limiter = new LogRateLimiter(() -> now);

    @Test
    void each_key_is_allowed_once_a_minute() {
        assertThat(limiter.tryAcquire("a")).isTrue();
        now += LogRateLimiter.INTERVAL_NANOS - 1;
        assertThat(limiter.tryAcquire("a")).isFalse();
        assertThat(limiter.tryAcquire("b")).isTrue();
        now += 1;
        assertThat(limiter.tryAcquire("a")).isTrue();
        assertThat(limiter.tryAcquire("b")).isFalse();
    }

    @Test
    void number_of_distinct_keys_is_limited() {
        for (int i = 0; i < LogRateLimiter.MAX_KEYS; i++) {
            assertThat(limiter.tryAcquire("key " + i)).isTrue();
        }
        assertThat(limiter.tryAcquire("one more")).isFalse();
        now += LogRateLimiter.INTERVAL_NANOS;
        assertThat(limiter.tryAcquire("one more")).isTrue();
    }
}
