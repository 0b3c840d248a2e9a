/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.kv;

import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.load.Check;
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
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;

/** What the continuous backup costs writers, and how long a restore takes. */
public final class BackupScenario implements Scenario {
    private static final String SECTION = "Backup";
    private static final String UPLOADED_BYTES = "nightjar_backup_uploaded_bytes_total";
    private static final int CLIENTS = 100;
    private static final int BULK_VALUE_BYTES = 1_000;
    private static final int KEYS_PER_READ = 1_000;
    private static final int KEY_FILE_BYTES = 32;
    private static final Duration UPLOAD_TIMEOUT = Duration.ofHours(1);

    private enum Mode {
        OFF("No backup"),
        PLAIN("Backup"),
        ENCRYPTED("Encrypted backup");

        private final String title;

        Mode(String title) {
            this.title = title;
        }
    }

    @Override
    public String name() {
        return "backup";
    }

    @Override
    public String description() {
        return "The cost of Nightjar's continuous backup, and the time to restore; runs only when named";
    }

    @Override
    public Duration estimate(Scale scale) {
        return Duration.ofSeconds(scale.pick(30, 720, 1_300));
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
        List<Mode> order = new ArrayList<>(List.of(Mode.values()));
        for (int round = 0; round < trial.scale().pick(1, 3, 6); round++) {
            Map<Mode, Duration> times = new EnumMap<>(Mode.class);
            for (Mode mode : order) {
                times.put(mode, measurePuts(trial, mode));
            }
            double baseline =
                    (double) Objects.requireNonNull(times.remove(Mode.OFF)).toNanos();
            for (Map.Entry<Mode, Duration> time : times.entrySet()) {
                double loss = 1 - baseline / time.getValue().toNanos();
                trial.report(row(time.getKey().title + ", loss of throughput").figure(100 * loss, "%"));
            }
            Collections.rotate(order, 1);
        }
        measureRestore(trial);
    }

    /** Runs a number of puts rather than for a time, because the amount of data decides when a base is uploaded. */
    private static Duration measurePuts(Trial trial, Mode mode) throws IOException, InterruptedException {
        int count = trial.scale().pick(500, 800_000);
        try (Cluster cluster = trial.open(ClusterSpec.of(1).withManualStart())) {
            Member member = cluster.members().getFirst();
            String url = "--backup-url=" + newArchiveUrl(member);
            switch (mode) {
                case OFF -> member.start();
                case PLAIN -> member.start(url);
                case ENCRYPTED -> member.start(url, "--backup-key-file=" + newKeyFile(member));
            }
            member.awaitReady();
            Puts puts = new Puts(
                    Connections.open(cluster, CLIENTS), new Dataset(cluster.key("")), ThroughputScenario.PUT_KEYS);
            Load load = Load.closedLoop(CLIENTS, puts);
            int warmUp = count / 4;
            load.run(warmUp);
            Measurement measurement = Meter.measure(cluster, () -> load.run(count));
            puts.verify();
            if (mode != Mode.OFF) {
                awaitBackup(cluster);
                trial.report(row(mode.title + ", uploaded for each put")
                        .figure(member.metric(UPLOADED_BYTES) / (warmUp + count), "bytes"));
            }
            trial.report(row(mode.title).measured(measurement, "puts"));
            return measurement.elapsed();
        }
    }

    private static void measureRestore(Trial trial) throws IOException, InterruptedException {
        int keys = trial.scale().pick(KEYS_PER_READ, 1_000_000);
        Cluster cluster = trial.open(1);
        Member member = cluster.members().getFirst();
        Connections connections = Connections.open(cluster, CLIENTS);
        Dataset bulk = new Dataset(cluster.key("bulk/"), BULK_VALUE_BYTES);
        bulk.fill(connections.of(0), 0, keys);
        member.stop();

        // The backup starts only now, so that its first base has all keys.
        String url = newArchiveUrl(member);
        member.start("--backup-url=" + url);
        member.awaitReady();
        awaitBackup(cluster);
        double baseBytes = member.metric(UPLOADED_BYTES);
        Puts puts = new Puts(connections, new Dataset(cluster.key("puts/")), ThroughputScenario.PUT_KEYS);
        Load.closedLoop(CLIENTS, puts).run(keys);
        long revision = awaitBackup(cluster);
        Check.that(member.metric(UPLOADED_BYTES) < 2 * baseBytes, "the puts are in deltas, not in a second base");
        member.stop();

        String restored = "--data-dir=" + member.clusterDirectory().resolve("restored");
        Duration restore = member.runCommand(
                "backup", "restore", url, restored, "--name=m0", "--initial-advertise-peer-urls=" + member.peerUrl());
        member.start(restored);
        Duration start = member.awaitReady();
        Check.atLeast(
                "revision, which a restore raises,",
                revision + 1,
                connections.of(0).revision(cluster.key("")));
        puts.verify();
        bulk.checkCount(connections.of(0), keys);
        Load.closedLoop(1, (_, i) -> bulk.read(connections.of(0), i * KEYS_PER_READ, KEYS_PER_READ))
                .run(keys / KEYS_PER_READ);

        String name = String.format(
                Locale.ROOT, "Restore of %,d MB and %,d changes", (long) keys * BULK_VALUE_BYTES / 1_000_000, keys);
        trial.report(row(name).figure(restore));
        trial.report(row("Start after the restore, until a read").figure(start));
    }

    /** Returns the current revision once it can be restored, and checks that no upload has failed. */
    public static long awaitBackup(Cluster cluster) throws IOException, InterruptedException {
        Member member = cluster.members().getFirst();
        long deadline = System.nanoTime() + UPLOAD_TIMEOUT.toNanos();
        try (Client client = cluster.connect(0)) {
            long revision = client.revision(cluster.key(""));
            do {
                Check.that(System.nanoTime() - deadline < 0, "the backup reaches revision " + revision);
                Delays.waitFor(Duration.ofMillis(200));
                Check.equal("number of failed uploads", 0, (long) member.metric("nightjar_backup_failures_total"));
            } while (member.metric("nightjar_backup_revision") < revision);
            return revision;
        }
    }

    /** Returns an unused location below {@code BENCH_BACKUP_URL}, or else next to the member's data. */
    public static String newArchiveUrl(Member member) {
        String root = System.getenv()
                .getOrDefault(
                        "BENCH_BACKUP_URL", member.clusterDirectory().toUri().toString());
        return root.replaceFirst("/?(\\?|$)", "/backup-" + UUID.randomUUID() + "$1");
    }

    private static Path newKeyFile(Member member) throws IOException {
        byte[] key = new byte[KEY_FILE_BYTES];
        new SecureRandom().nextBytes(key);
        return Files.write(
                member.clusterDirectory().resolve("backup.key"),
                Base64.getEncoder().encode(key));
    }

    private static Row.Builder row(String name) {
        return Row.named(name).section(SECTION);
    }
}
