/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the {@link Backlog} of a store in segments. Each frame has one put and three Raft entries. */
class BacklogTest {
    @TempDir
    Path directory;

    private MvccStore open(long segmentBytes) throws IOException {
        return MvccStore.open(
                SegmentLog.open(new SegmentLog.Options(FileSystem.real(), directory, segmentBytes, 1, Runnable::run)));
    }

    private static void append(MvccStore store, int frames) {
        for (int i = 0; i < frames; i++) {
            WriteTxn txn = store.begin();
            txn.put(new byte[] {1}, ByteBuffer.allocate(500), 0);
            txn.end();
            commit(store);
        }
    }

    private static void commit(MvccStore store) {
        var _ = store.commit(store.appliedIndex() + 3, 1);
        store.publish();
    }

    private static void compactAndMerge(MvccStore store) throws IOException {
        store.compact(store.currentRevision());
        commit(store);
        store.rollSegment();
        boolean more = true;
        while (more) {
            more = store.compaction().compactIndexStep(Long.MAX_VALUE)
                    || store.compaction().mergeStep(true);
        }
    }

    private static Backlog.Frames frames(MvccStore store, long afterIndex) {
        return Objects.requireNonNull(store.openFrames(afterIndex), "the frames are gone");
    }

    private static List<Long> revisions(Backlog.Frames frames) {
        List<Long> revisions = new ArrayList<>();
        while (frames.nextFrame() != null) {
            for (StoredRecord record = frames.nextRecord(); record != null; record = frames.nextRecord()) {
                if (record.type().isChange()) {
                    revisions.add(record.revision());
                }
            }
        }
        return revisions;
    }

    private static void assertRevisions(MvccStore store, long afterIndex, long first) {
        try (Backlog.Frames frames = frames(store, afterIndex)) {
            assertThat(revisions(frames))
                    .isEqualTo(LongStream.rangeClosed(first, store.publishedRevision())
                            .boxed()
                            .toList());
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {16 << 10, 4 << 20})
    void cursor_starts_at_the_frame_that_has_the_next_entry(long segmentBytes) throws IOException {
        try (MvccStore store = open(segmentBytes)) {
            append(store, 1000);
            assertFirstFrames(store);
        }
        try (MvccStore store = open(segmentBytes)) {
            assertFirstFrames(store);
        }
    }

    private static void assertFirstFrames(MvccStore store) {
        for (long index = 0; index <= store.appliedIndex(); index++) {
            try (Backlog.Frames frames = frames(store, index)) {
                FrameInfo first = frames.nextFrame();
                assertThat(first == null ? 0 : first.appliedIndex())
                        .isEqualTo(index == store.appliedIndex() ? 0 : index / 3 * 3 + 3);
            }
        }
    }

    @Test
    void cursor_stops_at_what_was_published_and_can_be_rewound() throws IOException {
        try (MvccStore store = open(4096)) {
            append(store, 3);
            try (Backlog.Frames frames = frames(store, 3)) {
                append(store, 20);

                assertThat(revisions(frames)).containsExactly(3L, 4L);
                frames.rewind();
                assertThat(revisions(frames)).containsExactly(3L, 4L);
            }
        }
    }

    @Test
    void merged_frames_are_gone_unless_they_were_retained() throws IOException {
        try (MvccStore store = open(4096)) {
            append(store, 50);
            compactAndMerge(store);
            long merged = store.appliedIndex();
            append(store, 1);

            assertThat(store.openFrames(0)).isNull();
            assertThat(store.deletedBytes()).isZero();
            assertRevisions(store, merged, 52);
        }
    }

    @Test
    void retained_frames_outlive_merges_and_free_their_space_when_released() throws IOException {
        try (MvccStore store = open(4096)) {
            Backlog backlog = store.backlog();
            backlog.retainAfter(0);
            append(store, 50);
            compactAndMerge(store);
            append(store, 50);
            compactAndMerge(store);

            assertThat(store.sizeBytes()).isLessThan(4096);
            long all = backlog.deletedBytes();
            assertThat(all).isGreaterThan(100 * 500).isEqualTo(store.deletedBytes());
            assertRevisions(store, 0, 2);

            backlog.retainAfter(120);
            assertThat(store.deletedBytes()).isBetween(all / 2, all * 3 / 4);
            assertThat(store.openFrames(0)).isNull();
            assertRevisions(store, 120, 42);

            try (Backlog.Frames frames = frames(store, 120)) {
                backlog.retainAfter(store.appliedIndex());
                assertThat(backlog.deletedBytes()).isZero();
                assertThat(revisions(frames)).hasSize(60);
            }
            assertThat(store.deletedBytes()).isZero();
        }
    }
}
