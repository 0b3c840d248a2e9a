/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.replication.TestNodes;
import dev.nightjar.replication.admission.QuotaUsage;
import dev.nightjar.replication.proposal.ManualScheduler;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The size and write amplification of a store that is compacted after every 3% of its quota, as on any follower. */
@Tag("faults")
final class MergeNearQuotaTest {
    private static final long QUOTA_BYTES = 4 << 20;
    private static final int ROUNDS = 40;

    @TempDir
    Path directory;

    private final ManualScheduler scheduler = new ManualScheduler();
    private final List<Throwable> failures = new ArrayList<>();
    private final Random random = new Random(1);
    private final Map<Path, Long> mergedFiles = new HashMap<>();
    private MvccStore store;
    private StoreMaintenance maintenance;
    private long index;
    private int keys;

    @BeforeEach
    void open() throws IOException {
        store = MvccStore.open(SegmentLog.open(new SegmentLog.Options(
                FileSystem.real(), directory, SegmentLog.segmentBytesFor(QUOTA_BYTES), 1, Runnable::run)));
        MaintenanceObserver observer = new MaintenanceObserver() {
            @Override
            public void onMergeSlice(long nanos) {
                recordMergedFiles();
            }
        };
        maintenance = new StoreMaintenance(
                store,
                () -> QuotaUsage.of(store, QUOTA_BYTES, false),
                scheduler,
                TestNodes.DEFAULT_COMPACTION,
                failures::add,
                _ -> false,
                () -> 0,
                observer);
    }

    @AfterEach
    void close() throws IOException {
        store.close();
        assertThat(failures).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"50, 2.2", "85, 6.0"})
    void random_overwrites_have_bounded_write_amplification(int percent, double maxAmplification) {
        fill(percent, 1000);
        Runnable overwrite = () -> put("k" + random.nextInt(keys), 1000);
        churn(overwrite);
        long mergedBefore = mergedBytes();
        churn(overwrite);

        double amplification = 1 + (mergedBytes() - mergedBefore) / (ROUNDS * QUOTA_BYTES * 0.03);
        assertThat(amplification).isBetween(1.1, maxAmplification);
    }

    @Test
    void tombstones_behind_segments_with_little_garbage_are_reclaimed() throws IOException {
        fill(85, 10);
        put("k0", 10);
        churn(() -> {
            String key = "temporary" + store.currentRevision();
            put(key, 0);
            WriteTxn txn = store.begin();
            var _ = txn.delete(key.getBytes(StandardCharsets.UTF_8), new byte[0]);
            txn.end();
        });

        store.close();
        open();
        assertThat(store.keyCount()).isEqualTo(keys);
    }

    @Test
    void frame_headers_of_single_writes_are_reclaimed_without_a_compaction() {
        while (store.sizeInUseBytes() < QUOTA_BYTES * 85 / 100) {
            put("k" + index, 100);
            commit();
            assertThat(store.sizeBytes()).isLessThan(QUOTA_BYTES);
        }
    }

    /** Leaves 3% for history. */
    private void fill(int percent, int valueBytes) {
        for (int i = 0; i < percent - 3; i++) {
            writeOnePercent(() -> {
                put("k" + keys, valueBytes);
                keys++;
            });
        }
    }

    private void churn(Runnable write) {
        for (int i = 1; i <= 3 * ROUNDS; i++) {
            writeOnePercent(write);
            if (i % 3 == 0) {
                store.compact(store.currentRevision());
                commit();
            }
            assertThat(store.sizeBytes()).isLessThan(QUOTA_BYTES);
        }
    }

    private void writeOnePercent(Runnable write) {
        while (store.uncommittedBytes() < QUOTA_BYTES / 100) {
            write.run();
        }
        commit();
    }

    private void put(String key, int valueBytes) {
        WriteTxn txn = store.begin();
        txn.put(key.getBytes(StandardCharsets.UTF_8), ByteBuffer.allocate(valueBytes), 0);
        txn.end();
    }

    private void commit() {
        store.commit(++index, 1);
        store.publish();
        maintenance.onApplied();
        scheduler.advance(10_000);
    }

    private long mergedBytes() {
        return mergedFiles.values().stream().mapToLong(Long::longValue).sum();
    }

    private void recordMergedFiles() {
        try (Stream<Path> files = Files.walk(directory)) {
            files.filter(file -> file.toString().endsWith(".pack"))
                    .forEach(file ->
                            mergedFiles.computeIfAbsent(file, _ -> file.toFile().length()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
