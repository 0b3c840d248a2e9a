/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.stamp;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RevisionBumpTest {

    private static final long THEN = Instant.parse("2027-01-01T00:00:00Z").toEpochMilli();
    private static final long TEN_PER_MINUTE = 600;

    /** The backup either continues until each restore, or ends with the previous one. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void quiet_store_stays_below_2_to_the_31_through_a_hundred_restores_in_five_years(boolean backedUp) {
        Duration period = Duration.ofDays(5 * 365).dividedBy(100);
        long revision = 1;
        for (int i = 1; i <= 100; i++) {
            long now = THEN + i * period.toMillis();
            long seen = revision + period.toMinutes() * 10;
            revision = backedUp
                    ? new RevisionBump(seen - 1, now - 60_000, TEN_PER_MINUTE, TEN_PER_MINUTE).next(now)
                    : new RevisionBump(revision, now - period.toMillis(), TEN_PER_MINUTE, TEN_PER_MINUTE).next(now);
            assertThat(revision).isGreaterThan(seen);
        }
        assertThat(revision).isLessThan(1L << 31);
    }

    @ParameterizedTest
    @ValueSource(longs = {TEN_PER_MINUTE, 50_000 * 3600})
    void second_restore_from_one_backup_exceeds_the_first_and_its_writes(long revisionsPerHour) {
        RevisionBump bump = new RevisionBump(5, THEN, revisionsPerHour, revisionsPerHour);
        for (long hours : new long[] {1, 24, 24 * 365}) {
            assertThat(bump.next(THEN + Duration.ofHours(1 + hours).toMillis()))
                    .isGreaterThan(bump.next(THEN + Duration.ofHours(1).toMillis()) + hours * revisionsPerHour);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"1970", "2026", "2027", "2028", "2999"})
    void any_clock_exceeds_the_backup_and_leaves_a_quiet_store_small(String year) {
        long now = Instant.parse(year + "-01-01T00:00:00Z").toEpochMilli();

        assertThat(new RevisionBump(5, THEN, TEN_PER_MINUTE, TEN_PER_MINUTE).next(now))
                .isBetween(3_000_000L, 500_000_000L);
        assertThat(new RevisionBump(5, THEN, 1L << 32, 1L << 32).next(now)).isBetween(1L << 32, 1L << 45);
    }

    @Test
    void bulk_load_does_not_count_for_the_months_after_it() {
        RevisionBump bump = new RevisionBump(50_000, THEN, 50_000, 50_000 / RevisionBump.PEAK_HOURS);

        assertThat(bump.next(THEN + Duration.ofDays(200).toMillis())).isLessThan(200_000_000);
    }
}
