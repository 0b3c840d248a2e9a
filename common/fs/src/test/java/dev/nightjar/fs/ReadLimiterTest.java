/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ReadLimiterTest {
    private final ReadLimiter limiter = new ReadLimiter(1, Runnable::run, () -> {});

    @Test
    void only_a_bounded_number_of_cold_reads_is_exempt() {
        List<ReadLimiter.Permit> cold = new ArrayList<>();
        for (int i = 0; i <= ReadLimiter.MAX_COLD_READS; i++) {
            assertThat(limiter.hasCapacity()).isTrue();
            cold.add(limiter.acquire());
            assertThat(limiter.hasCapacity()).isFalse();
            cold.getLast().run(() -> {
                DiskReads.beforeRead();
                DiskReads.beforeRead();
            });
        }
        assertThat(limiter.hasCapacity()).isFalse();

        cold.forEach(ReadLimiter.Permit::release);
        assertThat(limiter.hasCapacity()).isTrue();
        limiter.acquire().run(() -> {});
        assertThat(limiter.hasCapacity()).isFalse();
    }
}
