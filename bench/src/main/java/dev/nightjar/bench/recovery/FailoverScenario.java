/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.recovery;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.bench.watch.Watchers;
import dev.nightjar.bench.watch.WriteTracker;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;

/**
 * Kills the leader of three members while a follower receives paced writes and serves a watcher. Election timeouts are
 * random, so this is repeated.
 */
public final class FailoverScenario implements Scenario {
    private static final int MEMBERS = 3;

    /** A write, and the revision from its response. */
    private record Attempt(long number, KeyValue write, CompletableFuture<Long> revision) {}

    @Override
    public String name() {
        return "failover";
    }

    @Override
    public String description() {
        return "Time without writes after the leader of three members is killed";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(2 + 4L * rounds(scale));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    private static int rounds(Scale scale) {
        return scale.pick(1, 3, 11);
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        Cluster cluster = trial.open(MEMBERS);
        List<Duration> outages = new ArrayList<>();
        for (int round = 0; round < rounds(trial.scale()); round++) {
            WriteTracker writes = WriteTracker.byPrefix(new Dataset(cluster.key(round + "/")));
            int leader = cluster.leader();
            outages.add(failOver(cluster, leader, writes, trial.scale()));
            cluster.members().get(leader).start();
            for (int member = 0; member < MEMBERS; member++) {
                cluster.members().get(member).awaitReady();
                try (Client client = cluster.connect(member)) {
                    writes.checkStored(client);
                }
            }
        }
        Collections.sort(outages);
        trial.report(Row.named("Failover, median time without writes")
                .figure(outages.get(outages.size() / 2))
                .headline(Metric.FIGURE));
        trial.report(Row.named("Failover, longest time without writes").figure(outages.getLast()));
    }

    /** Returns the time from the kill to the first acknowledgement of a write that was sent after it. */
    private static Duration failOver(Cluster cluster, int leader, WriteTracker writes, Scale scale)
            throws InterruptedException {
        Member victim = cluster.members().get(leader);
        int follower = (leader + 1) % MEMBERS;
        CompletableFuture<Long> recoveredNanos = new CompletableFuture<>();
        try (Client client = cluster.connect(follower);
                Watchers watcher = new Watchers(cluster, follower, 1, writes)) {
            watcher.add(1);
            Queue<Attempt> attempts = new ConcurrentLinkedQueue<>();
            Load load = Load.paced(scale.pick(10, 100), (_, number) -> {
                boolean afterKill = !victim.isRunning();
                KeyValue write = writes.newValue(number);
                CompletableFuture<Long> revision = create(client, write);
                attempts.add(new Attempt(number, write, revision));
                if (afterKill) {
                    var _ = revision.thenRun(() -> recoveredNanos.complete(System.nanoTime()));
                }
                // Writes that were forwarded to the killed leader may fail, or get no response for many seconds.
                return CompletableFuture.completedFuture(number);
            });
            Duration outage;
            try (Load.Run run = load.start()) {
                Delays.waitFor(scale.window().dividedBy(3));
                long killedNanos = System.nanoTime();
                victim.kill();
                outage = Duration.ofNanos(Client.await(recoveredNanos) - killedNanos);
                run.stop();
            }

            List<Attempt> settled = attempts.stream()
                    .map(attempt -> repeatUnlessAcknowledged(client, attempt))
                    .toList();
            for (Attempt attempt : settled) {
                writes.acknowledged(attempt.number(), attempt.write(), Client.await(attempt.revision()));
            }
            watcher.awaitEvents();
            return outage;
        }
    }

    /** Leaves no write with an unknown outcome, so that keys and events can be checked exactly. */
    private static Attempt repeatUnlessAcknowledged(Client client, Attempt attempt) {
        return attempt.revision().state() == Future.State.SUCCESS
                ? attempt
                : new Attempt(attempt.number(), attempt.write(), create(client, attempt.write()));
    }

    /** Creates a key unless it exists, and returns its revision. */
    private static CompletableFuture<Long> create(Client client, KeyValue write) {
        return client.compareAndSwap(0, write)
                .thenApply(response -> response.getSucceeded()
                        ? response.getHeader().getRevision()
                        : response.getResponses(0).getResponseRange().getKvs(0).getModRevision());
    }
}
