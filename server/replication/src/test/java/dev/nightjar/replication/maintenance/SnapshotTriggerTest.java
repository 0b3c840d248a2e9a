/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class SnapshotTriggerTest {
    private final List<CompletableFuture<Long>> snapshots = new ArrayList<>();
    private boolean logNeeded;
    private long usableBytes = Long.MAX_VALUE;
    private long copyBytes;
    private final SnapshotTrigger trigger =
            new SnapshotTrigger(100, 40, () -> logNeeded, () -> usableBytes, () -> copyBytes, () -> {
                CompletableFuture<Long> snapshot = new CompletableFuture<>();
                snapshots.add(snapshot);
                return snapshot;
            });

    @Test
    void snapshot_is_taken_after_the_entry_interval() {
        trigger.onApplied(139, 1);
        assertThat(snapshots).isEmpty();
        trigger.onApplied(140, 1);
        assertThat(snapshots).hasSize(1);
    }

    @Test
    void snapshot_is_taken_after_the_byte_interval() {
        trigger.onApplied(41, SnapshotTrigger.INTERVAL_BYTES - 1);
        assertThat(snapshots).isEmpty();
        trigger.onApplied(42, 1);
        assertThat(snapshots).hasSize(1);
        snapshots.getFirst().complete(42L);
        trigger.onApplied(43, SnapshotTrigger.INTERVAL_BYTES - 1);
        assertThat(snapshots).hasSize(1);
    }

    @Test
    void snapshots_do_not_overlap() {
        trigger.onApplied(140, 1);
        trigger.onApplied(300, 1);
        assertThat(snapshots).hasSize(1);
        snapshots.getFirst().complete(140L);
        trigger.onApplied(301, 1);
        assertThat(snapshots).hasSize(2);
    }

    @Test
    void failed_snapshot_is_retried_after_the_next_interval() {
        trigger.onApplied(140, 1);
        snapshots.getFirst().completeExceptionally(new IllegalStateException("disk full"));
        trigger.onApplied(239, 1);
        assertThat(snapshots).hasSize(1);
        trigger.onApplied(240, 1);
        assertThat(snapshots).hasSize(2);
    }

    @Test
    void snapshot_is_deferred_up_to_a_limit_while_a_follower_needs_the_log() {
        logNeeded = true;
        trigger.onApplied(140, 1);
        trigger.onApplied(500, SnapshotTrigger.INTERVAL_BYTES);
        assertThat(snapshots).isEmpty();
        logNeeded = false;
        trigger.onApplied(501, 1);
        assertThat(snapshots).hasSize(1);
        snapshots.getFirst().complete(501L);

        logNeeded = true;
        trigger.onApplied(700, SnapshotTrigger.MAX_INTERVAL_BYTES - 1);
        assertThat(snapshots).hasSize(1);
        trigger.onApplied(701, 1);
        assertThat(snapshots).as("the deferral is bounded").hasSize(2);
    }

    @Test
    void log_kept_for_a_follower_is_limited_by_the_free_disk_space() {
        logNeeded = true;
        usableBytes = 1000 * SnapshotTrigger.FREE_SPACE_DIVISOR;

        trigger.onApplied(140, 999);
        assertThat(snapshots).isEmpty();

        trigger.onApplied(141, 1);
        assertThat(snapshots).hasSize(1);
    }

    @Test
    void snapshots_that_copy_a_large_store_are_spaced_by_its_size() {
        copyBytes = SnapshotTrigger.CHEAP_COPY_BYTES;
        trigger.onApplied(140, 1);
        assertThat(snapshots).hasSize(1);
        snapshots.getFirst().complete(140L);

        copyBytes += 1000 * SnapshotTrigger.MAX_WRITE_AMPLIFICATION;
        trigger.onApplied(500, 999);
        assertThat(snapshots).hasSize(1);
        trigger.onApplied(501, 1);
        assertThat(snapshots).hasSize(2);
    }
}
