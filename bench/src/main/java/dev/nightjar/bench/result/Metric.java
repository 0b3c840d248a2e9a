/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.result;

/** A value that a {@link Row} can have. Less is better, except for throughput. */
public enum Metric {
    OPERATIONS_PER_SECOND("throughput"),
    P50_MILLIS("p50"),
    P99_MILLIS("p99"),
    MAX_MILLIS("maximum latency"),
    /** CPU time of all members for each operation. */
    SERVER_CPU_MICROS("CPU time"),
    /** The load generator's share of all processors of its machine. */
    GENERATOR_CPU_PERCENT("generator CPU"),
    /** Peak resident memory of all members: the sum of the next two. */
    RESIDENT_MIB("memory"),
    ANONYMOUS_MIB("anonymous"),
    FILE_MIB("file-backed"),
    /** A scenario's own value, such as the time to recover. The row names its unit. */
    FIGURE("result");

    private final String label;

    Metric(String label) {
        this.label = label;
    }

    /** Returns the name in tables and charts. */
    public String label() {
        return label;
    }
}
