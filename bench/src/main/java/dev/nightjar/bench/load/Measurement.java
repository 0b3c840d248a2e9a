/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.load;

import dev.nightjar.bench.driver.Memory;
import java.time.Duration;
import java.util.Comparator;
import java.util.stream.Stream;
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
        @Nullable Memory peakMemory) {
    /** Returns the measurement of this interval and another one of the same cluster. */
    public Measurement plus(Measurement other) {
        Histogram both = latency.copy();
        both.add(other.latency);
        return new Measurement(
                operations + other.operations,
                both,
                elapsed.plus(other.elapsed),
                generatorCpu.plus(other.generatorCpu),
                serverCpu == null || other.serverCpu == null ? null : serverCpu.plus(other.serverCpu),
                Stream.concat(Stream.ofNullable(peakMemory), Stream.ofNullable(other.peakMemory))
                        .max(Comparator.comparingLong(Memory::totalBytes))
                        .orElse(null));
    }
}
