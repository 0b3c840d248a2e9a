/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.junit.jupiter.api.Assertions.assertAll;

import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Seeds;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a {@link RecoveryEpisode} for each of some consecutive seeds. */
@Tag("backup")
class RecoveryEpisodesTest {
    private static final Logger LOG = LoggerFactory.getLogger(RecoveryEpisodesTest.class);

    /** An episode waits about as long as it computes, for elections and for the checks of the archive. */
    private static final int CONCURRENCY = 4;

    @Test
    @Timeout(value = 1, unit = TimeUnit.DAYS) // each wait of an episode has its own timeout
    void nobody_serves_without_writes_that_are_at_hand_and_the_remedies_lose_none() {
        try (ExecutorService threads = Executors.newFixedThreadPool(CONCURRENCY)) {
            List<CompletableFuture<Void>> results = LongStream.range(0, Integer.getInteger("nightjar.rounds", 8))
                    .mapToObj(round -> CompletableFuture.runAsync(() -> run(Seeds.seed() + round), threads))
                    .toList();
            assertAll(results.stream().map(result -> result::join));
        }
    }

    private void run(long seed) {
        List<String> steps = new ArrayList<>();
        try {
            Path directory = FreshServer.newDirectory();
            steps.add("files in " + directory);
            try (RecoveryEpisode episode = new RecoveryEpisode(directory, seed, steps::add)) {
                episode.run();
            }
            FreshServer.deleteTree(directory);
            LOG.info("seed {} passed: {}", seed, steps);
        } catch (Exception | AssertionError e) {
            LOG.error("seed {} failed: {}", seed, steps, e);
            throw new AssertionError(steps + "; " + Seeds.replayCommand(getClass(), seed) + " -Dnightjar.rounds=1", e);
        }
    }
}
