/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.everyday;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Memory;
import dev.nightjar.bench.everyday.EverydayLoad.Window;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import org.HdrHistogram.Histogram;

/** Runs the everyday load for 15 minutes, to show how long a new cluster takes to reach its steady state. */
public final class SteadyEverydayScenario implements Scenario {
    private static final int SAMPLE_SECONDS = 30;
    private static final int FIRST_SAMPLES = 2;

    @Override
    public String name() {
        return "steady-everyday";
    }

    @Override
    public String description() {
        return "The everyday cluster over 15 minutes; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(15, 920));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean onlyWhenNamed() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        int samples = trial.scale().pick(6, 30);
        Duration interval = trial.scale().pick(Duration.ofMillis(200), Duration.ofSeconds(SAMPLE_SECONDS));
        Cluster cluster = trial.open(ClusterSpec.of(EverydayScenario.MEMBERS).withMutualTls());
        try (EverydayLoad load = EverydayLoad.of(cluster, new Balancer(cluster), trial.scale())) {
            var timeline = new Timeline(trial, cluster, load, interval);
            EverydayScenario.measure(trial, "Everyday, first minute", cluster, () -> timeline.run(FIRST_SAMPLES));
            var _ = timeline.run(samples - samples / 3 - FIRST_SAMPLES);
            EverydayScenario.measure(trial, "Everyday, 10–15 min", cluster, () -> timeline.run(samples / 3));
        }
    }

    /** Runs the load, and reports a sample after each interval. */
    private static final class Timeline {
        private final Trial trial;
        private final Cluster cluster;
        private final EverydayLoad load;
        private final Duration interval;
        private long seconds;

        Timeline(Trial trial, Cluster cluster, EverydayLoad load, Duration interval) {
            this.trial = trial;
            this.cluster = cluster;
            this.load = load;
            this.interval = interval;
        }

        /** Returns the latencies of all of these intervals. */
        Window run(int intervals) throws IOException, InterruptedException {
            Window all = new Window(false);
            for (int i = 0; i < intervals; i++) {
                try (Meter meter = new Meter(cluster)) {
                    Window window = load.runFor(interval);
                    seconds += SAMPLE_SECONDS;
                    trial.report(Row.named("Everyday cluster over time")
                            .size(seconds, "seconds")
                            .sample(sample(window, meter.stop(0))));
                    all.add(window);
                }
            }
            return all;
        }

        private static Map<String, Double> sample(Window window, Measurement usage) {
            Map<String, Double> values = new LinkedHashMap<>();
            for (int percentile : new int[] {50, 99}) {
                values.put("Put p" + percentile + " (ms)", millis(window.puts, percentile));
                values.put("Get p" + percentile + " (ms)", millis(window.gets, percentile));
                values.put("Event p" + percentile + " (ms)", millis(window.events, percentile));
            }
            values.put("CPU per member (% of a core)", EverydayScenario.cpuPercent(usage));
            Memory peak = usage.peakMemory();
            if (peak != null) {
                double mib = (double) peak.anonymousBytes() / (1 << 20);
                values.put("Anonymous memory per member (MiB)", mib / EverydayScenario.MEMBERS);
            }
            return values;
        }

        private static double millis(Histogram nanos, int percentile) {
            return nanos.getValueAtPercentile(percentile) / 1e6;
        }
    }
}
