/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.Activity;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class StallDetectorTest {
    private static final Duration INTERVAL = Duration.ofMillis(100);
    private static final int SAMPLES = 20;

    private final Activity log = new Activity("log");
    private final Activity apply = new Activity("apply");
    private long cpuNanos;
    private final StallDetector detector = new StallDetector(List.of(log, apply), INTERVAL, SAMPLES, _ -> cpuNanos);

    private void assertNoStall(int samples, int cpuPercent) {
        for (int i = 0; i < samples; i++) {
            cpuNanos += INTERVAL.toNanos() * cpuPercent / 100;
            assertThat(detector.sample()).isNull();
        }
    }

    @Test
    void blocked_step_is_reported_by_its_cause_until_it_ends() {
        apply.begin();
        log.begin();
        assertNoStall(SAMPLES, 1);
        assertThat(detector.sample()).isEqualTo("log");

        log.end();
        assertThat(detector.sample()).isEqualTo("apply");
        apply.end();
        assertNoStall(1, 0);
        assertThat(detector.isSlow()).isTrue();
        assertNoStall(SAMPLES, 0);
        assertThat(detector.isSlow()).isFalse();
    }

    @Test
    void slow_steps_are_not_a_stall() {
        for (int step = 0; step < 5; step++) {
            log.begin();
            assertNoStall(SAMPLES, 0);
            assertThat(detector.isSlow()).isTrue();
        }
    }

    @Test
    void long_computation_is_not_a_stall_but_blocking_after_it_is() {
        apply.begin();
        assertNoStall(10 * SAMPLES, 10);
        assertThat(detector.isSlow()).isFalse();

        for (int i = 0; i < 2 * SAMPLES; i++) {
            var _ = detector.sample();
        }
        assertThat(detector.sample()).isEqualTo("apply");
    }
}
