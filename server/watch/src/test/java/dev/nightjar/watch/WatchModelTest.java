/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks the watch guarantees under random load. Use {@code -Dnightjar.seeds=10000} for more seeds. */
class WatchModelTest {
    private static final Logger LOG = LoggerFactory.getLogger(WatchModelTest.class);

    @Test
    @Timeout(value = 1, unit = TimeUnit.HOURS) // the number of seeds is configurable
    @Tag("heavy")
    void guarantees_hold_under_random_load() {
        long[] seeds =
                Seeds.some(Integer.getInteger("nightjar.seeds", Boolean.getBoolean("nightjar.fullSize") ? 200 : 40));
        ModelRun.Coverage all = new ModelRun.Coverage(0, 0, 0, 0, 0, 0, 0, 0, 0, 0);
        for (long seed : seeds) {
            all = all.plus(run(seed));
        }
        LOG.info("{} seeds: {}", seeds.length, all);
        if (seeds.length > 1) {
            assertThat(all).as("all paths are exercised").matches(ModelRun.Coverage::isComplete);
        }
    }

    @Test
    void runs_are_deterministic() {
        assertThat(run(1)).isEqualTo(run(1));
    }

    private static ModelRun.Coverage run(long seed) {
        try {
            return new ModelRun(seed, ModelRun.Collaborators.CORRECT).run();
        } catch (AssertionError | RuntimeException e) {
            throw Seeds.failed(seed, "WatchModelTest", e);
        }
    }
}
