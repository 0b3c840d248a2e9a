/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.load.Check;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;

/** Reads the many small files that the default backup settings leave in S3. */
public final class BackupWeekScenario implements Scenario {
    private static final Duration LATENCY = Duration.ofMillis(30);

    @Override
    public String name() {
        return "backup-week";
    }

    @Override
    public String description() {
        return "Verify, and restore at start, a week of Nightjar's backup in S3; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(10, 120));
    }

    @Override
    public boolean localOnly() {
        return true;
    }

    @Override
    public boolean nightjarOnly() {
        return true;
    }

    @Override
    public void run(Trial trial) throws IOException, InterruptedException {
        int deltas = trial.scale().pick(1_100, 138_000);
        try (SimulatedBucket bucket = new SimulatedBucket(LATENCY);
                Cluster cluster = trial.open(ClusterSpec.of(1).withManualStart())) {
            ByteString value = GeneratedArchive.write(deltas, bucket::put);
            Member member = cluster.members().getFirst();
            member.setEnvironment(
                    Map.of("AWS_ACCESS_KEY_ID", "bench", "AWS_SECRET_ACCESS_KEY", "bench", "no_proxy", "*"));

            Duration verify = member.runCommand("backup", "verify", bucket.url());
            trial.report(row(String.format(Locale.ROOT, "Verify of %,d deltas", deltas))
                    .figure(verify));
            trial.report(row("Connections for the verify").figure(bucket.connections(), "connections"));

            String[] flags = {"--backup-url=" + bucket.url(), "--backup-restore=always"};
            member.start(flags);
            trial.report(row("Restore at start, until a read").figure(member.awaitReady()));
            trial.report(row("CPU time of that start").figure(member.cpuTime()));
            ByteString last = ByteString.copyFromUtf8("before SIGTERM");
            try (Client client = cluster.connect(0)) {
                Check.equal("restored value", value, read(client));
                Client.await(client.put(GeneratedArchive.KEY, last));
            }
            long stopNanos = System.nanoTime();
            member.stop();
            trial.report(row("Shutdown after the first put").figure(Duration.ofNanos(System.nanoTime() - stopNanos)));

            member.wipe();
            member.start(flags);
            member.awaitReady();
            try (Client client = cluster.connect(0)) {
                Check.equal("value after the second restore", last, read(client));
            }
        }
    }

    private static ByteString read(Client client) throws InterruptedException {
        return Client.await(client.get(GeneratedArchive.KEY)).getKvs(0).getValue();
    }

    private static Row.Builder row(String name) {
        return Row.named(name).section("A week of backups");
    }
}
