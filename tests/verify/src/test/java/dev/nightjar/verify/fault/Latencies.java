/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import java.util.ArrayList;
import java.util.List;

/** Records call latencies and computes percentiles. Not thread-safe. */
public final class Latencies {
    private final List<Long> nanos = new ArrayList<>();

    public void time(Runnable call) {
        long startNanos = System.nanoTime();
        call.run();
        nanos.add(System.nanoTime() - startNanos);
    }

    /** Returns the latency at a percentile (0 to 100) in milliseconds. */
    public double percentileMillis(int percentile) {
        int index = Math.max(0, (nanos.size() * percentile + 99) / 100 - 1);
        return nanos.stream().sorted().toList().get(index) / 1e6;
    }

    @Override
    public String toString() {
        return "p50 %.1f ms, p99 %.1f ms, max %.1f ms"
                .formatted(percentileMillis(50), percentileMillis(99), percentileMillis(100));
    }
}
