/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.micro;

import static com.google.common.base.Verify.verify;

import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.log.LogOptions;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.fs.FileSystem;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/** A Raft log of 256-byte entries in a temporary directory, with the server's segment size. Not thread-safe. */
final class TemporaryLog implements Closeable {
    private final ByteBuffer payload = ByteBuffer.allocate(256);
    private final ExecutorService background = Executors.newSingleThreadExecutor();
    private final Path directory;
    private final RaftLog log;

    TemporaryLog(boolean fsync) throws IOException {
        new Random(1).nextBytes(payload.array());
        directory = Files.createTempDirectory("nightjar-log-");
        LogOptions options = new LogOptions(
                ConsensusConfig.Limits.DEFAULT.segmentBytes(), fsync, System::nanoTime, LogObserver.NONE, background);
        log = RaftLog.open(FileSystem.real(), directory, options, _ -> {});
    }

    RaftLog log() {
        return log;
    }

    /** Appends entries as one group, which shares a write and an fsync. */
    void append(int count) throws IOException {
        long first = log.lastIndex() + 1;
        List<LogRecord> group = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            group.add(new LogRecord(first + i, 1, LogRecord.COMMAND, payload));
        }
        log.append(group);
    }

    /** Fails unless the entry is the one that {@link #append} wrote at this index. */
    void verifyEntry(@Nullable LogRecord entry, long index) {
        verify(entry != null && entry.index() == index && entry.payload().equals(payload), "wrong entry %s", index);
    }

    /** Closes the log and deletes its files. */
    @Override
    public void close() throws IOException {
        try (background) {
            log.close();
        }
        FileSystem files = FileSystem.real();
        for (String name : files.list(directory)) {
            files.delete(directory.resolve(name));
        }
        Files.delete(directory);
    }
}
