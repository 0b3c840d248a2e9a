/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import java.util.ArrayList;
import java.util.List;

/** How long calls took that were made one after the other. Not thread safe. */
final class Latencies {
    private final List<Long> nanos = new ArrayList<>();

    void time(Runnable call) {
        long begin = System.nanoTime();
        call.run();
        nanos.add(System.nanoTime() - begin);
    }

    void addAll(Latencies others) {
        nanos.addAll(others.nanos);
    }

    /** So many of a hundred calls took no longer, in milliseconds. */
    double millis(int ofHundred) {
        int last = Math.max(0, (nanos.size() * ofHundred + 99) / 100 - 1);
        return nanos.stream().sorted().toList().get(last) / 1e6;
    }

    @Override
    public String toString() {
        return "%.1f ms (half), %.1f ms (99 %%), %.1f ms (all)".formatted(millis(50), millis(99), millis(100));
    }
}
