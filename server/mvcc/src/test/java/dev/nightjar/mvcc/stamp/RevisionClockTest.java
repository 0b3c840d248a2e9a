/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.stamp;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RevisionClockTest {
    private static final long THEN = Instant.parse("2027-01-01T00:00:00Z").toEpochMilli();

    private static long raise(long revision, long millis, long nowMillis) {
        return RevisionClock.INITIAL.including(revision, millis).next(nowMillis);
    }

    @ParameterizedTest
    @ValueSource(strings = {"1970", "2026", "2027", "2028", "2059", "2999"})
    void any_clock_exceeds_the_archive_and_its_lost_changes(String year) {
        long now = Instant.parse(year + "-01-01T00:00:00Z").toEpochMilli();
        for (long revision : new long[] {1, 1_000_000_000, RevisionClock.at(THEN), 2 * RevisionClock.at(THEN)}) {
            assertThat(raise(revision, THEN, now)).isBetween(revision + 10_000_000, 1L << 47);
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {5, 1L << 44})
    void restore_from_the_first_archive_exceeds_a_chain_of_later_restores(long original) {
        long revision = original;
        long millis = THEN;
        for (int i = 0; i < 100; i++, millis += 2000) {
            revision = raise(revision, millis, millis + 1000) + 50_000;
        }

        assertThat(raise(original, THEN, millis)).isGreaterThan(revision);
    }

    @Test
    void correct_clock_soon_passes_a_restore_with_a_slow_one() {
        long raised = RevisionClock.at(THEN);
        long slow = raise(raised, THEN, THEN - 600_000);

        assertThat(slow).isGreaterThan(raised);
        assertThat(raise(raised, THEN, THEN + 101_000)).isGreaterThan(slow);
    }
}
