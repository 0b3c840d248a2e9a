/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class KeepAliveEnforcerTest {

    @Test
    void third_early_ping_is_a_violation() {
        long min = 100;
        var rule = new KeepAliveManager.Enforcer(min);
        assertThat(rule.isViolation(0, true)).isFalse();
        assertThat(rule.isViolation(100, true)).as("in time").isFalse();
        assertThat(rule.isViolation(199, true)).as("first strike").isFalse();
        assertThat(rule.isViolation(299, true))
                .as("in time, but strikes remain")
                .isFalse();
        assertThat(rule.isViolation(300, true)).as("second strike").isFalse();
        assertThat(rule.isViolation(301, true)).as("third strike").isTrue();
    }

    @Test
    void minimum_interval_without_streams_is_two_hours() {
        var rule = new KeepAliveManager.Enforcer(100);
        long hour = TimeUnit.HOURS.toNanos(1);
        assertThat(rule.isViolation(0, false)).isFalse();
        assertThat(rule.isViolation(2 * hour, false)).isFalse();
        assertThat(rule.isViolation(3 * hour, false)).isFalse();
        assertThat(rule.isViolation(4 * hour, false)).isFalse();
        assertThat(rule.isViolation(5 * hour, false)).isTrue();
    }

    @Test
    void reset_clears_strikes_and_exempts_the_next_ping() {
        var rule = new KeepAliveManager.Enforcer(100);
        for (int i = 0; i < 3; i++) {
            assertThat(rule.isViolation(i, true)).isFalse();
        }
        rule.reset();
        for (int i = 3; i < 6; i++) {
            assertThat(rule.isViolation(i, true)).isFalse();
        }
        assertThat(rule.isViolation(6, true)).isTrue();
    }
}
