/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.state.apply.CommandType;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(300)
class DiskReserveTest {
    private final IOException full = new IOException("a/file: write: No space left on device");
    private static final long LARGE_DISK_BYTES = 1L << 40;

    @TempDir
    Path directory;

    private long usableBytes = LARGE_DISK_BYTES;
    private DiskReserve reserve;

    @BeforeEach
    void create() throws IOException {
        reserve = open();
    }

    private DiskReserve open() throws IOException {
        return new DiskReserve(
                FileSystem.real(), directory.resolve("reserve"), () -> usableBytes, () -> Long.MAX_VALUE);
    }

    private long reservedBytes() throws IOException {
        return Files.size(directory.resolve("reserve"));
    }

    private record Write(CommandType type, long submittedNanos) {}

    private static Write write(CommandType type) {
        return new Write(type, System.nanoTime());
    }

    private boolean rejects(Write write) {
        return reserve.shouldReject(write.type(), write.submittedNanos());
    }

    @Test
    void reserve_grows_and_shrinks_with_the_space_needed_for_merges() throws IOException {
        reserve.refill(1 << 20);
        assertThat(reservedBytes()).isEqualTo(DiskReserve.BASE_BYTES + (1 << 20));
        reserve.refill(0);
        assertThat(reservedBytes()).isEqualTo(DiskReserve.BASE_BYTES);
        assertThat(reserve.isInUse()).isFalse();
        assertThat(rejects(write(CommandType.PUT))).isFalse();
    }

    @Test
    void failures_other_than_a_full_disk_are_not_handled() throws IOException {
        reserve.refill(0);
        assertThat(reserve.reclaimSpace(new IOException("Input/output error"))).isFalse();
        assertThat(reserve.lend(new IOException("Input/output error"))).isFalse();
        assertThat(reserve.isInUse()).isFalse();
        usableBytes = 0;
        assertThat(reserve.reclaimSpace(new IOException("a localized message"))).isTrue();
    }

    @Test
    void failed_write_releases_one_step_and_queued_additions_are_rejected() throws IOException {
        reserve.refill(0);
        Write put = write(CommandType.PUT);
        Write txn = write(CommandType.TXN);
        Write delete = write(CommandType.DELETE_RANGE);
        assertThat(reserve.reclaimSpace(full)).isTrue();
        assertThat(reservedBytes()).isEqualTo(DiskReserve.BASE_BYTES - DiskReserve.STEP_BYTES);
        assertThat(reserve.isInUse()).isTrue();
        assertThat(rejects(put)).isTrue();
        assertThat(rejects(txn)).isTrue();
        assertThat(rejects(delete)).isFalse();
        assertThat(rejects(write(CommandType.TXN)))
                .as("admitted after the disk filled, so it only deletes")
                .isFalse();
    }

    @Test
    void low_reserve_admits_only_compactions_and_cluster_commands() throws IOException {
        reserve.refill(0);
        assertThat(reserve.reclaimSpace(full)).isTrue();
        assertThat(reserve.lend(full)).isTrue();
        assertThat(reservedBytes()).isEqualTo(DiskReserve.LOW_BYTES);
        assertThat(rejects(write(CommandType.DELETE_RANGE))).isFalse();
        assertThat(reserve.reclaimSpace(full)).isTrue();
        assertThat(rejects(write(CommandType.DELETE_RANGE))).isTrue();
        assertThat(rejects(write(CommandType.TXN))).isTrue();
        assertThat(rejects(write(CommandType.COMPACTION))).isFalse();
        assertThat(rejects(write(CommandType.ALARM))).isFalse();
        assertThat(rejects(write(CommandType.MEMBER_SET))).isFalse();
        assertThat(reserve.lend(full)).as("the low-water mark is never lent").isFalse();
    }

    @Test
    void empty_reserve_blocks_writers_until_it_is_closed() throws Exception {
        assertThat(reserve.reclaimSpace(full)).as("retries after waiting").isTrue();
        Thread writer = Thread.ofPlatform().start(() -> {
            while (reserve.reclaimSpace(full)) {
                Thread.onSpinWait();
            }
        });
        reserve.close();
        writer.join();
        assertThat(reserve.reclaimSpace(full)).isFalse();
    }

    @Test
    void reserve_is_refilled_as_space_allows_and_released_with_a_margin() throws IOException {
        reserve.refill(0);
        assertThat(reserve.reclaimSpace(full)).isTrue();
        assertThat(reserve.lend(full)).isTrue();
        usableBytes = DiskReserve.HEADROOM_BYTES + 1000;
        reserve.refill(0);
        assertThat(reservedBytes()).isEqualTo(DiskReserve.LOW_BYTES + 1000);
        assertThat(reserve.isInUse()).isTrue();
        assertThat(open().isInUse()).as("after a restart").isTrue();
        usableBytes = DiskReserve.BASE_BYTES - reservedBytes() + DiskReserve.MARGIN_BYTES;
        reserve.refill(0);
        assertThat(reservedBytes()).isEqualTo(DiskReserve.BASE_BYTES);
        reserve.refill(0);
        assertThat(reserve.isInUse()).isFalse();
    }

    /** Under a user or group quota, writes fail although the file system reports free space. */
    @Test
    void disk_with_free_space_is_still_full_while_the_reserve_cannot_be_restored() throws IOException {
        reserve.refill(0);
        assertThat(reserve.reclaimSpace(new IOException("Disk quota exceeded"))).isTrue();
        Path file = directory.resolve("reserve");
        Path moved = Files.move(file, directory.resolve("moved"));
        Files.createDirectory(file); // fails the refill, also for root

        reserve.refill(0);
        assertThat(reserve.isStillFull()).isTrue();

        Files.delete(file);
        Files.move(moved, file);
        reserve.refill(0);
        assertThat(reserve.isStillFull()).isFalse();
    }

    @Test
    void freed_space_counts_before_the_next_refill() {
        reserve.refill(0);
        usableBytes = 0;
        assertThat(reserve.reclaimSpace(full)).isTrue();
        reserve.refill(0);
        assertThat(reserve.isStillFull()).isTrue();

        usableBytes = LARGE_DISK_BYTES;

        assertThat(reserve.isFull()).isTrue();
        assertThat(reserve.isStillFull()).isFalse();
    }

    @Test
    void reserve_is_in_use_after_a_start_on_a_full_disk() throws IOException {
        usableBytes = DiskReserve.BASE_BYTES;
        assertThat(open().isInUse()).isTrue();
    }
}
