/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Fails an input that allocates more memory or uses more CPU time than its size justifies.
 *
 * <p>For an input with {@code r} requests and {@code n} bytes (requests after decompression, plus responses):
 *
 * <pre>
 * allocated bytes &lt;= 2 MiB * r + 512 * min(n, 64 KiB) + 24 * n
 * CPU time        &lt;= 500 ms + 20 ms * r + 1 µs * n
 * </pre>
 *
 * <p>The second term allows a few bytes to become an object, but only for a bounded number of elements; beyond that a
 * request may only be copied. Allocated bytes are those of the heap and of direct buffers, garbage included. Both
 * measures cover every Java thread but the caller, so neither depends on the load of the machine.
 *
 * <p>Class loading, instrumentation, background work and data left by earlier inputs all add to a measurement. An
 * input therefore fails only if it exceeds a limit four times in a row, the last two on new servers. That also makes
 * findings replayable.
 */
final class CostOracle {
    private static final long BYTES_PER_REQUEST = 2 << 20;
    private static final long SMALL_INPUT_BYTES = 64 << 10;
    private static final long SMALL_INPUT_FACTOR = 512;
    private static final long COPY_FACTOR = 24;

    private static final long NANOS_PER_INPUT = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long NANOS_PER_REQUEST = TimeUnit.MILLISECONDS.toNanos(20);
    private static final long NANOS_PER_BYTE = 1000;

    private static final int ATTEMPTS = 4;

    private final FuzzTarget target;

    CostOracle(FuzzTarget target) {
        this.target = target;
    }

    void check(byte[] input) throws Exception {
        String violation = measure(input, false);
        for (int attempt = 1; violation != null && attempt < ATTEMPTS; attempt++) {
            violation = measure(input, attempt > 1); // usually caused by class loading, which needs no reset
        }
        if (violation != null) {
            throw new AssertionError(violation);
        }
    }

    /** Runs an input once. Returns a description of the exceeded limit, or null. */
    private @Nullable String measure(byte[] input, boolean reset) throws Exception {
        target.prepare(reset);
        long bytesBefore = allocatedBytes();
        long nanosBefore = OtherThreads.cpuNanos();
        FuzzTarget.Traffic traffic = target.run(input);
        long bytes = allocatedBytes() - bytesBefore;
        long nanos = OtherThreads.cpuNanos() - nanosBefore;

        long maxBytes = BYTES_PER_REQUEST * traffic.requests()
                + SMALL_INPUT_FACTOR * Math.min(traffic.bytes(), SMALL_INPUT_BYTES)
                + COPY_FACTOR * traffic.bytes();
        long maxNanos = NANOS_PER_INPUT + NANOS_PER_REQUEST * traffic.requests() + NANOS_PER_BYTE * traffic.bytes();
        if (bytes > maxBytes) {
            return "allocated %d bytes, limit %d, for %s".formatted(bytes, maxBytes, traffic);
        }
        if (nanos > maxNanos) {
            return "used %d ms of CPU time, limit %d, for %s"
                    .formatted(nanos / 1_000_000, maxNanos / 1_000_000, traffic);
        }
        return null;
    }

    private static long allocatedBytes() {
        return OtherThreads.allocatedHeapBytes() + DirectMemoryHook.allocatedBytes();
    }
}
