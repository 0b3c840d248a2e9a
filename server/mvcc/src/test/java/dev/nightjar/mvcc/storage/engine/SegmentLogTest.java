/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import static dev.nightjar.mvcc.StoreTestUtil.residentBytes;
import static dev.nightjar.mvcc.storage.TestRecords.append;
import static dev.nightjar.mvcc.storage.TestRecords.info;
import static dev.nightjar.mvcc.storage.TestRecords.put;
import static dev.nightjar.mvcc.storage.TestRecords.readAll;
import static dev.nightjar.mvcc.storage.TestRecords.text;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.Frame;
import dev.nightjar.mvcc.storage.StoreFailedException;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@AlsoWithWindowsRules
class SegmentLogTest {

    private static final Path STORE = Path.of("/store");
    private static final Path DATA = STORE.resolve("data-00000001");

    private final FaultyFileSystem files = new FaultyFileSystem();

    @Test
    void records_are_readable_by_address() throws IOException {
        try (SegmentLog log = open()) {
            Frame frame = log.begin();
            long first = put(frame, 2, "a", "one");
            long second = put(frame, 3, "b", "");
            assertThat(frame.contains(second)).isTrue();
            log.append(frame, info(5, 3));
            assertThat(text(log, first)).isEqualTo("2 a one");
            assertThat(text(log, second)).isEqualTo("3 b ");
            assertThat(log.last()).isEqualTo(info(5, 3));
        }
        try (SegmentLog log = open()) {
            assertThat(readAll(log)).containsExactly("2 a one", "3 b ");
            assertThat(log.last()).isEqualTo(info(5, 3));
        }
    }

    @Test
    void scan_visits_a_revision_range_across_segments_and_can_stop_early() throws IOException {
        try (SegmentLog log = open()) {
            for (int revision = 2; revision < 500; revision++) {
                append(log, revision, "key" + revision, "v".repeat(revision % 60));
            }
            assertThat(files.list(DATA)).hasSizeGreaterThan(5);
            for (int from = 1; from < 500; from += 7) {
                List<Long> seen = new ArrayList<>();
                int to = Math.min(499, from + 90);
                assertThat(log.snapshot().scan(from, to, record -> seen.add(record.revision())))
                        .isEqualTo(to + 1);
                assertThat(seen).hasSize(to - Math.max(2, from) + 1).isSorted();
                assertThat(seen.getFirst()).isEqualTo(Math.max(2, from));
            }
            assertThat(log.snapshot().scan(100, 400, record -> record.revision() < 250))
                    .isEqualTo(250);
            assertThat(log.snapshot().scan(600, 700, _ -> true)).isEqualTo(701);
        }
    }

    @Test
    void scan_seeks_to_a_revision_within_a_large_segment() throws IOException {
        try (SegmentLog log = SegmentLog.open(options(1 << 20))) {
            for (int revision = 2; revision < 2000; revision++) {
                append(log, revision, "key" + revision, "v".repeat(100));
            }
            assertThat(files.list(DATA)).hasSize(1);
            for (int from = 2; from < 2000; from += 13) {
                long[] first = {0};
                long requested = from;
                assertThat(log.snapshot().scan(from, 1999, record -> {
                            first[0] = record.revision();
                            return false;
                        }))
                        .isEqualTo(requested);
                assertThat(first[0]).isEqualTo(requested);
            }
        }
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void pages_are_resident_once_and_only_while_their_file_is_read(@TempDir Path directory) throws IOException {
        int revisions = 200;
        String value = "v".repeat(100_000);
        long dataBytes = (long) revisions * value.length();
        var options =
                new SegmentLog.Options(TestFileSystems.real(), directory, SegmentLog.SEGMENT_BYTES, 7, Runnable::run);
        try (SegmentLog log = SegmentLog.open(options)) {
            for (int revision = 2; revision < 2 + revisions; revision++) {
                append(log, revision, "key", value);
                if (revision % 20 == 1) {
                    readAll(log); // through each of the growing file's mappings
                }
            }
            log.unloadIdleFiles();
            assertThat(residentBytes(directory)).isBetween(dataBytes / 2, dataBytes * 3 / 2);

            log.unloadIdleFiles();
            assertThat(residentBytes(directory)).isZero();
            assertThat(readAll(log)).hasSize(revisions);
        }
    }

    @Test
    void frame_may_exceed_the_segment_size() throws IOException {
        List<Long> addresses = new ArrayList<>();
        try (SegmentLog log = open()) {
            append(log, 2, "a", "before");
            Frame frame = log.begin();
            for (int revision = 3; revision < 100; revision++) {
                addresses.add(put(frame, revision, "big" + revision, "x".repeat(30_000)));
            }
            log.append(frame, info(2, 99));
            append(log, 100, "b", "after");
            assertThat(text(log, addresses.getLast())).startsWith("99 big99 xxx");
            assertThat(readAll(log)).hasSize(99);
        }
        try (SegmentLog log = open()) {
            assertThat(readAll(log)).hasSize(99);
            assertThat(text(log, addresses.getFirst())).startsWith("3 big3 xxx");
        }
    }

    @Test
    void full_segments_are_sealed_in_the_background() throws IOException {
        Queue<Runnable> background = new ArrayDeque<>();
        SegmentLog.Options options = new SegmentLog.Options(TestFileSystems.of(files), STORE, 2048, 7, background::add);
        try (SegmentLog log = SegmentLog.open(options)) {
            int revision = 2;
            while (background.isEmpty()) {
                append(log, revision, "k" + revision, "some value");
                revision++;
            }
            Path sealed = DATA.resolve(files.list(DATA).getFirst());
            long syncs = files.syncs();
            assertThat(files.content(sealed).length).isGreaterThanOrEqualTo(2048);
            background.forEach(Runnable::run);
            assertThat(files.syncs()).isGreaterThan(syncs);
            assertThat(readAll(log)).hasSize(revision - 2);
        }
    }

    @Test
    void at_most_one_background_sync_is_pending() throws IOException {
        Queue<Runnable> background = new ArrayDeque<>();
        SegmentLog.Options options =
                new SegmentLog.Options(TestFileSystems.of(files), STORE, SegmentLog.SEGMENT_BYTES, 7, background::add);
        try (SegmentLog log = SegmentLog.open(options)) {
            String half = "x".repeat(LogSyncer.UNSYNCED_BYTES / 2);
            append(log, 2, "k", half);
            assertThat(background).isEmpty();
            for (int revision = 3; revision < 10; revision++) {
                append(log, revision, "k", half);
            }
            assertThat(background).hasSize(1);
            background.remove().run();
            append(log, 10, "k", half);
            append(log, 11, "k", half);
            assertThat(background).hasSize(1);
        }
    }

    @Test
    void close_syncs_when_the_background_executor_is_shut_down() throws IOException {
        Executor shutDown = task -> {
            throw new RejectedExecutionException();
        };
        SegmentLog.Options options =
                new SegmentLog.Options(TestFileSystems.of(files), STORE, SegmentLog.SEGMENT_BYTES, 7, shutDown);
        try (SegmentLog log = SegmentLog.open(options)) {
            append(log, 2, "k", "x".repeat(LogSyncer.UNSYNCED_BYTES));
        }
        try (SegmentLog log = SegmentLog.open(options)) {
            assertThat(readAll(log)).hasSize(1);
        }
    }

    @Test
    void sync_returns_the_durable_applied_index() throws IOException {
        try (SegmentLog log = open()) {
            append(log, 2, "a", "1");
            append(log, 3, "b", "2");
            assertThat(log.sync()).isEqualTo(3);
        }
    }

    @Test
    void second_open_is_rejected() throws IOException {
        try (SegmentLog log = open()) {
            assertThat(log.sizeBytes()).isPositive();
            assertThatThrownBy(this::open).isInstanceOf(IOException.class).hasMessageContaining("is locked");
        }
        open().close();
    }

    @Test
    void second_open_of_a_real_directory_is_rejected(@TempDir Path directory) throws IOException {
        SegmentLog.Options options = new SegmentLog.Options(TestFileSystems.real(), directory, 4096, 7, Runnable::run);
        try (SegmentLog log = SegmentLog.open(options)) {
            append(log, 2, "a", "1");
            assertThatThrownBy(() -> SegmentLog.open(options))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("LOCK is locked");
        }
        try (SegmentLog log = SegmentLog.open(options)) {
            assertThat(readAll(log)).containsExactly("2 a 1");
        }
    }

    @Test
    void newer_format_is_rejected_with_both_versions() throws IOException {
        open().close();
        FaultyFileSystem newerStore = files.copy();
        newerStore.lose(STORE.resolve("format"));
        String text = "nightjar store\nformat 3\ndata data-00000001\n";
        try (FileHandle file = newerStore.open(STORE.resolve("format"), OpenMode.CREATE_NEW)) {
            CRC32C crc = new CRC32C();
            crc.update(text.getBytes(UTF_8));
            String all = text + "crc32c " + HexFormat.of().toHexDigits((int) crc.getValue()) + "\n";
            assertThat(file.write(ByteBuffer.wrap(all.getBytes(UTF_8)), 0)).isPositive();
        }
        assertThatThrownBy(() -> SegmentLog.open(new SegmentLog.Options(newerStore, STORE, 2048, 7, Runnable::run)))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("has format 3; this version reads formats up to 2");
    }

    @Test
    void foreign_files_are_rejected() throws IOException {
        open().close();
        Path segment = DATA.resolve(files.list(DATA).getFirst());
        FaultyFileSystem foreignSegment = files.copy();
        foreignSegment.flip(segment, 0, 0x40);
        assertThatThrownBy(() -> SegmentLog.open(new SegmentLog.Options(foreignSegment, STORE, 2048, 7, Runnable::run)))
                .isInstanceOf(CorruptStoreException.class)
                .hasMessageContaining("or the file is not a segment");
        FaultyFileSystem foreignStore = files.copy();
        foreignStore.flip(STORE.resolve("format"), 0, 0x40);
        assertThatThrownBy(() -> SegmentLog.open(new SegmentLog.Options(foreignStore, STORE, 2048, 7, Runnable::run)))
                .isInstanceOf(CorruptStoreException.class)
                .hasMessageContaining("not a nightjar store");
    }

    @Test
    void missing_format_file_is_corruption() throws IOException {
        try (SegmentLog log = open()) {
            append(log, 2, "a", "1");
        }
        files.lose(STORE.resolve("format"));
        assertThatThrownBy(this::open).isInstanceOf(CorruptStoreException.class).hasMessageContaining("holds data");
    }

    @Test
    void full_disk_fails_the_log_until_it_is_reopened() throws IOException {
        SegmentLog log = open();
        append(log, 2, "a", "1");
        files.setFreeBytes(50);
        assertThatThrownBy(() -> append(log, 3, "b", "2"))
                .isInstanceOf(StoreFailedException.class)
                .hasMessageContaining("No space left");
        files.setFreeBytes(Long.MAX_VALUE);
        assertFailed(log);
        log.close();
        try (SegmentLog again = open()) {
            assertThat(readAll(again)).containsExactly("2 a 1");
            append(again, 3, "b", "2");
        }
        try (SegmentLog again = open()) {
            assertThat(readAll(again)).containsExactly("2 a 1", "3 b 2");
        }
    }

    @Test
    void failed_sync_fails_the_log() throws IOException {
        SegmentLog log = open();
        append(log, 2, "a", "1");
        files.failSyncs(1);
        assertThatThrownBy(log::sync).isInstanceOf(StoreFailedException.class).hasMessageContaining("Input/output");
        assertFailed(log);
        log.close();
    }

    @Test
    void failed_background_sync_fails_the_log() throws IOException {
        Queue<Runnable> background = new ArrayDeque<>();
        SegmentLog log =
                SegmentLog.open(new SegmentLog.Options(TestFileSystems.of(files), STORE, 2048, 7, background::add));
        int revision = 2;
        while (background.isEmpty()) {
            append(log, revision++, "key", "value");
        }
        files.failSyncs(1);
        background.forEach(Runnable::run);
        assertFailed(log);
        log.close();
    }

    @Test
    void append_and_roll_are_retried_after_space_is_reclaimed() throws IOException {
        SegmentLog log = open();
        append(log, 2, "a", "1");
        for (int revision = 3; revision < 40; revision++) {
            files.setFreeBytes(7);
            files.allowReclaim(2, 3000);
            append(log, revision, "key", "value ".repeat(20) + revision);
        }
        files.allowReclaim(0, 0);
        files.setFreeBytes(0);
        assertThatThrownBy(() -> append(log, 40, "key", "v".repeat(100))).isInstanceOf(StoreFailedException.class);
        log.close();
        files.setFreeBytes(Long.MAX_VALUE);
        try (SegmentLog again = open()) {
            assertThat(again.last().revision()).isEqualTo(39);
            List<Long> revisions = new ArrayList<>();
            again.snapshot().scan(2, 40, record -> revisions.add(record.revision()));
            assertThat(revisions).hasSize(38).isSorted();
        }
    }

    private static void assertFailed(SegmentLog log) {
        assertThatThrownBy(log::begin).isInstanceOf(StoreFailedException.class);
        assertThatThrownBy(log::snapshot).isInstanceOf(StoreFailedException.class);
        assertThatThrownBy(log::sync).isInstanceOf(StoreFailedException.class);
        assertThatThrownBy(() -> log.snapshot().scan(1, 2, _ -> true)).isInstanceOf(StoreFailedException.class);
        assertThatThrownBy(() -> log.checkpoint(Path.of("/nowhere"))).isInstanceOf(StoreFailedException.class);
    }

    @Test
    void close_unmaps_records_that_are_still_referenced() throws IOException {
        SegmentLog log = open();
        append(log, 2, "a", "1");
        List<StoredRecord> kept = new ArrayList<>();
        log.snapshot().scan(2, 2, kept::add);
        log.close();
        assertThatThrownBy(kept.getFirst()::key).isInstanceOf(IllegalStateException.class);
    }

    private SegmentLog open() throws IOException {
        return SegmentLog.open(options(2048));
    }

    private SegmentLog.Options options(long segmentBytes) {
        return new SegmentLog.Options(TestFileSystems.of(files), STORE, segmentBytes, 7, Runnable::run);
    }
}
