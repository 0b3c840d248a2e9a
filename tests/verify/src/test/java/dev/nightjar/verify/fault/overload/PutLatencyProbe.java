/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import dev.nightjar.verify.driver.ApiClient;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/** Puts one key in a loop while a test runs an expensive operation, and reports the maximum put latency. */
final class PutLatencyProbe implements AutoCloseable {
    /** Several times the usual latency, to allow for a busy machine. */
    private static final long MIN_BOUND_MILLIS = 5_000;

    /** On a slow machine, the bound grows to this multiple of the baseline latency. */
    private static final int BASELINE_MULTIPLIER = 1_000;

    private static final int BASELINE_PUTS = 21;

    private final String endpoint;
    private final UnaryOperator<ApiClient> credentials;
    private final long boundMillis;
    private final CompletableFuture<Long> maxLatencyMillis;
    private volatile boolean stopped;

    /** Measures the baseline put latency, then starts putting in the background. */
    PutLatencyProbe(String endpoint) {
        this(endpoint, UnaryOperator.identity());
    }

    /** Starts a probe that authenticates with {@code token}. */
    PutLatencyProbe(String endpoint, String token) {
        this(endpoint, api -> api.withToken(token));
    }

    private PutLatencyProbe(String endpoint, UnaryOperator<ApiClient> credentials) {
        this.endpoint = endpoint;
        this.credentials = credentials;
        long relative = TimeUnit.NANOSECONDS.toMillis(BASELINE_MULTIPLIER * baselineNanos());
        this.boundMillis = Math.clamp(relative, MIN_BOUND_MILLIS, 3 * MIN_BOUND_MILLIS);
        this.maxLatencyMillis = CompletableFuture.supplyAsync(this::putUntilStopped);
    }

    private long baselineNanos() {
        List<Long> nanos = new ArrayList<>();
        try (ApiClient api = credentials.apply(new ApiClient(endpoint))) {
            for (int i = 0; i < BASELINE_PUTS; i++) {
                nanos.add(putNanos(api));
            }
        }
        return nanos.stream().sorted().toList().get(BASELINE_PUTS / 2);
    }

    private static long putNanos(ApiClient api) {
        long startNanos = System.nanoTime();
        api.put("other", "value");
        return System.nanoTime() - startNanos;
    }

    private long putUntilStopped() {
        long maxNanos = 0;
        try (ApiClient api = credentials.apply(new ApiClient(endpoint))) {
            while (!stopped) {
                maxNanos = Math.max(maxNanos, putNanos(api));
            }
        }
        return TimeUnit.NANOSECONDS.toMillis(maxNanos);
    }

    /** Returns the highest acceptable latency on this machine. */
    long boundMillis() {
        return boundMillis;
    }

    /** Stops the probe and returns the maximum latency. Fails if any put failed. */
    long maxLatencyMillis() {
        close();
        return maxLatencyMillis.join();
    }

    @Override
    public void close() {
        stopped = true;
    }
}
