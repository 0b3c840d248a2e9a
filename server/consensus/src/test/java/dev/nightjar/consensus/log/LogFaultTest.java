/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.LogObserver;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class LogFaultTest {

    @ParameterizedTest
    @EnumSource(FaultyFileSystem.Fault.class)
    void io_error_fails_the_log_and_keeps_acknowledged_entries(FaultyFileSystem.Fault fault) throws Exception {
        FaultyFileSystem faultFree = new FaultyFileSystem();
        fill(faultFree);
        boolean failedOnce = false;
        for (int step = 0; step < faultFree.steps(); step++) {
            FaultyFileSystem files = new FaultyFileSystem();
            files.failAfter(step, fault);
            long acknowledged = fill(files);
            failedOnce |= acknowledged < 200;
            try (RaftLog log = TestLogs.open(files.crash(new Random(step)))) {
                assertThat(log.lastIndex()).isBetween(acknowledged, acknowledged + 4);
                TestLogs.assertContains(log, 1, log.lastIndex());
            }
        }
        assertThat(failedOnce).isTrue();
    }

    /** Appends 50 groups of four entries, stopping at a failure. Returns the last acknowledged index. */
    private static long fill(FaultyFileSystem files) throws IOException {
        long acknowledged = 0;
        RaftLog log;
        try {
            log = TestLogs.open(files);
        } catch (IOException e) {
            return acknowledged;
        }
        try {
            while (acknowledged < 200) {
                log.append(TestLogs.group(acknowledged + 1, 4, 1));
                acknowledged += 4;
            }
        } catch (IOException e) {
            long next = acknowledged + 1;
            assertThatThrownBy(() -> log.append(TestLogs.group(next, 4, 1)))
                    .isInstanceOf(IOException.class)
                    .hasMessage("the log has already failed");
            assertThatThrownBy(() -> log.truncateSuffix(0)).hasMessage("the log has already failed");
            assertThatThrownBy(() -> log.truncatePrefix(1)).hasMessage("the log has already failed");
            assertThatThrownBy(() -> log.reset(1)).hasMessage("the log has already failed");
            assertThat(log.lastIndex()).isBetween(acknowledged, acknowledged + 4);
        } finally {
            log.close();
        }
        return acknowledged;
    }

    @Test
    void failed_preallocation_does_not_fail_the_log() throws Exception {
        FaultyFileSystem files = new FaultyFileSystem();
        FailingPreallocation full = new FailingPreallocation(files);
        try (RaftLog log = TestLogs.open(full)) {
            for (int i = 0; i < 100; i++) {
                log.append(TestLogs.group(1 + 4L * i, 4, 1));
            }
            TestLogs.assertContains(log, 1, 400);
        }
        assertThat(full.rejected).isPositive();
        try (RaftLog log = TestLogs.open(files)) {
            TestLogs.assertContains(log, 1, 400);
        }
    }

    @Test
    void log_without_fsync_never_syncs_appends_and_survives_a_kill() throws Exception {
        FaultyFileSystem files = new FaultyFileSystem();
        LogOptions options =
                new LogOptions(TestLogs.SEGMENT_BYTES, false, System::nanoTime, LogObserver.NONE, task -> {});
        try (RaftLog log = RaftLog.open(files, TestLogs.DIRECTORY, options, entry -> {})) {
            log.append(TestLogs.group(1, 4, 1));
            long syncs = files.syncs();
            for (int i = 1; i < 5; i++) {
                log.append(TestLogs.group(1 + 4L * i, 4, 1));
            }
            assertThat(files.syncs()).isEqualTo(syncs);
            try (RaftLog after = TestLogs.open(files.copy())) {
                TestLogs.assertContains(after, 1, 20);
            }
        }
    }

    @Test
    void oversized_state_file_content_is_rejected() throws Exception {
        StateFile file = new StateFile(new FaultyFileSystem(), TestLogs.DIRECTORY.resolve("state"), true);
        file.write(new byte[StateFile.MAX_CONTENT_BYTES]);
        assertThat(file.read()).hasSize(StateFile.MAX_CONTENT_BYTES);
        assertThatThrownBy(() -> file.write(new byte[StateFile.MAX_CONTENT_BYTES + 1]))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void invalid_record_length_causes_no_allocation() throws Exception {
        FaultyFileSystem files = new FaultyFileSystem();
        try (RaftLog log = TestLogs.open(files)) {
            log.append(TestLogs.group(1, 2, 1));
        }
        Path segment = TestLogs.lastSegment(files);
        for (int length : new int[] {Integer.MAX_VALUE, Integer.MIN_VALUE, -1, 1, 20, LogRecord.MAX_PAYLOAD_BYTES}) {
            FaultyFileSystem damaged = files.copy();
            byte[] content = files.content(segment);
            ByteBuffer.wrap(content).putInt(RaftSegmentHeader.BYTES, length);
            damaged.damage(segment, content);
            try (RaftLog log = TestLogs.open(damaged)) {
                TestLogs.assertContains(log, 1, 0);
            }
        }
        assertThat(LogRecord.isValidLength(LogRecord.MAX_PAYLOAD_BYTES + LogRecord.HEADER_BYTES))
                .isFalse();
    }

    /** A disk that has no space for the preallocated segment. */
    private static final class FailingPreallocation extends ForwardingFileSystem {
        private int rejected;

        FailingPreallocation(FileSystem delegate) {
            super(delegate);
        }

        @Override
        public FileHandle open(Path path, OpenMode mode) throws IOException {
            if (mode.creates() && String.valueOf(path.getFileName()).startsWith(SegmentPreallocator.PREALLOCATED)) {
                rejected++;
                throw new IOException("no space left on device");
            }
            return super.open(path, mode);
        }
    }
}
