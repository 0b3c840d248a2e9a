/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import static dev.nightjar.mvcc.storage.TestRecords.append;
import static dev.nightjar.mvcc.storage.TestRecords.info;
import static dev.nightjar.mvcc.storage.TestRecords.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@AlsoWithWindowsRules
class CheckpointTest {

    private final FaultyFileSystem files = new FaultyFileSystem();

    @Test
    void restored_checkpoint_equals_the_log_and_is_isolated_from_later_writes() throws IOException {
        Path copy = Path.of("/copy");
        files.createDirectories(copy);
        List<String> before;
        try (SegmentLog log = open()) {
            for (int revision = 2; revision < 100; revision++) {
                append(log, revision, "k" + revision, "value");
            }
            before = readAll(log);
            log.rollSegment();
            log.checkpoint(copy);
            for (int revision = 100; revision < 200; revision++) {
                append(log, revision, "k" + revision, "value");
            }
        }
        SegmentLog.restore(options(), copy);
        try (SegmentLog log = open()) {
            assertThat(readAll(log)).isEqualTo(before);
            assertThat(log.last()).isEqualTo(info(99, 99));
            append(log, 100, "other", "value");
        }
        try (SegmentLog log = open()) {
            assertThat(readAll(log)).hasSize(before.size() + 1);
        }
        // Writes after the restore did not modify the checkpoint.
        SegmentLog.restore(
                new SegmentLog.Options(TestFileSystems.of(files), Path.of("/third"), 2048, 9, Runnable::run), copy);
    }

    @Test
    void checkpoint_of_an_empty_log_can_be_restored() throws IOException {
        Path copy = Path.of("/copy");
        files.createDirectories(copy);
        try (SegmentLog log = open()) {
            log.rollSegment();
            log.checkpoint(copy);
        }
        SegmentLog.restore(options(), copy);
        try (SegmentLog log = open()) {
            assertThat(readAll(log)).isEmpty();
            assertThat(log.last()).isEqualTo(FrameInfo.INITIAL);
        }
    }

    @Test
    @Tag("full")
    void corrupt_checkpoint_is_rejected_and_the_log_is_unchanged() throws IOException {
        Path copy = Path.of("/copy");
        files.createDirectories(copy);
        try (SegmentLog log = open()) {
            for (int revision = 2; revision < 20; revision++) {
                append(log, revision, "k" + revision, "value");
            }
            log.rollSegment();
            log.checkpoint(copy);
        }
        try (SegmentLog other = SegmentLog.open(other(files))) {
            append(other, 2, "other", "1");
        }
        Path segment = copy.resolve(files.list(copy).getFirst());
        int length = files.content(segment).length;
        FaultyFileSystem cut = files.copy();
        cut.truncate(segment, length - 1);
        assertRestoreFails(cut, copy);
        FaultyFileSystem cutAtFrame = files.copy();
        cutAtFrame.truncate(segment, SegmentHeader.BYTES);
        assertRestoreFails(cutAtFrame, copy);
        FaultyFileSystem lost = files.copy();
        lost.lose(segment);
        assertRestoreFails(lost, copy);
        FaultyFileSystem incomplete = files.copy();
        incomplete.lose(copy.resolve("checkpoint"));
        assertRestoreFails(incomplete, copy);
        for (int pos = 0; pos < length; pos++) {
            FaultyFileSystem flipped = files.copy();
            flipped.flip(segment, pos, 1);
            assertRestoreFails(flipped, copy);
        }
        FaultyFileSystem longer = files.copy();
        try (FileHandle file = longer.open(segment, OpenMode.READ_WRITE)) {
            var _ = file.write(ByteBuffer.wrap(new byte[] {1}), length);
        }
        assertRestoreFails(longer, copy);
        assertThat(longer.content(segment)).as("checkpoint is not repaired").hasSize(length + 1);
    }

    private static SegmentLog.Options other(FaultyFileSystem files) {
        return new SegmentLog.Options(TestFileSystems.of(files), Path.of("/other"), 2048, 8, Runnable::run);
    }

    private static void assertRestoreFails(FaultyFileSystem files, Path copy) throws IOException {
        assertThatThrownBy(() -> SegmentLog.restore(other(files), copy)).isInstanceOf(IOException.class);
        try (SegmentLog log = SegmentLog.open(other(files))) {
            assertThat(readAll(log)).containsExactly("2 other 1");
        }
    }

    private SegmentLog open() throws IOException {
        return SegmentLog.open(options());
    }

    private SegmentLog.Options options() {
        return new SegmentLog.Options(TestFileSystems.of(files), Path.of("/store"), 2048, 7, Runnable::run);
    }
}
