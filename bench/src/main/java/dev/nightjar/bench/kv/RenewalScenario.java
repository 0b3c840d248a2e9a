/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.DiskIo;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.load.Measurement;
import dev.nightjar.bench.load.Meter;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The speed of lease renewals on each route to the leader, and what leases write to disk while no client writes. */
final class RenewalScenario implements Scenario {
    private static final int CLIENTS = 100;
    private static final long LONG_TTL_SECONDS = 3600;
    private static final long SHORT_TTL_SECONDS = 10;

    /** As etcd's Go client does. */
    private static final double RENEWALS_PER_TTL = 3;

    /** How long to wait before measuring, so that the background fsync of the lease grants is not counted. */
    private static final Duration SETTLING_TIME = Duration.ofSeconds(6);

    private static final Duration IDLE_WINDOW = Duration.ofSeconds(20);
    private static final String LOG_SYNCS = "etcd_disk_wal_fsync_duration_seconds_count";

    @Override
    public String name() {
        return "renewals";
    }

    @Override
    public String description() {
        return "Lease renewals on one and three members, and idle disk writes";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(8, 110));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        try (Cluster single = trial.open(1)) {
            measureIdle(trial, single);
            measureRenewals(trial, single, 0, "one member");
        }
        Cluster cluster = trial.open(3);
        measureRenewals(trial, cluster, cluster.leader(), "leader of three");
        measureRenewals(trial, cluster, (cluster.leader() + 1) % cluster.size(), "follower of three");
    }

    private static void measureRenewals(Trial trial, Cluster cluster, int member, String route)
            throws IOException, InterruptedException {
        Leases leases = new Leases(Connections.toMember(cluster, member), CLIENTS, CLIENTS);
        Load.closedLoop(CLIENTS, leases::grant).run(CLIENTS);
        Load.closedLoop(CLIENTS, leases::keepAlive).runFor(trial.scale().warmUp());
        for (int clients : new int[] {CLIENTS, 1}) {
            Load load = Load.closedLoop(clients, leases::keepAlive);
            Measurement renewals =
                    Meter.measure(cluster, () -> load.runFor(trial.scale().window()));
            String name = "Renewal, " + route + ", " + (clients == 1 ? "1 client" : clients + " clients");
            trial.report(Row.named(name).measured(renewals, "renewals"));
        }
    }

    private static void measureIdle(Trial trial, Cluster cluster) throws IOException, InterruptedException {
        Member member = cluster.members().getFirst();
        Connections connections = Connections.toMember(cluster, 0);
        Leases lease = new Leases(connections, 0, 1, LONG_TTL_SECONDS);
        Load.closedLoop(1, lease::grant).run(1);
        measureWrites(trial, member, "Idle with a lease of an hour");
        Load.closedLoop(1, lease::revoke).run(1);

        Leases leases = new Leases(connections, CLIENTS, CLIENTS, SHORT_TTL_SECONDS);
        Load.closedLoop(CLIENTS, leases::grant).run(CLIENTS);
        Load load = Load.paced(
                CLIENTS * RENEWALS_PER_TTL / SHORT_TTL_SECONDS,
                (_, sequence) -> leases.keepAlive((int) (sequence % CLIENTS), sequence));
        try (Load.Run renewals = load.start()) {
            measureWrites(trial, member, "Idle with 100 renewed leases of 10 s");
            renewals.stop();
        }
        Load.closedLoop(CLIENTS, leases::revoke).run(CLIENTS);
    }

    private static void measureWrites(Trial trial, Member member, String name)
            throws IOException, InterruptedException {
        Scale scale = trial.scale();
        Path io = Path.of("/proc/" + member.pid() + "/io");
        boolean countsBytes = Files.isReadable(io);
        Delays.waitFor(scale.pick(Duration.ZERO, SETTLING_TIME));
        double syncs = member.metric(LOG_SYNCS);
        long bytes = countsBytes ? DiskIo.of(member.pid()).writtenBytes() : 0;
        Delays.waitFor(scale.pick(scale.window(), IDLE_WINDOW));
        if (countsBytes) {
            trial.report(Row.named(name + ", written in 20 s")
                    .figure((DiskIo.of(member.pid()).writtenBytes() - bytes) / 1024.0, "KiB"));
        }
        trial.report(Row.named(name + ", log syncs in 20 s").figure(member.metric(LOG_SYNCS) - syncs, "syncs"));
    }
}
