/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.result;

/** A value that a {@link Row} can have. Less is better, except for throughput. */
public enum Metric {
    OPERATIONS_PER_SECOND,
    P50_MILLIS,
    P99_MILLIS,
    MAX_MILLIS,
    /** CPU time of all members for each operation. */
    SERVER_CPU_MICROS,
    /** The load generator's share of all processors of its machine. */
    GENERATOR_CPU_PERCENT,
    /** Peak resident memory of all members: the sum of the next two. */
    RESIDENT_MIB,
    ANONYMOUS_MIB,
    FILE_MIB,
    /** A scenario's own value, such as the time to recover. The row names its unit. */
    FIGURE
}
