/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.LogObserver;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Helpers for tests of the Raft log. */
final class TestLogs {
    /** Small enough for a few groups to fill a segment. */
    static final int SEGMENT_BYTES = 4096;

    /** The log directory on a {@link FaultyFileSystem}. */
    static final Path DIRECTORY = Path.of("wal");

    private TestLogs() {}

    static LogOptions options() {
        return new LogOptions(SEGMENT_BYTES, true, System::nanoTime, LogObserver.NONE, Runnable::run);
    }

    static RaftLog open(FileSystem files) throws IOException {
        return RaftLog.open(TestFileSystems.of(files), DIRECTORY, options(), entry -> {});
    }

    static LogRecord entry(long index, long term, String payload) {
        return new LogRecord(index, term, LogRecord.COMMAND, ByteBuffer.wrap(payload.getBytes(StandardCharsets.UTF_8)));
    }

    /** Returns entries whose payloads are derived from their index and term. */
    static List<LogRecord> group(long first, int count, long term) {
        List<LogRecord> group = new ArrayList<>();
        for (long index = first; index < first + count; index++) {
            group.add(entry(index, term, payload(index, term)));
        }
        return group;
    }

    static String payload(long index, long term) {
        return ("entry " + index + " of term " + term + " ").repeat(1 + (int) (index % 4));
    }

    static String text(LogRecord entry) {
        return StandardCharsets.UTF_8.decode(entry.payload().duplicate()).toString();
    }

    /** Asserts that the log holds exactly the entries {@code first} to {@code last}, as created by {@link #group}. */
    static void assertContains(RaftLog log, long first, long last) throws IOException {
        assertThat(log.firstIndex()).isEqualTo(first);
        assertThat(log.lastIndex()).isEqualTo(last);
        for (long index = first; index <= last; index++) {
            LogRecord entry = log.read(index);
            assertThat(entry).isNotNull();
            if (entry != null) {
                assertThat(entry.index()).isEqualTo(index);
                assertThat(text(entry)).isEqualTo(payload(index, entry.term()));
            }
        }
        assertThat(log.read(last + 1)).isNull();
    }

    static Path lastSegment(FaultyFileSystem files) {
        return files.list(DIRECTORY).stream()
                .filter(RaftSegmentHeader::isSegmentName)
                .max(String::compareTo)
                .map(DIRECTORY::resolve)
                .orElseThrow();
    }
}
