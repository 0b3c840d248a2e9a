/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.http2;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class KeepAliveEnforcerTest {

    @Test
    void third_early_ping_is_a_violation() {
        var rule = KeepAliveManager.Enforcer.withPolicy(Duration.ofNanos(100));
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
        var rule = KeepAliveManager.Enforcer.withPolicy(Duration.ofNanos(100));
        long hour = TimeUnit.HOURS.toNanos(1);
        assertThat(rule.isViolation(0, false)).isFalse();
        assertThat(rule.isViolation(2 * hour, false)).isFalse();
        assertThat(rule.isViolation(3 * hour, false)).isFalse();
        assertThat(rule.isViolation(4 * hour, false)).isFalse();
        assertThat(rule.isViolation(5 * hour, false)).isTrue();
    }

    @Test
    void reset_clears_strikes_and_exempts_the_next_ping() {
        var rule = KeepAliveManager.Enforcer.withPolicy(Duration.ofNanos(100));
        for (int i = 0; i < 3; i++) {
            assertThat(rule.isViolation(i, true)).isFalse();
        }
        rule.reset();
        for (int i = 3; i < 6; i++) {
            assertThat(rule.isViolation(i, true)).isFalse();
        }
        assertThat(rule.isViolation(6, true)).isTrue();
    }

    @Test
    void without_the_policy_only_a_flood_is_a_violation() {
        var rule = KeepAliveManager.Enforcer.withoutPolicy();
        long now = 0;
        for (int period = 0; period < 3; period++) {
            now += KeepAliveManager.Enforcer.PERIOD_NANOS;
            for (int i = 0; i < KeepAliveManager.Enforcer.MAX_PINGS_PER_PERIOD; i++) {
                assertThat(rule.isViolation(now, i % 2 == 0)).isFalse();
            }
        }
        assertThat(rule.isViolation(now, true)).isTrue();
    }

    @Test
    void pings_that_follow_responses_are_not_a_flood() {
        var rule = KeepAliveManager.Enforcer.withoutPolicy();
        for (int i = 0; i < 2 * KeepAliveManager.Enforcer.MAX_PINGS_PER_PERIOD; i++) {
            rule.reset();
            assertThat(rule.isViolation(0, true)).isFalse();
        }
    }
}
