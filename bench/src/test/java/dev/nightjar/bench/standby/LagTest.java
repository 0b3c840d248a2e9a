/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bench.load.Check;
import org.HdrHistogram.Histogram;
import org.junit.jupiter.api.Test;

class LagTest {
    private final Lag lag = new Lag();

    @Test
    void lag_counts_from_the_acknowledgement_and_is_zero_for_an_earlier_event() {
        lag.acknowledged(2, 100);
        lag.received(2, 130);
        lag.received(3, 140);
        lag.acknowledged(3, 190);

        Histogram nanos = lag.drain();

        assertThat(nanos.getTotalCount()).isEqualTo(2);
        assertThat(nanos.getMinValue()).isZero();
        assertThat(nanos.getMaxValue()).isEqualTo(30);
    }

    @Test
    void missing_event_fails_the_check() {
        lag.acknowledged(2, 100);

        assertThatThrownBy(lag::drain).isInstanceOf(Check.FailedException.class);
    }
}
