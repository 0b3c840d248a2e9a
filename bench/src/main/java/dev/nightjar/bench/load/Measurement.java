/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.load;

import dev.nightjar.bench.driver.Memory;
import java.time.Duration;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link Meter} observed.
 *
 * @param latency in nanoseconds; empty if operations were not timed one by one
 * @param serverCpu of all members; null for a remote cluster
 * @param peakMemory of all members, when their sum was highest; null for a remote cluster or without Linux
 */
public record Measurement(
        long operations,
        Histogram latency,
        Duration elapsed,
        Duration generatorCpu,
        @Nullable Duration serverCpu,
        @Nullable Memory peakMemory) {}
