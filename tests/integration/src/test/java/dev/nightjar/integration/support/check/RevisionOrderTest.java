/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.RevisionOrder.CompletedCall;
import java.util.List;
import org.junit.jupiter.api.Test;

class RevisionOrderTest {
    private static List<String> violations(CompletedCall... calls) {
        return RevisionOrder.violations(List.of(calls));
    }

    private static CompletedCall read(long begin, long end, long revision) {
        return new CompletedCall(begin, end, false, revision);
    }

    private static CompletedCall write(long begin, long end, long revision) {
        return new CompletedCall(begin, end, true, revision);
    }

    @Test
    void increasing_writes_and_non_decreasing_reads_are_accepted() {
        assertThat(violations(write(0, 1, 2), read(2, 3, 2), read(4, 5, 2), write(6, 7, 3), read(8, 9, 4)))
                .isEmpty();
    }

    @Test
    void read_below_an_acknowledged_write_is_a_violation() {
        assertThat(violations(write(0, 1, 3), read(2, 3, 2))).hasSize(1);
        assertThat(violations(read(2, 3, 2), write(0, 1, 3))).hasSize(1);
    }

    @Test
    void write_that_reuses_a_revision_already_read_is_a_violation() {
        assertThat(violations(read(0, 1, 3), write(2, 3, 3))).hasSize(1);
    }

    @Test
    void concurrent_calls_are_unconstrained() {
        assertThat(violations(write(0, 10, 3), read(1, 2, 1), read(3, 12, 3), write(4, 11, 2)))
                .isEmpty();
    }
}
