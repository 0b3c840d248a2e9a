/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Measures the time from the start of a put to the call of its listener. Not part of a build. */
@Tag("benchmark")
class EmbeddedBenchmarkTest {
    private static final Logger LOG = LoggerFactory.getLogger(EmbeddedBenchmarkTest.class);
    private static final int PUTS = 20_000;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void put_to_event_latency(boolean fsync) throws InterruptedException {
        try (Nightjar server = Nightjar.builder().fsync(fsync).start()) {
            BlockingQueue<Long> arrivals = new LinkedBlockingQueue<>();
            server.store().watch(Watch.key("a"), batch -> arrivals.add(System.nanoTime()));
            String value = "x".repeat(256);
            long[] micros = new long[PUTS];
            for (int i = -PUTS; i < PUTS; i++) { // the first half is the warm-up
                long start = System.nanoTime();
                server.store().put("a", value);
                micros[Math.max(0, i)] = (arrivals.take() - start) / 1000;
            }
            assertThat(arrivals).isEmpty();
            Arrays.sort(micros);
            LOG.warn("fsync={}: p50 {} us, p99 {} us", fsync, micros[PUTS / 2], micros[PUTS / 100 * 99]);
        }
    }
}
