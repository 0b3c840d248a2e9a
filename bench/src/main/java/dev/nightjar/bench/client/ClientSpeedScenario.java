/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.client;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.load.Operation;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;

/** Measures the throughput and latency of both libraries on one member, in alternating rounds. */
public final class ClientSpeedScenario implements Scenario {
    private static final String VALUE = "v".repeat(256);
    private static final int KEYS = 1000;

    private record Workload(String name, String unit, int inFlight, Function<Library, Operation> operation) {}

    @Override
    public String name() {
        return "client";
    }

    @Override
    public String description() {
        return "Throughput, latency and idle cost of NightjarClient and jetcd";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(6, 85, 215));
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
        Cluster cluster = trial.open(1);
        URI url = cluster.members().getFirst().clientUrl();
        String key = cluster.key("key").toStringUtf8();
        try (Library nightjar = Library.Nightjar.connect(List.of(url), url);
                Library jetcd = Library.Jetcd.connect(List.of(url))) {
            long first = Client.await(nightjar.put(key, VALUE));
            Function<Library, Operation> put = library -> (_, number) -> library.put(key + number % KEYS, VALUE)
                    .thenAccept(revision -> Check.atLeast("the revision", first + 1, revision));
            Function<Library, Operation> get = library -> (_, _) ->
                    library.get(key).thenAccept(value -> Check.that(value.equals(VALUE), "a get returns the value"));
            for (Workload workload : List.of(
                    new Workload("Get, 100 in flight", "gets", 100, get),
                    new Workload("Put, 100 in flight", "puts", 100, put),
                    new Workload("Get, sequential", "gets", 1, get),
                    new Workload("Put, sequential", "puts", 1, put),
                    new Workload(
                            "Put until its event", "events", 1, library -> watched(library, key + library.name())))) {
                measure(trial, cluster, workload, List.of(nightjar, jetcd));
            }
        }
        measureIdle(trial, cluster, () -> Library.Nightjar.connect(List.of(url), url));
        measureIdle(trial, cluster, () -> Library.Jetcd.connect(List.of(url)));
    }

    /** Reports what watches cost while nothing is written. */
    private static void measureIdle(Trial trial, Cluster cluster, Supplier<Library> connect)
            throws IOException, InterruptedException {
        int count = trial.scale().pick(50, 5000);
        Duration window = Duration.ofMillis(trial.scale().pick(100, 6000));
        Member member = cluster.members().getFirst();
        String key = cluster.key("idle").toStringUtf8();
        try (Library library = connect.get()) {
            long start = Client.await(library.put(key, VALUE));
            CountDownLatch registered = new CountDownLatch(count);
            for (int i = 0; i < count; i++) {
                library.watch(key, start + 1, _ -> registered.countDown());
            }
            var _ = Client.await(library.put(key, VALUE));
            Check.that(registered.await(5, TimeUnit.MINUTES), "each watch receives the event");
            Delays.waitFor(window); // lets the JIT compilers finish
            Duration client = ownCpuTime();
            Duration server = member.cpuTime();
            Delays.waitFor(window);
            String name = "%,d idle watches, %s: CPU of the ".formatted(count, library.name());
            trial.report(Row.named(name + "client").figure(percent(ownCpuTime().minus(client), window), "%"));
            trial.report(
                    Row.named(name + "server").figure(percent(member.cpuTime().minus(server), window), "%"));
        }
    }

    private static Duration ownCpuTime() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow();
    }

    private static double percent(Duration part, Duration whole) {
        return 100.0 * part.toNanos() / whole.toNanos();
    }

    /** Returns a put that is complete when both its response and its event have arrived. */
    private static Operation watched(Library library, String key) {
        var next = new AtomicReference<>(new CompletableFuture<Long>());
        long start = library.put(key, VALUE).orTimeout(1, TimeUnit.MINUTES).join() + 1;
        library.watch(
                key,
                start,
                revision -> next.getAndSet(new CompletableFuture<>()).complete(revision));
        return (_, _) -> {
            CompletableFuture<Long> event = next.get();
            return library.put(key, VALUE)
                    .thenAcceptBoth(event, (written, seen) -> Check.equal("the event's revision", written, seen));
        };
    }

    /** Reports each library's round with the median throughput. */
    private static void measure(Trial trial, Cluster cluster, Workload workload, List<Library> libraries)
            throws IOException, InterruptedException {
        Duration window = Duration.ofMillis(trial.scale().pick(50, 500, 2000));
        int rounds = trial.scale().pick(1, 5);
        Map<Library, Load> loads = new HashMap<>();
        Map<Library, List<Measurement>> results = new HashMap<>();
        for (Library library : libraries) {
            Load load =
                    Load.closedLoop(workload.inFlight(), workload.operation().apply(library));
            load.run(1);
            load.runFor(window.multipliedBy(workload.inFlight() > 1 ? 10 : 1));
            loads.put(library, load);
        }
        for (int round = 0; round < rounds; round++) {
            for (Library library : round % 2 == 0 ? libraries : libraries.reversed()) {
                Load load = Objects.requireNonNull(loads.get(library));
                results.computeIfAbsent(library, _ -> new ArrayList<>())
                        .add(Meter.measure(cluster, () -> load.runFor(window)));
            }
        }
        for (Library library : libraries) {
            List<Measurement> all = Objects.requireNonNull(results.get(library));
            all.sort(Comparator.comparingLong(Measurement::operations));
            trial.report(
                    Row.named(workload.name() + ", " + library.name()).measured(all.get(rounds / 2), workload.unit()));
        }
    }
}
