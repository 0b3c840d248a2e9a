/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.LogObserver;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.IntSummaryStatistics;
import org.junit.jupiter.api.Test;

class SegmentPreallocatorTest {
    @Test
    void first_and_later_segments_are_zeroed_one_page_at_a_time() throws IOException {
        IntSummaryStatistics writes = new IntSummaryStatistics();
        var files = new ForwardingFileSystem(new FaultyFileSystem()) {
            @Override
            public FileHandle open(Path path, OpenMode mode) throws IOException {
                return new ForwardingFile(path, delegate.open(path, mode)) {
                    @Override
                    public int write(ByteBuffer source, long position) throws IOException {
                        writes.accept(source.remaining());
                        return super.write(source, position);
                    }
                };
            }
        };
        var options = new LogOptions(20_000, true, System::nanoTime, LogObserver.NONE, Runnable::run);
        try (RaftLog log = RaftLog.open(files, TestLogs.DIRECTORY, options, _ -> {})) {
            for (long index = 1; index < 400; index += 4) {
                log.append(TestLogs.group(index, 4, 1));
            }
            TestLogs.assertContains(log, 1, 400);
        }
        assertThat(writes.getSum()).isGreaterThan(3L * options.segmentBytes());
        assertThat(writes.getMax()).isEqualTo(4096);
    }
}
