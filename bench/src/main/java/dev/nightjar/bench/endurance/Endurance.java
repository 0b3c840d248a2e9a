/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.endurance;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.kv.BackupScenario;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.HdrHistogram.Histogram;

/**
 * One run of {@link EnduranceScenario}. A cycle has a compaction, four rounds of {@link Traffic}, a check of the members
 * and a sample, so all samples see the same amount of data. Outages and snapshots repeat every ten cycles.
 */
final class Endurance {
    private static final int ROUNDS_PER_CYCLE = 4;
    private static final int CYCLES_PER_PERIOD = 10;
    private static final int RESTART_CYCLE = 2;
    private static final int REPLACEMENT_CYCLE = 5;
    private static final int SNAPSHOT_CYCLE = 8;
    private static final int MAX_PUTS_PER_ROUND = 50_000;
    private static final List<Integer> ALL_MEMBERS = List.of(0, 1, 2);

    private final Trial trial;
    private final int putsPerRound;
    private final long cycles;
    private final Members members;
    private final Cluster cluster;
    private final Traffic traffic;
    private final Sampler sampler;
    private final Histogram latency = Load.newHistogram();

    Endurance(Trial trial, long revisions) throws IOException, InterruptedException {
        this.trial = trial;
        putsPerRound = Math.clamp(
                Math.ceilDiv(revisions, CYCLES_PER_PERIOD * ROUNDS_PER_CYCLE), Traffic.HOT_KEYS, MAX_PUTS_PER_ROUND);
        cycles = Math.max(CYCLES_PER_PERIOD, Math.ceilDiv(revisions, (long) putsPerRound * ROUNDS_PER_CYCLE));
        members = new Members(trial);
        cluster = members.cluster();
        traffic = new Traffic(cluster, trial.scale().pick(2, 4));
        sampler = new Sampler(cluster);
    }

    void run() throws IOException, InterruptedException {
        try {
            for (long cycle = 0; cycle < cycles; cycle++) {
                runCycle(cycle);
                sample();
            }
            traffic.finish();
            if (trial.isNightjar()) {
                BackupScenario.awaitBackup(cluster);
            }
        } finally {
            trial.report(Row.named("Endurance, revisions").limit((double) traffic.revision()));
            trial.report(Row.named("Endurance, failed puts").figure((double) traffic.failedPuts(), "puts"));
        }
    }

    private void runCycle(long cycle) throws IOException, InterruptedException {
        members.restoreLeader();
        latency.reset();
        CompletableFuture<?> compaction = traffic.compact();
        round(ALL_MEMBERS);
        long phase = cycle % CYCLES_PER_PERIOD;
        if (phase == RESTART_CYCLE) {
            roundsWithOutage(cycle / CYCLES_PER_PERIOD % 2 == 0 ? Members.Outage.KILL : Members.Outage.STOP);
        } else if (phase == REPLACEMENT_CYCLE) {
            roundsWithOutage(Members.Outage.REPLACE);
        } else {
            round(ALL_MEMBERS);
            round(ALL_MEMBERS);
        }
        if (phase == SNAPSHOT_CYCLE) {
            readSnapshot();
        }
        round(ALL_MEMBERS);
        Client.await(compaction);
        traffic.checkMembers();
    }

    private void round(List<Integer> available) throws InterruptedException {
        latency.add(traffic.round(putsPerRound, available));
    }

    /** A follower misses one round, and catches up during the next. */
    private void roundsWithOutage(Members.Outage outage) throws IOException, InterruptedException {
        long firstMissed = traffic.revision() + 1;
        members.restoreLeader();
        int follower = members.takeDown(outage);
        List<Integer> others = ALL_MEMBERS.stream().filter(i -> i != follower).toList();
        round(others);
        members.bringBack();
        round(others);
        cluster.members().get(follower).awaitReady();
        traffic.checkHistory(follower, firstMissed);
    }

    private void readSnapshot() throws InterruptedException {
        try (Client client = cluster.connect(0)) {
            MaintenanceGrpc.newBlockingStub(client.channel())
                    .withDeadlineAfter(Client.TIMEOUT)
                    .snapshot(SnapshotRequest.getDefaultInstance())
                    .forEachRemaining(_ -> {});
        }
    }

    private void sample() throws IOException, InterruptedException {
        int probes = trial.scale().pick(5, 100);
        Histogram puts = Load.closedLoop(1, (_, _) -> traffic.putHotKey()).run(probes);
        Histogram lists = Load.closedLoop(1, (_, _) -> traffic.list()).run(probes / 5);
        Map<String, Double> values = sampler.sample(traffic.revision());
        values.put("Put under load, p99 (ms)", latency.getValueAtPercentile(99) / 1e6);
        values.put("Put alone, p50 (ms)", puts.getValueAtPercentile(50) / 1e6);
        values.put("List of all keys, p50 (ms)", lists.getValueAtPercentile(50) / 1e6);
        if (trial.isNightjar()) {
            values.put("Key index (MiB)", sampler.metricMib("nightjar_store_index_bytes"));
            values.put("Committed heap (MiB)", sampler.metricMib("go_memstats_heap_sys_bytes"));
            values.put("Deleted files held (MiB)", sampler.metricMib("nightjar_store_removed_bytes"));
        }
        trial.report(
                Row.named("Endurance").size(traffic.revision(), "revisions").sample(values));
    }
}
