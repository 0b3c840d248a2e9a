/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.load;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Memory;
import dev.nightjar.bench.driver.ServerProcess;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/** Measures elapsed time, CPU time and peak resident memory from its creation until it is stopped. */
public final class Meter implements AutoCloseable {
    private static final long SAMPLE_INTERVAL_MILLIS = 100;

    private final List<? extends ServerProcess> members;
    private final ScheduledExecutorService sampler = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("bench-meter").daemon().factory());
    private final Duration serverCpuAtStart;
    private final Duration generatorCpuAtStart = generatorCpu();
    private final long startNanos;

    private @Nullable Memory peak;

    /** Work that returns the latencies of its operations. */
    @FunctionalInterface
    public interface Work {
        Histogram run() throws IOException, InterruptedException;
    }

    public Meter(Cluster cluster) {
        this(cluster.members());
    }

    public Meter(List<? extends ServerProcess> members) {
        this.members = members;
        serverCpuAtStart = serverCpu();
        var _ = sampler.scheduleAtFixedRate(this::sampleMemory, 0, SAMPLE_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        startNanos = System.nanoTime();
    }

    public static Measurement measure(Cluster cluster, Work work) throws IOException, InterruptedException {
        try (Meter meter = new Meter(cluster)) {
            return meter.stop(work.run());
        }
    }

    /** Ends the measurement, with one operation for each value in {@code latency}. */
    public Measurement stop(Histogram latency) {
        return stop(latency.getTotalCount(), latency);
    }

    /** Ends a measurement of operations that were not timed one by one. */
    public Measurement stop(long operations) {
        return stop(operations, Load.newHistogram());
    }

    /** Ends a measurement in which only some operations were timed. */
    public synchronized Measurement stop(long operations, Histogram latency) {
        Duration elapsed = Duration.ofNanos(System.nanoTime() - startNanos);
        close();
        sampleMemory();
        return new Measurement(
                operations,
                latency,
                elapsed,
                generatorCpu().minus(generatorCpuAtStart),
                members.isEmpty() ? null : serverCpu().minus(serverCpuAtStart),
                peak);
    }

    @Override
    public void close() {
        sampler.shutdown();
    }

    private synchronized void sampleMemory() {
        members.stream()
                .flatMap(member -> member.memory().stream())
                .reduce(Memory::plus)
                .filter(sum -> peak == null || sum.totalBytes() > peak.totalBytes())
                .ifPresent(sum -> peak = sum);
    }

    private Duration serverCpu() {
        return members.stream().map(ServerProcess::cpuTime).reduce(Duration.ZERO, Duration::plus);
    }

    private static Duration generatorCpu() {
        return ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
    }
}
