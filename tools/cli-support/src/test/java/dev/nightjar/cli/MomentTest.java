/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.time.Instant;
import java.time.ZonedDateTime;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MomentTest {
    /** The day after daylight saving time has ended, on which 02:30 occurred twice. */
    private static final ZonedDateTime NOW = ZonedDateTime.parse("2026-10-26T02:15:00+01:00[Europe/Berlin]");

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        10m                           | 2026-10-26T01:05:00Z
        1h30m                         | 2026-10-25T23:45:00Z
        2d                            | 2026-10-24T01:15:00Z
        1d1.5s                        | 2026-10-25T01:14:58.500Z
        1m250ms                       | 2026-10-26T01:13:59.750Z
        2:15                          | 2026-10-26T01:15:00Z
        14:05:11                      | 2026-10-25T13:05:11Z
        02:30                         | 2026-10-25T00:30:00Z
        2026-07-01                    | 2026-06-30T22:00:00Z
        2026-12-29 14:05:11           | 2026-12-29T13:05:11Z
        2026-12-29T14:05              | 2026-12-29T13:05:00Z
        2026-12-29t14:05:11.25z       | 2026-12-29T14:05:11.250Z
        2026-12-29 14:05:11-05:00     | 2026-12-29T19:05:11Z
        2026-12-29T14:05:11.2501+0530 | 2026-12-29T08:35:11.250100Z
        """)
    void time_is_parsed(String text, Instant expected) {
        assertThat(Moment.parseTime(text, NOW)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"20270104, 2027-01-04", "1799020800, 2027-01-04T00:00:00Z", "1799020800250, 2027-01-04T00:00:00.250Z"})
    void future_revision_that_looks_like_a_time_is_explained(long revision, String time) {
        String text = new Moment(revision, null).describeFuture("--since", 9);

        assertThat(Moment.parse(text.replaceFirst(".*; for a time, write ", "")))
                .isEqualTo(Moment.parse(time));
    }

    @ParameterizedTest
    @ValueSource(longs = {10, 20271301, Long.MAX_VALUE})
    void other_future_revision_gets_no_time(long revision) {
        assertThat(new Moment(revision, null).describeFuture("--since", 9)).endsWith("is after the newest one, 9");
    }

    @ParameterizedTest
    @ValueSource(longs = {0, -1, 1405, Long.MAX_VALUE})
    void integer_is_a_revision(long revision) {
        assertThat(Moment.parse(Long.toString(revision))).isEqualTo(new Moment(revision, null));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "five", "-10m", "1d2", "1w2h", "999999d", "25:00", "2026-02-30", "1.5", "9223372036854775808"
            })
    void anything_else_is_rejected(String text) {
        assertThatIllegalArgumentException().isThrownBy(() -> Moment.parse(text));
    }

    @ParameterizedTest
    @ValueSource(strings = {"2026-10-25T00:30:00.001Z", "2026-10-25T01:30:00.001Z"})
    void printed_time_is_one_shell_word_for_the_same_instant_in_any_zone(Instant time) {
        String printed = Moment.format(time.toEpochMilli(), NOW.getZone());

        assertThat(printed).matches("2026-10-25T02:30:00\\.001\\+0[12]:00");
        assertThat(Moment.parse(printed).time()).isEqualTo(time);
    }
}
