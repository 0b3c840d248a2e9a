/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.Seeds;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a {@link RecoverySequence} for each of some consecutive seeds. */
class RecoverySequencesTest {
    private static final Logger LOG = LoggerFactory.getLogger(RecoverySequencesTest.class);

    /** A sequence mostly waits, for elections and uploads. */
    private static final int CONCURRENCY = 6;

    /** Detects a member that never finds a quorum. */
    private static final long TIMEOUT_MINUTES = 4;

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void clients_and_restores_are_right_through_a_few_sequences() {
        run(3, null);
    }

    @Test
    @Tag("backup")
    void clients_and_restores_are_right_through_many_sequences_with_imports() {
        run(Integer.getInteger("nightjar.rounds", 40), EtcdBinaries.etcdutl());
    }

    private void run(int count, @Nullable Path etcdutl) {
        try (ExecutorService threads = Executors.newFixedThreadPool(CONCURRENCY)) {
            List<CompletableFuture<Void>> results = LongStream.range(Seeds.seed(), Seeds.seed() + count)
                    .mapToObj(seed -> CompletableFuture.runAsync(() -> runSequence(seed, etcdutl), threads))
                    .toList();
            assertAll(results.stream().map(result -> result::join));
        }
    }

    private void runSequence(long seed, @Nullable Path etcdutl) {
        Path root = directory.resolve("seed" + seed);
        RecoverySequence sequence = new RecoverySequence(root, seed, etcdutl);
        try (sequence) {
            Files.createDirectory(root);
            assertTimeoutPreemptively(Duration.ofMinutes(TIMEOUT_MINUTES), sequence::run);
            LOG.info("seed {} passed: {}", seed, sequence.steps());
        } catch (Exception | AssertionError e) {
            LOG.error("seed {} failed: {}", seed, sequence.steps(), e);
            throw new AssertionError(
                    sequence.steps() + "; " + Seeds.replayCommand(getClass(), seed) + " -Dnightjar.rounds=1", e);
        }
    }
}
