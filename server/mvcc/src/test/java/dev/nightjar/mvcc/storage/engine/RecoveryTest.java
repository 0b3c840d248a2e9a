/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import static dev.nightjar.mvcc.storage.TestRecords.append;
import static dev.nightjar.mvcc.storage.TestRecords.readAll;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.StoreFailedException;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@AlsoWithWindowsRules
class RecoveryTest {

    private static final Path STORE = Path.of("/store");
    private static final Path DATA = STORE.resolve("data-00000001");

    private static final int TORN_SEGMENT_BYTES = 2048;

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final FaultyFileSystem files = new FaultyFileSystem();

    @Test
    void last_frame_torn_at_any_byte_is_truncated() throws IOException {
        SegmentLog log = open(files, TORN_SEGMENT_BYTES);
        append(log, 2, "a", "one");
        append(log, 3, "b", "two");
        long start = log.sizeBytes();
        append(log, 4, "c", "a value that is torn");
        long end = log.sizeBytes();
        Path segment = DATA.resolve(files.list(DATA).getFirst());
        for (long cut = start; cut < end; cut++) {
            FaultyFileSystem torn = files.copy();
            torn.truncate(segment, cut);
            assertTruncatedBeforeRevision4(torn);
            FaultyFileSystem zeroed = files.copy();
            zeroed.truncate(segment, cut);
            try (FileHandle file = zeroed.open(segment, OpenMode.READ_WRITE)) {
                file.setSize(TORN_SEGMENT_BYTES);
            }
            assertTruncatedBeforeRevision4(zeroed);
            FaultyFileSystem flipped = files.copy();
            flipped.flip(segment, cut, 0x10);
            assertTruncatedBeforeRevision4(flipped);
        }
        log.close();
    }

    private static void assertTruncatedBeforeRevision4(FaultyFileSystem files) throws IOException {
        try (SegmentLog log = open(files, TORN_SEGMENT_BYTES)) {
            assertThat(readAll(log)).containsExactly("2 a one", "3 b two");
            assertThat(log.last().appliedIndex()).isEqualTo(3);
            append(log, 4, "d", "after");
        }
        try (SegmentLog log = open(files, TORN_SEGMENT_BYTES)) {
            assertThat(readAll(log)).containsExactly("2 a one", "3 b two", "4 d after");
        }
    }

    /** Sparse copies can create holes. */
    @Test
    void holes_in_a_segment_are_not_mapped() throws IOException {
        SegmentLog log = open(files, 1 << 20);
        append(log, 2, "a", "one");
        Path segment = DATA.resolve(files.list(DATA).getFirst());
        FaultyFileSystem killed = files.copy();
        try (FileHandle file = killed.open(segment, OpenMode.READ_WRITE)) {
            file.setSize(8 << 20);
        }
        try (SegmentLog restarted = open(killed, 1 << 20)) {
            assertThat(readAll(restarted)).containsExactly("2 a one");
            append(restarted, 3, "b", "two");
            assertThat(readAll(restarted)).containsExactly("2 a one", "3 b two");
        }
        log.close();
    }

    @Test
    void log_recovers_on_a_full_disk_and_fails_at_the_next_write() throws IOException {
        SegmentLog log = open(files, 64 << 20);
        append(log, 2, "a", "one");
        FaultyFileSystem full = files.copy();
        full.setFreeBytes(0);
        try (SegmentLog restarted = open(full, 64 << 20)) {
            assertThat(readAll(restarted)).containsExactly("2 a one");
            assertThatThrownBy(() -> append(restarted, 3, "b", "two"))
                    .isInstanceOf(StoreFailedException.class)
                    .hasMessageContaining("No space left on device");
        }
        full.setFreeBytes(Long.MAX_VALUE);
        try (SegmentLog restarted = open(full, 64 << 20)) {
            assertThat(readAll(restarted)).containsExactly("2 a one");
        }
        log.close();
    }

    @Test
    void space_is_preallocated_in_steps_and_trimmed_on_close() throws IOException {
        long segmentBytes = 2L * Segment.PREALLOCATION_BYTES;
        try (SegmentLog log = open(files, segmentBytes)) {
            append(log, 2, "a", "one");
            Path segment = DATA.resolve(files.list(DATA).getFirst());
            long end = log.sizeBytes();
            assertThat(files.content(segment)).hasSize((int) end + Segment.PREALLOCATION_BYTES);
            append(log, 3, "b", "x".repeat(Segment.PREALLOCATION_BYTES));
            assertThat(files.content(segment).length - log.sizeBytes())
                    .as("zeros after a large frame")
                    .isEqualTo(256 << 10);
            append(log, 4, "c", "x".repeat(256 << 10));
            assertThat(files.content(segment)).hasSize((int) segmentBytes);
        }
        int length = files.content(DATA.resolve(files.list(DATA).getFirst())).length;
        boolean trimmed = length < Segment.PREALLOCATION_BYTES + (256 << 10) + 1000;
        assertThat(trimmed).isEqualTo(!TestFileSystems.of(files).locksMappedFiles());
    }

    @Test
    @Tag("full")
    void bit_flip_in_synced_data_is_reported_with_file_and_offset() throws IOException {
        try (SegmentLog log = open(files, 600)) {
            for (int revision = 2; revision < 14; revision++) {
                append(log, revision, "key" + revision, "value " + revision);
            }
        }
        List<String> names = files.list(DATA);
        assertThat(names).hasSizeGreaterThan(2);
        for (String name : names) {
            Path segment = DATA.resolve(name);
            boolean last = name.equals(names.getLast());
            // The last frame only records the synced position, so losing it loses no data.
            int length = writtenLength(segment) - (last ? FrameFormat.HEADER_BYTES : 0);
            for (int pos = 0; pos < length; pos++) {
                FaultyFileSystem damaged = files.copy();
                damaged.flip(segment, pos, 1 << (pos % 8));
                CorruptStoreException failure =
                        catchThrowableOfType(CorruptStoreException.class, () -> open(damaged, 600));
                assertThat(failure).as("%s at %d", name, pos).isNotNull();
                assertThat(failure.file()).isEqualTo(segment.toString());
                assertThat(failure.offset()).isBetween(0L, (long) pos);
                assertThat(failure).hasMessageContaining(name).hasMessageContaining("offset " + failure.offset());
            }
        }
    }

    /** Returns the length of a file without the preallocated zeros that remain under Windows' rules. */
    private int writtenLength(Path segment) throws IOException {
        byte[] content = files.content(segment);
        int length = content.length;
        while (TestFileSystems.of(files).locksMappedFiles() && content[length - 1] == 0) {
            length--;
        }
        return length;
    }

    @Test
    void missing_or_truncated_segment_is_corruption() throws IOException {
        try (SegmentLog log = open(files, 600)) {
            for (int revision = 2; revision < 14; revision++) {
                append(log, revision, "key" + revision, "value " + revision);
            }
        }
        List<String> names = files.list(DATA);
        for (String name : names.subList(0, names.size() - 1)) {
            FaultyFileSystem lost = files.copy();
            lost.lose(DATA.resolve(name));
            assertThatThrownBy(() -> open(lost, 600)).isInstanceOf(CorruptStoreException.class);
            FaultyFileSystem empty = files.copy();
            empty.truncate(DATA.resolve(name), SegmentHeader.BYTES);
            assertThatThrownBy(() -> open(empty, 600))
                    .isInstanceOf(CorruptStoreException.class)
                    .hasMessageContaining("end of the segment is missing");
            FaultyFileSystem nothing = files.copy();
            nothing.truncate(DATA.resolve(name), 0);
            assertThatThrownBy(() -> open(nothing, 600)).isInstanceOf(CorruptStoreException.class);
        }
    }

    @Test
    void frame_embedded_in_a_value_is_ignored() throws IOException {
        FaultyFileSystem other = new FaultyFileSystem();
        byte[] frameBytes;
        try (SegmentLog log = open(other, TORN_SEGMENT_BYTES)) {
            append(log, 2, "a", "one");
            append(log, 3, "a", "one");
            log.sync();
            append(log, 4, "a", "one");
            frameBytes = other.content(DATA.resolve(other.list(DATA).getFirst()));
        }
        SegmentLog log = open(files, TORN_SEGMENT_BYTES);
        append(log, 2, "k", "kept");
        long torn = log.sizeBytes();
        append(log, 3, "evil", new String(frameBytes, 0, 600, ISO_8859_1));
        Path segment = DATA.resolve(files.list(DATA).getFirst());
        FaultyFileSystem damaged = files.copy();
        damaged.flip(segment, torn + 20, 1);
        try (SegmentLog again = open(damaged, TORN_SEGMENT_BYTES)) {
            assertThat(readAll(again)).containsExactly("2 k kept");
        }
        log.close();
    }

    @Test
    @Tag("full")
    void power_loss_leaves_a_prefix_that_matches_its_applied_index() throws IOException {
        Random random = new Random(seed);
        try {
            for (int run = 0; run < 150; run++) {
                powerLoss(random);
            }
        } catch (AssertionError | IOException | RuntimeException e) {
            throw new AssertionError("replay with -Dnightjar.seed=" + seed, e);
        }
    }

    private static void powerLoss(Random random) throws IOException {
        FaultyFileSystem disk = new FaultyFileSystem();
        long revision = 1;
        for (int restart = 0; restart < 4; restart++) {
            Queue<Runnable> background = new ArrayDeque<>();
            SegmentLog log =
                    SegmentLog.open(new SegmentLog.Options(TestFileSystems.of(disk), STORE, 1500, 7, background::add));
            long durable = log.last().appliedIndex();
            assertThat(log.last().revision())
                    .isEqualTo(log.last().appliedIndex() == 0 ? 1 : log.last().appliedIndex());
            revision = log.last().revision();
            assertThat(readAll(log)).hasSize((int) revision - 1);
            int steps = random.nextInt(60);
            for (int i = 0; i < steps; i++) {
                switch (random.nextInt(12)) {
                    case 0 -> durable = log.sync();
                    case 1 -> {
                        if (!background.isEmpty()) {
                            background.remove().run();
                        }
                    }
                    default -> append(log, ++revision, "key" + revision, "v".repeat(random.nextInt(200)));
                }
            }
            FaultyFileSystem after = disk.crash(random);
            try (SegmentLog recovered = open(after, 1500)) {
                long applied = recovered.last().appliedIndex();
                assertThat(applied).isBetween(durable, revision == 1 ? 0 : revision);
                assertThat(readAll(recovered)).hasSize(applied == 0 ? 0 : (int) applied - 1);
            }
            disk = after;
        }
    }

    @Test
    void checkpoint_survives_power_loss_and_later_appends() throws IOException {
        Random random = new Random(seed);
        Path copy = Path.of("/copy");
        for (int run = 0; run < 100; run++) {
            FaultyFileSystem disk = new FaultyFileSystem();
            disk.createDirectoriesDurably(copy);
            SegmentLog log = open(disk, 1500);
            for (int revision = 2; revision < 10; revision++) {
                append(log, revision, "key" + revision, "value");
            }
            log.rollSegment();
            log.checkpoint(copy);
            FaultyFileSystem after = disk.crash(random);
            try (SegmentLog again = open(after, 1500)) {
                assertThat(readAll(again)).hasSize(8);
                append(again, 10, "more", "value");
            }
            SegmentLog.Options other =
                    new SegmentLog.Options(TestFileSystems.of(after), Path.of("/other"), 1500, 8, Runnable::run);
            SegmentLog.restore(other, copy);
            try (SegmentLog restored = SegmentLog.open(other)) {
                assertThat(readAll(restored)).as("seed %d", seed).hasSize(8);
            }
        }
    }

    @Test
    void power_loss_during_restore_leaves_the_old_or_the_new_log() throws IOException {
        Random random = new Random(seed);
        Path copy = Path.of("/copy");
        files.createDirectoriesDurably(copy);
        try (SegmentLog log = open(files, 1500)) {
            append(log, 2, "old", "1");
            log.rollSegment();
            log.checkpoint(copy);
            append(log, 3, "new", "2");
        }
        for (int budget = 0; budget < 1200; budget += 9) {
            FaultyFileSystem disk = files.copy();
            disk.setFreeBytes(budget);
            boolean restored = false;
            try {
                SegmentLog.restore(
                        new SegmentLog.Options(TestFileSystems.of(disk), STORE, 1500, 7, Runnable::run), copy);
                restored = true;
            } catch (IOException e) {
                assertThat(e).hasMessageContaining("No space left");
            }
            try (SegmentLog log = open(disk.crash(random), 1500)) {
                List<String> found = readAll(log);
                assertThat(found).isIn(List.of("2 old 1"), List.of("2 old 1", "3 new 2"));
                if (restored) {
                    assertThat(found).hasSize(1);
                }
            }
        }
    }

    @Test
    void power_loss_during_creation_leaves_an_empty_store() throws IOException {
        Random random = new Random(seed);
        for (int budget = 0; budget < 400; budget += 3) {
            FaultyFileSystem disk = new FaultyFileSystem();
            disk.setFreeBytes(budget);
            try {
                open(disk, 1500).close();
            } catch (IOException | StoreFailedException e) {
                assertThat(e).hasMessageContaining("No space left");
            }
            try (SegmentLog log = open(disk.crash(random), 1500)) {
                assertThat(readAll(log)).isEmpty();
                append(log, 2, "a", "1");
            }
        }
    }

    private static SegmentLog open(FaultyFileSystem files, long segmentBytes) throws IOException {
        return SegmentLog.open(
                new SegmentLog.Options(TestFileSystems.of(files), STORE, segmentBytes, 7, Runnable::run));
    }
}
