/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.stats;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LagHistogramTest {
    private final LagHistogram counts = new LagHistogram();

    @Test
    void empty_histogram_reports_zero() {
        assertThat(counts.quantile(0.5)).isZero();
        assertThat(counts.quantile(1)).isZero();
    }

    @Test
    void small_lags_are_exact() {
        for (int lag = 1; lag <= 10; lag++) {
            counts.add(lag);
        }
        assertThat(counts.quantile(0.5)).isEqualTo(5);
        assertThat(counts.quantile(0.99)).isEqualTo(10);
        assertThat(counts.quantile(0)).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 15, 16, 31, 32, 33, 1000, 65_535, 65_536, 123_456_789, Long.MAX_VALUE / 3, Long.MAX_VALUE})
    void large_lag_is_overestimated_by_at_most_a_sixteenth(long lag) {
        counts.add(lag);
        counts.add(Long.MAX_VALUE);
        long reported = counts.quantile(0.5);
        assertThat(reported).isGreaterThanOrEqualTo(lag);
        assertThat(reported - lag).isLessThanOrEqualTo(lag / 16);
    }

    @Test
    void maximum_is_exact_after_merging() {
        counts.add(1_000_003);
        LagHistogram all = new LagHistogram();
        all.add(7);
        all.addAll(counts);
        assertThat(all.total()).isEqualTo(2);
        assertThat(all.quantile(1)).isEqualTo(1_000_003);
        assertThat(all.quantile(0.5)).isEqualTo(7);
    }
}
