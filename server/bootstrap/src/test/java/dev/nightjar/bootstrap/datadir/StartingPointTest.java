/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.state.cluster.Comparison;
import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StartingPointTest {

    @ParameterizedTest
    @ValueSource(strings = {"1970-01-01", "2026-06-01", "2027-01-01", "2059-12-31", "2999-01-01"})
    void term_exceeds_the_known_one_and_stays_below_2_to_the_31_whatever_the_clock_says(String date) {
        long known = StartingPoint.termAt(Instant.parse("2027-01-01T00:00:00Z").toEpochMilli());

        long term = StartingPoint.termAfter(
                known, Instant.parse(date + "T00:00:00Z").toEpochMilli());

        assertThat(term).isStrictlyBetween(known, 1L << 31);
    }

    @ParameterizedTest
    @ValueSource(strings = {"1970-01-01", "2026-01-02", "2027-01-01", "2999-01-01"})
    void term_shows_the_restore_whatever_the_clock_says(String date) {
        long nowMillis = Instant.parse(date + "T00:00:00Z").toEpochMilli();

        assertThat(StartingPoint.termAfter(2, nowMillis)).isGreaterThanOrEqualTo(Comparison.MIN_RESTORED_TERM);
    }
}
