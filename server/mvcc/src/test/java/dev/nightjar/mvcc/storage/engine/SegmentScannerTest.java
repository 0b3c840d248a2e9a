/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import static dev.nightjar.mvcc.storage.TestRecords.append;
import static dev.nightjar.mvcc.storage.TestRecords.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.FrameFormat;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Parallel segment scans must give the same result as a sequential scan. */
class SegmentScannerTest {

    private static final Path STORE = Path.of("/store");
    private static final Path DATA = STORE.resolve("data-00000001");
    private static final int SEGMENT_BYTES = 1024;
    private static final int RECORDS = 60;

    private final FaultyFileSystem sequential = new FaultyFileSystem();
    private final ParallelFileSystem parallel = new ParallelFileSystem(sequential);

    private final ExecutorService helpers = Executors.newFixedThreadPool(2);

    @AfterEach
    void stop() {
        helpers.close();
    }

    @BeforeEach
    void fill() throws IOException {
        try (SegmentLog log = open(sequential)) {
            for (int i = 2; i < 2 + RECORDS; i++) {
                append(log, i, "key", "value-" + i);
            }
        }
        assertThat(sequential.list(DATA)).hasSizeGreaterThan(5);
    }

    @Test
    void records_are_recovered_in_log_order() throws IOException {
        List<String> expected;
        try (SegmentLog log = open(sequential)) {
            expected = readAll(log);
        }
        assertThat(expected).hasSize(RECORDS);
        try (SegmentLog log = open(parallel)) {
            assertThat(readAll(log)).isEqualTo(expected);
            append(log, 2 + RECORDS, "key", "after");
        }
        assertThat(parallel.open).hasValue(0);
    }

    @Test
    void open_files_do_not_grow_with_the_number_of_segments() throws IOException {
        Recovery.inspect(parallel, DATA, 0, false, null).close();
        open(parallel).close();

        assertThat(parallel.maxOpen).hasValueLessThanOrEqualTo(parallel.readParallelism());
    }

    @Test
    void first_corruption_is_reported_and_all_files_are_closed() throws IOException {
        List<String> names = sequential.list(DATA);
        for (String name : List.of(names.get(2), names.get(4))) {
            sequential.flip(DATA.resolve(name), SegmentHeader.BYTES + FrameFormat.HEADER_BYTES + 3, 1);
        }
        CorruptStoreException sequentialFailure =
                catchThrowableOfType(CorruptStoreException.class, () -> open(sequential));
        CorruptStoreException parallelFailure = catchThrowableOfType(CorruptStoreException.class, () -> open(parallel));
        assertThat(sequentialFailure).hasMessageContaining(names.get(2));
        assertThat(parallelFailure).hasMessage(sequentialFailure.getMessage());
        assertThat(parallel.open).hasValue(0);
    }

    @Test
    void read_error_is_reported_and_all_files_are_closed() throws IOException {
        parallel.unreadable = sequential.list(DATA).get(3);
        IOException failure = catchThrowableOfType(IOException.class, () -> open(parallel));
        assertThat(failure).hasMessageContaining("injected read error");
        assertThat(parallel.open).hasValue(0);
    }

    private SegmentLog open(FileSystem files) throws IOException {
        return SegmentLog.open(new SegmentLog.Options(files, STORE, SEGMENT_BYTES, 7, helpers));
    }

    /** Allows parallel scans, counts open files, and can make one file unreadable. */
    private static final class ParallelFileSystem extends ForwardingFileSystem {
        final AtomicInteger open = new AtomicInteger();
        final AtomicInteger maxOpen = new AtomicInteger();
        volatile String unreadable = "";

        ParallelFileSystem(FileSystem delegate) {
            super(delegate);
        }

        @Override
        public int readParallelism() {
            return 3;
        }

        @Override
        public FileHandle open(Path path, OpenMode mode) throws IOException {
            FileHandle handle = delegate.open(path, mode);
            maxOpen.accumulateAndGet(open.incrementAndGet(), Math::max);
            return new ForwardingFile(path, handle) {
                @Override
                public int read(ByteBuffer target, long position) throws IOException {
                    if (path.endsWith(unreadable)) {
                        throw new IOException("injected read error");
                    }
                    return super.read(target, position);
                }

                @Override
                public void close() throws IOException {
                    open.decrementAndGet();
                    super.close();
                }
            };
        }
    }
}
