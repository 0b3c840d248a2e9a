/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.everyday;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.driver.Memory;
import dev.nightjar.bench.everyday.EverydayLoad.Window;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Runs the everyday load on a new cluster, on a warm one, during a rolling restart, and after a burst of puts. */
public final class EverydayScenario implements Scenario {
    static final int MEMBERS = 3;

    private static final int SATURATING_CLIENTS = 100;

    /** A part of a run. */
    @FunctionalInterface
    interface Period {
        Window run() throws IOException, InterruptedException;
    }

    @Override
    public String name() {
        return "everyday";
    }

    @Override
    public String description() {
        return "Three members with mutual TLS at 300 requests per second, and a rolling restart";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(20, 110));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean repeated() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        // The time that stands for a second of the schedule.
        Duration second = Duration.ofMillis(trial.scale().pick(20, trial.isWarmUp() ? 150 : 1_000));
        Cluster cluster = trial.open(ClusterSpec.of(MEMBERS).withMutualTls());
        Balancer balancer = new Balancer(cluster);
        try (EverydayLoad load = EverydayLoad.of(cluster, balancer, trial.scale())) {
            measure(trial, "Everyday, first 20 s", cluster, () -> load.runFor(second.multipliedBy(20)));
            load.runFor(second.multipliedBy(40));
            measure(trial, "Everyday, 60–80 s", cluster, () -> load.runFor(second.multipliedBy(20)));

            List<Member> restarted = cluster.members().subList(0, trial.scale().pick(1, MEMBERS));
            try (ExecutorService executor = Executors.newSingleThreadExecutor()) {
                Future<Duration> restart = executor.submit(() -> restart(restarted, balancer, second));
                try {
                    reportRestart(trial, load.runDuring(restart), restart.get());
                } catch (ExecutionException e) {
                    throw new IOException("the rolling restart failed", e.getCause());
                } finally {
                    restart.cancel(true);
                }
            }

            Duration burst = trial.scale().pick(trial.scale().window(), Duration.ofSeconds(10));
            Measurement saturated = Meter.measure(cluster, () -> load.saturate(SATURATING_CLIENTS, burst));
            Window after = load.runFor(second.multipliedBy(10));
            trial.report(row("Saturated after the restart, put")
                    .measured(saturated, "puts")
                    .headline(Metric.OPERATIONS_PER_SECOND));
            trial.report(row("10 s after saturation, put").latency(after.puts));
            trial.report(
                    row("10 s after saturation, event").latency(after.events).headline(Metric.P99_MILLIS));
        }
    }

    static void measure(Trial trial, String name, Cluster cluster, Period period)
            throws IOException, InterruptedException {
        Window window;
        Measurement usage;
        try (Meter meter = new Meter(cluster)) {
            window = period.run();
            usage = meter.stop(0);
        }
        trial.report(row(name + ", put").latency(window.puts).headline(Metric.P50_MILLIS));
        trial.report(row(name + ", get").latency(window.gets));
        trial.report(row(name + ", list").latency(window.lists));
        trial.report(row(name + ", event").latency(window.events).headline(Metric.P99_MILLIS));
        double percentPerNano = 100.0 / usage.elapsed().toNanos();
        trial.report(row(name + ", CPU per member")
                .figure(cpuPercent(usage), "% of a core")
                .headline(Metric.FIGURE));
        Memory peak = usage.peakMemory();
        if (peak != null) {
            trial.report(
                    row(name + ", per member").memory(peak.dividedBy(MEMBERS)).headline(Metric.RESIDENT_MIB));
        }
        trial.report(row(name + ", CPU of the load generator")
                .figure(usage.generatorCpu().toNanos() * percentPerNano, "% of a core"));
    }

    /** Returns the mean CPU usage of the members, in percent. */
    static double cpuPercent(Measurement usage) {
        return 100.0
                * Objects.requireNonNull(usage.serverCpu()).toNanos()
                / usage.elapsed().toNanos()
                / MEMBERS;
    }

    /** Returns the time from the first SIGTERM until the last member serves. */
    private static Duration restart(List<Member> members, Balancer balancer, Duration margin)
            throws IOException, InterruptedException {
        // The margins put the requests that are sent just before and after the restart into its window.
        Delays.waitFor(margin.plusMillis(100));
        long start = System.nanoTime();
        for (int i = 0; i < members.size(); i++) {
            Member member = members.get(i);
            member.stop();
            member.start();
            member.awaitReady();
            balancer.reconnect(i);
        }
        Duration duration = Duration.ofNanos(System.nanoTime() - start);
        Delays.waitFor(margin);
        return duration;
    }

    private static void reportRestart(Trial trial, Window window, Duration duration) throws IOException {
        trial.report(row("Rolling restart, duration").figure(duration).headline(Metric.FIGURE));
        trial.report(row("Rolling restart, failed").figure(window.failedRequests.get(), "requests"));
        trial.report(row("Rolling restart, put").latency(window.puts).headline(Metric.P99_MILLIS));
        trial.report(row("Rolling restart, get").latency(window.gets));
        trial.report(row("Rolling restart, event").latency(window.events));
    }

    private static Row.Builder row(String name) {
        return Row.named(name).section("Everyday");
    }
}
