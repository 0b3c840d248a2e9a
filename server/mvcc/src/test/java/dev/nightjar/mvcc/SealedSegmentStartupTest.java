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
import static dev.nightjar.mvcc.StoreTestUtil.overwrite;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.range;
import static dev.nightjar.mvcc.StoreTestUtil.scan;
import static dev.nightjar.mvcc.StoreTestUtil.writeSnapshot;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Startup does not read the sealed segments that the index snapshot lists. */
@AlsoWithWindowsRules
class SealedSegmentStartupTest {

    private static final Path DATA = Path.of("/store/data-00000001");

    private final FaultyFileSystem files = new FaultyFileSystem();
    private List<String> state = List.of();
    private List<Long> revisions = List.of();

    @BeforeEach
    void fillManySegments() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            overwrite(store, 600);
            writeSnapshot(store);
            overwrite(store, 7);
            state = range(store, all());
            revisions = revisions(store, 2);
        }
        assertThat(segments()).hasSizeGreaterThan(10);
    }

    private static List<Long> revisions(MvccStore store, long from) {
        return scan(store, from).stream().map(Change::revision).toList();
    }

    private List<Path> segments() {
        return files.list(DATA).stream()
                .filter(name -> name.endsWith(".seg"))
                .map(DATA::resolve)
                .toList();
    }

    private long bytesReadToOpen(FaultyFileSystem disk) throws IOException {
        long before = disk.readBytes();
        try (MvccStore store = MvccStore.open(log(disk, "/store"))) {
            long read = disk.readBytes() - before;
            assertThat(range(store, all())).isEqualTo(state);
            for (long from : new long[] {2, 3, 150, 599, 600, 608}) {
                assertThat(revisions(store, from))
                        .isEqualTo(LongStream.rangeClosed(from, 608).boxed().toList());
            }
            return read;
        }
    }

    @Test
    void sealed_segments_are_not_read_at_startup() throws IOException {
        assertThat(revisions).hasSize(607);
        FaultyFileSystem withoutSnapshot = files.copy();
        withoutSnapshot.lose(DATA.resolve("index"));
        long everything = bytesReadToOpen(withoutSnapshot);
        assertThat(bytesReadToOpen(files)).isLessThan(everything / 2);
        assertThat(bytesReadToOpen(files.copy())).isLessThan(everything / 2);
    }

    @Test
    void compaction_and_merges_each_make_an_index_snapshot_due() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/other"))) {
            for (int i = 0; i < 300; i++) {
                put(store, "kept" + i, "value");
                overwrite(store, 3);
            }
            writeSnapshot(store);
            store.compact(store.currentRevision());
            commit(store);
            assertThat(store.compaction().isIndexSnapshotDue()).isFalse();

            compactAll(store);
            assertThat(store.compaction().isIndexSnapshotDue())
                    .as("after the compaction")
                    .isTrue();
            writeSnapshot(store);
            assertThat(store.compaction().isIndexSnapshotDue()).isFalse();

            merge(store);
            assertThat(store.compaction().isIndexSnapshotDue())
                    .as("after the merges")
                    .isTrue();
            files.setFreeBytes(1000);
            assertThat(store.compaction().isIndexSnapshotDue())
                    .as("on a full disk")
                    .isFalse();
            files.setFreeBytes(Long.MAX_VALUE);
            writeSnapshot(store);
            assertThat(store.compaction().isIndexSnapshotDue()).isFalse();
        }
    }

    @Test
    void sealed_segments_are_not_read_to_install_a_checkpoint() throws IOException {
        Path checkpoint = Path.of("/checkpoint");
        files.createDirectories(checkpoint);
        try (MvccStore leader = MvccStore.open(log(files, "/store"));
                MvccStore follower = MvccStore.open(log(files, "/other"))) {
            for (int i = 0; i < 300; i++) {
                put(leader, "large", "v".repeat(2000));
            }
            writeSnapshot(leader);
            leader.rollSegment();
            leader.checkpoint(checkpoint);
            long before = files.readBytes();

            follower.install(checkpoint);
            follower.publish();

            if (!TestFileSystems.of(files).locksMappedFiles()) { // otherwise the files are copied
                assertThat(files.readBytes() - before).isLessThan(leader.sizeBytes() / 2);
            }
            assertThat(range(follower, all())).isEqualTo(range(leader, all()));
        }
    }

    @Test
    void truncated_segment_is_rejected() {
        for (Path segment : segments().subList(0, segments().size() - 1)) {
            FaultyFileSystem damaged = files.copy();
            damaged.truncate(segment, 300);
            assertThatThrownBy(() -> MvccStore.open(log(damaged, "/store")))
                    .isInstanceOf(CorruptStoreException.class)
                    .hasMessageContaining(segment.toString());
        }
    }

    @Test
    @Tag("full")
    void corrupt_segment_list_falls_back_to_reading_all_segments() throws IOException {
        for (int offset = 0; offset < 3000; offset += 3) {
            FaultyFileSystem damaged = files.copy();
            damaged.flip(DATA.resolve("index"), offset, offset % 2 == 0 ? 0x40 : 0x80);
            try (MvccStore store = MvccStore.open(log(damaged, "/store"))) {
                assertThat(range(store, all())).isEqualTo(state);
            }
        }
    }

    @Test
    void segments_written_after_a_restart_are_in_the_next_snapshot() throws IOException {
        for (int round = 0; round < 3; round++) {
            try (MvccStore store = MvccStore.open(log(files, "/store"))) {
                overwrite(store, 300);
                writeSnapshot(store);
                state = range(store, all());
            }
            try (MvccStore store = MvccStore.open(log(files, "/store"))) {
                assertThat(range(store, all())).isEqualTo(state);
                assertThat(revisions(store, 2)).hasSize(607 + 300 * (round + 1));
            }
        }
    }
}
