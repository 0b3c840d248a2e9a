/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.bootstrap.datadir.DiskReserve;
import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SpaceReclaimerTest {
    private static final long MEBIBYTE = 1 << 20;

    @TempDir
    Path directory;

    private long usableBytes = 1L << 40;
    private long storeBytes;
    private boolean merging;
    private boolean cheap = true;
    private int snapshots;
    private int forcedSnapshots;
    private CompletableFuture<Long> result = CompletableFuture.completedFuture(7L);
    private DiskReserve reserve;
    private SpaceReclaimer reclaimer;

    @BeforeEach
    void setUp() throws IOException {
        create(100);
    }

    private void create(long storeMebibytes) throws IOException {
        storeBytes = storeMebibytes * MEBIBYTE;
        reserve = new DiskReserve(
                FileSystem.real(), directory.resolve("reserve"), () -> usableBytes, () -> Long.MAX_VALUE);
        reclaimer = new SpaceReclaimer(
                reserve,
                () -> merging,
                () -> cheap,
                () -> storeBytes,
                () -> {
                    forcedSnapshots++;
                    return result;
                },
                () -> {
                    snapshots++;
                    return result;
                });
    }

    /** Runs one check at the given store size and returns the number of snapshots so far. */
    private int snapshotsAt(long storeMebibytes) {
        storeBytes = storeMebibytes * MEBIBYTE;
        reclaimer.checkPinnedSpace();
        return forcedSnapshots;
    }

    private void checkFullDisk(int times) {
        for (int i = 0; i < times; i++) {
            reclaimer.checkFullDisk();
        }
    }

    private void createOnFullDisk() throws IOException {
        create(8);
        checkFullDisk(1);
        usableBytes = 0;
        assertThat(reserve.reclaimSpace(new IOException("No space left on device")))
                .isTrue();
    }

    @Test
    void one_snapshot_is_taken_each_time_the_store_halves() {
        assertThat(snapshotsAt(51)).isZero();
        assertThat(snapshotsAt(50)).isEqualTo(1);
        assertThat(snapshotsAt(50)).isEqualTo(1);
        assertThat(snapshotsAt(26)).isEqualTo(1);
        assertThat(snapshotsAt(25)).isEqualTo(2);
    }

    @Test
    void shrinkage_is_measured_from_the_peak_size() {
        assertThat(snapshotsAt(300)).isZero();
        assertThat(snapshotsAt(150)).isEqualTo(1);
    }

    @Test
    void snapshot_waits_for_the_segment_merge() {
        merging = true;
        assertThat(snapshotsAt(10)).isZero();

        merging = false;
        assertThat(snapshotsAt(10)).isEqualTo(1);
    }

    @Test
    void large_store_frees_merged_segments_in_steps_while_it_merges() {
        merging = true;
        assertThat(snapshotsAt(33_000)).isZero();
        assertThat(snapshotsAt(32_001)).isZero();
        assertThat(snapshotsAt(32_000)).isEqualTo(1);
        assertThat(snapshotsAt(31_100)).isEqualTo(1);
        assertThat(snapshotsAt(31_000)).isEqualTo(2);
    }

    @Test
    void expensive_snapshot_waits_until_a_large_store_has_halved() {
        cheap = false;
        assertThat(snapshotsAt(32_000)).isZero();
        assertThat(snapshotsAt(16_001)).isZero();
        assertThat(snapshotsAt(16_000)).isEqualTo(1);
    }

    @Test
    void small_gain_does_not_trigger_a_snapshot() {
        assertThat(snapshotsAt(16)).isEqualTo(1);
        assertThat(snapshotsAt(1)).isEqualTo(1);
        assertThat(snapshotsAt(0)).isEqualTo(2);
    }

    @Test
    void failed_snapshot_is_retried_after_a_backoff() {
        result = CompletableFuture.failedFuture(new IOException("No space left on device"));
        assertThat(snapshotsAt(40)).isEqualTo(1);
        for (int second = 0; second < SpaceReclaimer.BACKOFF_SECONDS; second++) {
            assertThat(snapshotsAt(40)).isEqualTo(1);
        }

        result = CompletableFuture.completedFuture(8L);
        assertThat(snapshotsAt(40)).isEqualTo(2);
        assertThat(snapshotsAt(40)).isEqualTo(2);
    }

    @Test
    void snapshots_do_not_overlap() {
        result = new CompletableFuture<>();
        assertThat(snapshotsAt(50)).isEqualTo(1);
        assertThat(snapshotsAt(10)).isEqualTo(1);

        result.complete(7L);
        assertThat(snapshotsAt(10)).isEqualTo(2);
    }

    @Test
    void full_disk_check_takes_no_snapshot_while_there_is_free_space() throws IOException {
        create(8);
        checkFullDisk(1);

        storeBytes = 0;
        checkFullDisk(2 * SpaceReclaimer.FULL_DISK_SNAPSHOT_SECONDS);

        assertThat(snapshots).isZero();
    }

    @Test
    void merge_on_a_full_disk_is_followed_by_two_snapshots() throws IOException {
        createOnFullDisk();
        checkFullDisk(1);
        assertThat(snapshots).isZero();

        storeBytes -= SpaceReclaimer.MIN_GAIN_ON_FULL_DISK_BYTES;
        checkFullDisk(1);
        assertThat(forcedSnapshots).isEqualTo(1);
        assertThat(snapshots).isEqualTo(1);

        checkFullDisk(1);
        assertThat(forcedSnapshots).isEqualTo(1);
        assertThat(snapshots).isEqualTo(1);
    }

    @Test
    void full_disk_gets_periodic_snapshots_without_a_merge() throws IOException {
        createOnFullDisk();

        checkFullDisk(SpaceReclaimer.FULL_DISK_SNAPSHOT_SECONDS);

        assertThat(snapshots).isEqualTo(2);
        assertThat(forcedSnapshots)
                .as("forced snapshots, which add log entries")
                .isZero();
    }

    @Test
    void snapshots_on_a_full_disk_do_not_overlap() throws IOException {
        result = new CompletableFuture<>();
        createOnFullDisk();

        checkFullDisk(3 * SpaceReclaimer.FULL_DISK_SNAPSHOT_SECONDS);

        assertThat(snapshots).isEqualTo(1);
    }

    @Test
    void reserve_is_not_refilled_during_a_merge() throws IOException {
        createOnFullDisk();
        merging = true;
        usableBytes = 1L << 40;

        checkFullDisk(1);
        assertThat(reserve.isInUse()).isTrue();

        merging = false;
        checkFullDisk(1);
        assertThat(reserve.isInUse()).isFalse();
    }
}
