/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.state.apply.Applier.ApplyObserver;
import dev.nightjar.state.apply.CommandCodec.Command;
import dev.nightjar.state.apply.Result;
import io.prometheus.metrics.core.datapoints.DistributionDataPoint;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** Records apply latency. Not thread-safe; confined to the apply thread. */
public final class ApplyMetrics implements ApplyObserver {
    private final Metrics metrics;
    private final SlowApplyLogger slowApplies;
    private final Map<String, DistributionDataPoint> successes = new HashMap<>();
    private final Map<String, DistributionDataPoint> failures = new HashMap<>();

    public ApplyMetrics(Metrics metrics, Duration slowThreshold) {
        this.metrics = metrics;
        this.slowApplies = new SlowApplyLogger(metrics, slowThreshold);
    }

    @Override
    public long nanoTime() {
        return System.nanoTime();
    }

    @Override
    public void onApplied(Command command, Result result, long nanos) {
        boolean success = !(result instanceof Result.Failed);
        (success ? successes : failures)
                .computeIfAbsent(
                        command.label(), op -> metrics.applyDuration.labelValues(op, Boolean.toString(success), "v3"))
                .observe(Metrics.seconds(nanos));
        slowApplies.onApply(command, result, nanos);
    }
}
