/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Detects memory leaks by sampling a server's live heap after each of many identical workloads. Not thread-safe. */
public final class HeapLeakDetector {
    private static final Logger LOG = LoggerFactory.getLogger(HeapLeakDetector.class);

    /** Fewer samples are inconclusive, because caches and pools take a few workloads to fill. */
    private static final int MIN_SAMPLES = 4;

    /** Tolerated variation between samples. */
    private static final long TOLERANCE_BYTES = 4 << 20;

    private final List<Long> samples = new ArrayList<>();

    /** Samples the live heap. Call between workloads, while the server is idle. Needs Nightjar. */
    public void sample(ServerUnderTest server) {
        server.trimMemory();
        addSample(server.liveHeapBytes().orElseThrow());
        LOG.info(
                "live heap {} KiB, {}",
                samples.stream().map(bytes -> bytes >> 10).toList(),
                ServerMemory.of(server));
    }

    void addSample(long bytes) {
        samples.add(bytes);
    }

    public boolean hasEnoughSamples() {
        return samples.size() >= MIN_SAMPLES;
    }

    /**
     * Fails if there are too few samples, or if every sample in the second half exceeds every sample in the first half by
     * the tolerance.
     */
    public void assertNoLeak() {
        assertThat(samples).as("samples of the live heap").hasSizeGreaterThanOrEqualTo(MIN_SAMPLES);
        int half = samples.size() / 2;
        assertThat(Collections.min(samples.subList(half, samples.size())))
                .as("live heap after each workload: %s", samples)
                .isLessThan(Collections.max(samples.subList(0, half)) + TOLERANCE_BYTES);
    }
}
