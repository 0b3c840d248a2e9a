/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.watch.stats.WatchSurvey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

/** A scrape asks the loops, and does without an answer if none comes. */
class WatchFiguresTest {
    private final Metrics metrics = new Metrics();
    private final List<CompletableFuture<WatchSurvey>> surveys = new ArrayList<>();

    private CompletableFuture<WatchSurvey> survey() {
        surveys.add(new CompletableFuture<>());
        return surveys.getLast();
    }

    @Test
    void loops_that_do_not_answer_hold_up_no_scrape_and_are_not_asked_again() {
        new WatchFigures(this::survey, Duration.ofMillis(1)).show(metrics);
        assertThat(metrics.text()).contains("nightjar_watch_lag_revisions{quantile=\"1\"} 0\n");
        assertThat(metrics.text()).contains("nightjar_watch_queued_bytes 0\n");
        assertThat(surveys).as("one is enough to wait for").hasSize(1);

        surveys.getFirst().complete(WatchSurvey.NONE);
        assertThat(metrics.text()).contains("nightjar_watch_queued_bytes 0\n");
        assertThat(surveys).hasSize(2);
    }

    @Test
    void loops_that_have_ended_are_no_failure() {
        new WatchFigures(
                        () -> {
                            throw new RejectedExecutionException("event executor terminated");
                        },
                        Duration.ofMinutes(1))
                .show(metrics);
        assertThat(metrics.text()).contains("nightjar_watch_queued_bytes 0\n");
    }
}
