/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.merge;
import static dev.nightjar.mvcc.StoreTestUtil.options;
import static dev.nightjar.mvcc.StoreTestUtil.overwrite;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.range;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.storage.RecordStore.PendingCheckpoint;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checkpoints on a file system that refuses some or all hard links. */
@AlsoWithWindowsRules
class CheckpointCopyTest {
    private static final Path COPY = Path.of("/copy");

    private final FaultyFileSystem files = new FaultyFileSystem();

    @BeforeEach
    void createTarget() throws IOException {
        files.createDirectoriesDurably(COPY);
        files.limitLinks(0);
    }

    private static void assertRestores(FaultyFileSystem disk, List<String> state) throws IOException {
        disk.limitLinks(0);
        SegmentLog.restore(options(disk, "/other"), COPY);
        try (MvccStore other = MvccStore.open(log(disk.crash(new Random(1)), "/other"))) {
            assertThat(range(other, all())).isEqualTo(state);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void copy_is_durable_and_unaffected_by_later_writes_and_merges(int links) throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            overwrite(store, 1000);
            List<String> state = range(store, all());
            files.limitLinks(links);

            try (PendingCheckpoint checkpoint = store.beginCheckpoint(COPY)) {
                assertThat(files.list(COPY))
                        .as("nothing is copied on the apply thread")
                        .hasSize(TestFileSystems.of(files).locksMappedFiles() ? 0 : links);
                assertThat(checkpoint.bytesToCopy()).isPositive();
                overwrite(store, 100);
                store.compact(store.currentRevision());
                commit(store);
                compactAll(store);
                merge(store);
                assertThat(store.sizeBytes()).isLessThan(checkpoint.bytesToCopy());
                while (checkpoint.step()) {
                    overwrite(store, 1);
                }
            }

            assertThat(store.deletedBytes())
                    .as("the merged segments are released")
                    .isZero();
            assertRestores(files.crash(new Random(1)), state);
        }
    }

    @Test
    void segment_larger_than_a_step_is_copied_completely() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            put(store, "large", "0123456".repeat(700_000));
            store.rollSegment();
            store.checkpoint(COPY);

            assertRestores(files, range(store, all()));
        }
    }

    @Test
    void copy_that_does_not_fit_fails_before_it_uses_any_space() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            overwrite(store, 1000);
            store.rollSegment();
            files.setFreeBytes(store.sizeBytes() / 2);

            assertThatThrownBy(() -> store.checkpoint(COPY)).hasMessageContaining("not enough free space");

            assertThat(files.list(COPY)).isEmpty();
            put(store, "after", "the failure");
        }
    }

    @Test
    void restore_waits_for_space_on_a_full_disk() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            overwrite(store, 100);
            store.rollSegment();
            store.checkpoint(COPY);
            files.setFreeBytes(100);
            files.allowReclaim(1, 100 << 20);

            assertRestores(files, range(store, all()));
        }
    }
}
