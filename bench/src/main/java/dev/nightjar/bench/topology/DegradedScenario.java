/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.topology;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Makes the links or disks of three members slower in steps, each on a new cluster, until the cluster stops serving. The
 * three sweeps run concurrently, because they mostly wait.
 */
public final class DegradedScenario implements Scenario {
    private static final int MEMBERS = 3;
    private static final int LARGE_BYTES = 250_000;
    private static final Duration TIME_LIMIT = Duration.ofSeconds(30);
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(500);
    private static final String SYNC_CALLS = "fsync,fdatasync,msync";

    private enum Sweep {
        BANDWIDTH("Bandwidth", "kbit/s"),
        ROUND_TRIP("Round trip", "ms"),
        SYNC_LATENCY("Sync latency", "ms");

        final String title;
        final String unit;

        Sweep(String title, String unit) {
            this.title = title;
            this.unit = unit;
        }

        List<Integer> steps() {
            return switch (this) {
                case BANDWIDTH -> List.of(4000, 2000, 1000, 500, 250, 125);
                case ROUND_TRIP -> List.of(200, 400, 600, 800, 1000, 1400, 2000, 3000, 5000);
                case SYNC_LATENCY -> List.of(150, 300, 500, 700, 1000, 1400, 2000, 3000, 5000, 8000);
            };
        }
    }

    @Override
    public String name() {
        return "degraded";
    }

    @Override
    public String description() {
        return "Limits of bandwidth, round trip and sync latency; only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return scale.pick(Duration.ofSeconds(15), Duration.ofMinutes(5));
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
    public void run(Trial trial) throws InterruptedException {
        List<Callable<Sweep>> sweeps = Stream.of(Sweep.values())
                .<Callable<Sweep>>map(sweep -> () -> {
                    sweep(trial, sweep);
                    return sweep;
                })
                .toList();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Sweep> sweep : threads.invokeAll(sweeps)) {
                sweep.get();
            }
        } catch (ExecutionException e) {
            throw new IllegalStateException("a sweep failed", e);
        }
    }

    private static void sweep(Trial trial, Sweep sweep) throws IOException, InterruptedException {
        List<String> phases = List.of(sweep.title + ", steady", sweep.title + ", failover");
        Map<String, Integer> limits = new LinkedHashMap<>();
        for (int step : trial.scale().pick(sweep.steps().subList(0, 1), sweep.steps())) {
            List<Duration> times = measure(trial, sweep, step, phases.size() > 1);
            phases = phases.subList(0, times.size()); // a phase ends at its first failure
            for (int i = 0; i < times.size(); i++) {
                trial.report(Row.named(phases.get(i)).size(step, sweep.unit).figure(times.get(i)));
                limits.put(phases.get(i), step);
            }
            if (phases.isEmpty()) {
                break;
            }
        }
        for (Map.Entry<String, Integer> limit : limits.entrySet()) {
            trial.report(Row.named(limit.getKey() + ", limit in " + sweep.unit).limit(limit.getValue()));
        }
    }

    /** Returns the time until the cluster served, and that after a failover, as far as it did serve. */
    private static List<Duration> measure(Trial trial, Sweep sweep, int step, boolean failOver)
            throws IOException, InterruptedException {
        Link link = new Link(Duration.ZERO);
        List<DelayProxy> proxies = new ArrayList<>();
        List<Duration> times = new ArrayList<>();
        try (Cluster cluster = trial.open(ClusterSpec.of(MEMBERS).withAdvertisedPeerPort(port -> {
            proxies.add(new DelayProxy(port, link));
            return proxies.getLast().port();
        }))) {
            List<Client> clients = new ArrayList<>();
            for (int i = 0; i < MEMBERS; i++) {
                clients.add(cluster.connect(i));
            }
            switch (sweep) {
                case BANDWIDTH -> link.throttle(1000L * step);
                case ROUND_TRIP -> link.delay(Duration.ofMillis(step / 2));
                case SYNC_LATENCY -> delaySyncs(cluster.members(), step);
            }
            Delays.waitFor(trial.scale().window()); // a leader that is going to step down does so by now
            times.add(timeToServe(clients, cluster.key("steady"), sweep));
            if (failOver) {
                int leader = leader(clients, System.nanoTime() + TIME_LIMIT.toNanos());
                cluster.members().get(leader).kill();
                clients.remove(leader);
                times.add(timeToServe(clients, cluster.key("failover"), sweep));
            }
        } catch (TimeoutException e) {
            if (e.getSuppressed().length > 0) {
                throw new IOException("the cluster failed", e.getSuppressed()[0]);
            }
        } finally {
            for (DelayProxy proxy : proxies) {
                proxy.close();
            }
        }
        return times;
    }

    /** Attaches strace, which treats Go and Java alike, and ends with the member. */
    private static void delaySyncs(List<Member> members, int millis) throws IOException {
        for (Member member : members) {
            Process strace = new ProcessBuilder(
                            "strace",
                            "--follow-forks",
                            "--output=/dev/null",
                            "--trace=" + SYNC_CALLS,
                            "--inject=" + SYNC_CALLS + ":delay_exit=" + millis + "ms",
                            "--attach=" + member.pid())
                    .start();
            String message =
                    String.valueOf(strace.errorReader(StandardCharsets.UTF_8).readLine());
            if (!message.contains(" attached")) {
                throw new IOException("cannot delay syncs: " + message);
            }
        }
    }

    /** Waits for a put and a read on every member and, on a slow link, until they all have a large value. */
    private static Duration timeToServe(List<Client> clients, ByteString key, Sweep sweep)
            throws InterruptedException, TimeoutException {
        long startNanos = System.nanoTime();
        long deadlineNanos = startNanos + TIME_LIMIT.toNanos();
        retryOnEach(clients, deadlineNanos, client -> client.put(key, key).thenCompose(_ -> holds(client, key, key)));
        if (sweep == Sweep.BANDWIDTH) {
            ByteString largeKey = key.concat(ByteString.copyFromUtf8("/large"));
            ByteString value = ByteString.copyFrom(new byte[LARGE_BYTES]);
            var _ = clients.get(leader(clients, deadlineNanos)).put(largeKey, value); // may time out and still commit
            retryOnEach(
                    clients,
                    deadlineNanos,
                    client -> client.put(key, key).thenCompose(_ -> holds(client, largeKey, value)));
        }
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }

    private static CompletableFuture<Boolean> holds(Client client, ByteString key, ByteString value) {
        return client.get(key)
                .thenApply(range ->
                        range.getKvsCount() == 1 && range.getKvs(0).getValue().equals(value));
    }

    private static int leader(List<Client> clients, long deadlineNanos) throws InterruptedException, TimeoutException {
        while (deadlineNanos - System.nanoTime() > 0) {
            for (int i = 0; i < clients.size(); i++) {
                StatusResponse status = Client.await(clients.get(i).status());
                if (status.getLeader() == status.getHeader().getMemberId()) {
                    return i;
                }
            }
            Delays.waitFor(RETRY_INTERVAL);
        }
        throw new TimeoutException();
    }

    /** Attempts overlap, because one that went to a dead leader fails only after seconds. */
    private static void retryOnEach(
            List<Client> clients, long deadlineNanos, Function<Client, CompletableFuture<Boolean>> attempt)
            throws InterruptedException, TimeoutException {
        Set<Client> waiting = new CopyOnWriteArraySet<>(clients);
        CountDownLatch served = new CountDownLatch(clients.size());
        do {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw new TimeoutException();
            }
            for (Client client : waiting) {
                var _ = attempt.apply(client).thenAccept(success -> {
                    if (success && waiting.remove(client)) {
                        served.countDown();
                    }
                });
            }
        } while (!served.await(RETRY_INTERVAL.toNanos(), TimeUnit.NANOSECONDS));
    }
}
