/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.proposal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LeaseClockTest {
    private long nanos;
    private final LeaseClock clock = new LeaseClock(() -> nanos);

    private long after(long millis) {
        nanos += TimeUnit.MILLISECONDS.toNanos(millis);
        return clock.millis();
    }

    @Test
    void runs_only_while_clients_are_accepted() {
        assertThat(after(100)).isZero();
        clock.start();
        assertThat(after(100)).isEqualTo(100);
        clock.stop();
        assertThat(after(100)).isEqualTo(100);
    }

    @Test
    void pause_counts_as_half_a_second() {
        clock.start();
        assertThat(after(20_000)).isEqualTo(500);
        assertThat(after(400)).isEqualTo(900);
    }
}
