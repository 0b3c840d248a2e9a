/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.recovery;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Starts new clusters, and measures the time and the CPU time until each has acknowledged a put. */
public final class StartUpScenario implements Scenario {
    private static final String SECTION = "Start-up";

    @Override
    public String name() {
        return "start-up";
    }

    @Override
    public String description() {
        return "Time until three new members accept a put, without and with mutual TLS";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(8, 15));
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
        ClusterSpec plain = ClusterSpec.of(trial.scale().pick(1, 3)).withManualStart();
        measure(trial, "Start, plain", plain, 1);
        if (trial.scale() != Scale.QUICK) {
            measure(trial, "Start, mutual TLS", plain.withMutualTls(true), 1);
            measure(trial, "Start of two clusters, plain", plain, 2);
        }
        measure(trial, "Start of two clusters, mutual TLS", plain.withMutualTls(true), 2);
    }

    private static void measure(Trial trial, String name, ClusterSpec spec, int count)
            throws IOException, InterruptedException {
        List<Cluster> clusters = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            clusters.add(trial.open(spec));
        }
        Duration cpuTime = Duration.ZERO;
        Duration elapsed;
        try (ExecutorService probes = Executors.newCachedThreadPool()) {
            long start = System.nanoTime();
            List<Callable<Duration>> firstPuts = new ArrayList<>();
            for (Cluster cluster : clusters) {
                for (Member member : cluster.members()) {
                    member.start();
                }
                firstPuts.add(() -> cpuTimeAtFirstPut(cluster.members(), probes));
            }
            for (Future<Duration> firstPut : probes.invokeAll(firstPuts)) {
                cpuTime = cpuTime.plus(firstPut.get());
            }
            elapsed = Duration.ofNanos(System.nanoTime() - start);
        } catch (ExecutionException e) {
            throw new IOException("a cluster did not start", e.getCause());
        }
        for (Cluster cluster : clusters) {
            cluster.close();
        }
        Row.Builder time = Row.named(name + ", until a put").section(SECTION).figure(elapsed);
        trial.report(count == 1 ? time.headline(Metric.FIGURE) : time);
        trial.report(Row.named(name + ", CPU time per member")
                .section(SECTION)
                .figure(cpuTime.dividedBy((long) count * spec.members())));
    }

    /** Waits until any member acknowledges a put, and returns the CPU time of all. */
    private static Duration cpuTimeAtFirstPut(List<Member> members, ExecutorService probes)
            throws ExecutionException, InterruptedException {
        probes.invokeAny(members.stream()
                .<Callable<Duration>>map(member -> member::awaitPut)
                .toList());
        return members.stream().map(Member::cpuTime).reduce(Duration.ZERO, Duration::plus);
    }
}
