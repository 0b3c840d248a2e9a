/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.compactAndMerge;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.merge;
import static dev.nightjar.mvcc.StoreTestUtil.options;
import static dev.nightjar.mvcc.StoreTestUtil.overwrite;
import static dev.nightjar.mvcc.StoreTestUtil.range;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Segment merges lose no data when the disk fails. */
@AlsoWithWindowsRules
class SegmentMergeFaultTest {

    private static final Path DATA = Path.of("/store/data-00000001");

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final FaultyFileSystem files = new FaultyFileSystem();

    @Test
    void checkpoint_during_a_merge_is_complete() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            overwrite(store, 1000);
            store.compact(store.currentRevision());
            commit(store);
            compactAll(store);
            List<String> state = range(store, all());
            int step = 0;
            boolean more = true;
            while (more) {
                more = store.compaction().mergeStep(false);
                Path copy = Path.of("/copy" + step);
                files.createDirectories(copy);
                store.rollSegment();
                store.checkpoint(copy);
                SegmentLog.restore(options(files, "/other"), copy);
                try (MvccStore other = MvccStore.open(log(files, "/other"))) {
                    assertThat(range(other, all())).isEqualTo(state);
                    assertThat(other.sizeInUseBytes()).isEqualTo(store.sizeInUseBytes());
                }
                step++;
            }
            assertThat(step).isGreaterThan(2);
        }
    }

    @Test
    void power_loss_at_any_merge_step_loses_nothing() throws IOException {
        Random random = new Random(seed);
        for (int run = 0; run < 40; run++) {
            FaultyFileSystem disk = new FaultyFileSystem();
            MvccStore store = MvccStore.open(log(disk, "/store"));
            overwrite(store, 300);
            store.compact(200);
            commit(store);
            compactAll(store);
            long durable = store.sync();
            List<String> state = range(store, all());
            int steps = random.nextInt(8);
            for (int i = 0; i < steps; i++) {
                store.compaction().mergeStep(false);
            }
            FaultyFileSystem after = disk.crash(random);
            try (MvccStore again = MvccStore.open(log(after, "/store"))) {
                assertThat(again.appliedIndex()).as("seed %d", seed).isEqualTo(durable);
                assertThat(range(again, all())).as("seed %d", seed).isEqualTo(state);
                merge(again);
                assertThat(range(again, all())).as("seed %d", seed).isEqualTo(state);
            }
            assertThat(after.list(DATA)).noneMatch(name -> name.endsWith(".tmp"));
        }
    }

    @Test
    void merge_on_a_full_disk_loses_nothing_and_can_be_retried() throws IOException {
        for (int budget = 0; budget < 4000; budget += 130) {
            FaultyFileSystem disk = new FaultyFileSystem();
            try (MvccStore store = MvccStore.open(log(disk, "/store"))) {
                overwrite(store, 300);
                store.compact(store.currentRevision());
                commit(store);
                compactAll(store);
                List<String> state = range(store, all());
                disk.setFreeBytes(budget);
                try {
                    merge(store);
                } catch (IOException e) {
                    assertThat(e).hasMessageContaining("No space left");
                }
                assertThat(range(store, all())).isEqualTo(state);
                assertThat(disk.list(DATA)).noneMatch(name -> name.endsWith(".tmp"));
                disk.setFreeBytes(Long.MAX_VALUE);
                merge(store);
                assertThat(store.compaction().mergeStep(false)).isFalse();
                assertThat(range(store, all())).isEqualTo(state);
            }
        }
    }

    @Test
    void corrupt_record_is_neither_merged_nor_backed_up() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            StoreTestUtil.put(store, "kept", "canary");
            overwrite(store, 300);
            Path first = DATA.resolve(Collections.min(files.list(DATA)));
            files.flip(first, new String(files.content(first), StandardCharsets.ISO_8859_1).indexOf("canary"), 1);

            assertThatThrownBy(() -> compactAndMerge(store))
                    .hasCauseInstanceOf(CorruptStoreException.class)
                    .hasMessageContaining(first + ", offset");
            assertThat(files.list(DATA)).noneMatch(name -> name.endsWith(".tmp") || name.endsWith(".pack"));
            try (PinnedHistory history = PinnedHistory.of(store)) {
                assertThatThrownBy(() -> history.cursor().next()).hasCauseInstanceOf(CorruptStoreException.class);
            }
        }
    }

    @Test
    void every_byte_of_a_merged_segment_is_checked() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            overwrite(store, 100);
            compactAndMerge(store);
        }
        Path merged = DATA.resolve(files.list(DATA).stream()
                .filter(name -> name.endsWith(".pack"))
                .findFirst()
                .orElseThrow());
        int length = files.content(merged).length;
        for (int at = 0; at < length; at++) {
            FaultyFileSystem damaged = files.copy();
            damaged.flip(merged, at, 1);
            assertThatThrownBy(() -> log(damaged, "/store"))
                    .isInstanceOf(CorruptStoreException.class)
                    .hasMessageContaining(".pack, offset");
        }
        FaultyFileSystem cut = files.copy();
        cut.truncate(merged, length - 1);
        assertThatThrownBy(() -> log(cut, "/store")).isInstanceOf(CorruptStoreException.class);
        FaultyFileSystem lost = files.copy();
        lost.lose(merged);
        assertThatThrownBy(() -> log(lost, "/store")).isInstanceOf(CorruptStoreException.class);
    }
}
