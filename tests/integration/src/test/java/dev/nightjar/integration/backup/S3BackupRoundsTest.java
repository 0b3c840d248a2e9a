/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.ArchiveUrl;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Relay;
import dev.nightjar.integration.support.driver.S3Server;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.faults.MultiProcessCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@link BackupRound}s with all faults on server processes that back up to MinIO, each round on a new cluster. Set
 * {@code -Dnightjar.rounds=10} for a longer run.
 */
@Timeout(value = 1, unit = TimeUnit.HOURS)
@Tag("backup")
class S3BackupRoundsTest {
    private static final Logger LOG = LoggerFactory.getLogger(S3BackupRoundsTest.class);
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 2);
    private static final int FAULTS_PER_ROUND = 6;
    private static final int RESTORES = 60;

    /** Allows for one upload on a loaded machine. */
    private static final Duration MAX_LOSS = BackupRound.INTERVAL.plusMillis(1500);

    @Test
    void restores_equal_the_model_after_faults() throws IOException {
        for (long seed = Seeds.seed(); seed < Seeds.seed() + ROUNDS; seed++) {
            // Seeds 2n-1 and 2n together inject each fault.
            List<BackupRound.Fault> all = new ArrayList<>(List.of(BackupRound.Fault.values()));
            Collections.shuffle(all, Seeds.generator((seed + 1) / 2, -1));
            int first = seed % 2 == 0 ? all.size() - FAULTS_PER_ROUND : 0;
            List<BackupRound.Fault> faults = all.subList(first, first + FAULTS_PER_ROUND);
            Path files = FreshServer.newDirectory();
            try {
                run(faults, files, seed);
            } catch (AssertionError | IOException e) {
                String replay = Seeds.replayCommand(S3BackupRoundsTest.class, seed);
                throw new AssertionError(faults + " in " + files + "; " + replay, e);
            }
            FreshServer.deleteTree(files);
        }
    }

    private static void run(List<BackupRound.Fault> faults, Path directory, long seed) throws IOException {
        Path keyFile = seed % 3 == 0 ? Files.writeString(directory.resolve("key"), "secret".repeat(8)) : null;
        try (S3Server s3 = S3Server.start(directory);
                Relay relay = new Relay(s3.address())) {
            List<String> flags = new ArrayList<>(S3Server.JAVA_OPTIONS);
            flags.add("-Xmx128m"); // files of 1 MB
            flags.add("--backup-url=" + s3.url("round").replace(s3.address(), relay.endpoint()));
            BackupRound.FLAGS.forEach((name, value) -> flags.add("--" + name + "=" + value));
            if (keyFile != null) {
                flags.add("--backup-key-file=" + keyFile);
            }
            try (Cluster processes = Cluster.startWithPeerLinks(
                            ServerKind.NIGHTJAR, directory, 3, flags.toArray(String[]::new));
                    BackupRound round = new BackupRound(
                            new MultiProcessCluster(ServerKind.NIGHTJAR, processes),
                            new RelayedBucket(s3, relay),
                            keyFile,
                            directory,
                            seed)) {
                List<BackupRound.Fault> supported = faults.stream()
                        .filter(fault -> processes.links().isPresent() || !fault.needsPeerLinks())
                        .toList();
                round.run(supported, RESTORES);
                Duration loss = round.killAll(MAX_LOSS.multipliedBy(2));
                LOG.info("seed {}: the loss of all members has lost {}", seed, loss);
                assertThat(loss).isLessThan(MAX_LOSS);
            }
        }
    }

    private static final class RelayedBucket implements BackupRound.FaultyArchive {
        private final S3Server s3;
        private final Relay relay;
        private Runnable repair = () -> {};

        RelayedBucket(S3Server s3, Relay relay) {
            this.s3 = s3;
            this.relay = relay;
        }

        @Override
        public ArchiveUrl url() {
            return ArchiveUrl.parse(s3.url("round"));
        }

        @Override
        public void fail() {
            s3.kill();
            repair = s3::restart;
        }

        @Override
        public void hang() {
            s3.pause();
            repair = s3::resume;
        }

        @Override
        public void throttle(long bytesPerSecond) {
            relay.throttle(bytesPerSecond);
            repair = () -> {
                relay.resetConnections(); // or the relay would finish the request of a killed member
                relay.heal();
            };
        }

        @Override
        public void heal() {
            repair.run();
            repair = () -> {};
        }
    }
}
