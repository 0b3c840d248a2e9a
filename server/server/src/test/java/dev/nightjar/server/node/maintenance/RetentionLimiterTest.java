/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.mvcc.Retention;
import dev.nightjar.server.node.maintenance.RetentionLimiter.Registration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RetentionLimiterTest {
    private static final Retention LIMIT = new Retention(100, 100);

    private boolean compactionAwaited;
    private final RetentionLimiter limiter = new RetentionLimiter(() -> compactionAwaited);
    private final List<String> evicted = new ArrayList<>();

    private Registration register(String user, long historyBytes, long deletedBytes) {
        return limiter.register(
                Runnable::run,
                () -> new RetentionLimiter.Client("address", user, "rpc"),
                () -> new Retention(historyBytes, deletedBytes),
                () -> evicted.add(user));
    }

    @Test
    void only_open_reads_above_the_history_limit_are_evicted_and_only_once() {
        register("cheap", 100, 0);
        register("costly", 101, 0);
        register("closed", 101, 0).close();
        limiter.enforce(LIMIT, 0);
        limiter.enforce(LIMIT, 0);
        assertThat(evicted).containsExactly("costly");
    }

    @Test
    void slow_reader_is_evicted_only_if_it_delays_a_compaction_that_is_awaited() {
        Registration pinning = register("pinning", 1, 0);
        Registration holdingFiles = register("holding files", 0, 1);
        pinning.onTooSlow();
        assertThat(evicted).isEmpty();

        compactionAwaited = true;
        pinning.onTooSlow();
        holdingFiles.onTooSlow();
        assertThat(evicted).containsExactly("pinning");
    }

    @Test
    void largest_holders_give_way_when_deleted_files_exceed_the_limit_in_total() {
        register("small", 0, 10);
        register("large", 0, 60);
        register("larger", 0, 70);
        limiter.enforce(LIMIT, 70);
        assertThat(evicted).as("while they share their files").isEmpty();
        limiter.enforce(LIMIT, 140);
        limiter.enforce(LIMIT, 140);
        assertThat(evicted).containsExactlyInAnyOrder("large", "larger");
    }
}
