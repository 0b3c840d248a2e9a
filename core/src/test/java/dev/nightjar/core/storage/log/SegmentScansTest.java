/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.log;

import static dev.nightjar.core.storage.LogSteps.all;
import static dev.nightjar.core.storage.LogSteps.append;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.nightjar.common.fs.FileHandle;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.FileSystem.OpenMode;
import dev.nightjar.common.fs.ForwardingFileSystem;
import dev.nightjar.core.storage.CorruptStoreException;
import dev.nightjar.core.storage.FrameFormat;
import dev.nightjar.core.storage.HostileFileSystem;
import dev.nightjar.core.storage.segment.SegmentHeader;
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
class SegmentScansTest {

    private static final Path STORE = Path.of("/store");
    private static final Path DATA = STORE.resolve("data-00000001");
    private static final int SEGMENT_BYTES = 1024;
    private static final int RECORDS = 60;

    private final HostileFileSystem one = new HostileFileSystem();
    private final ManyReaders many = new ManyReaders(one);

    private final ExecutorService helpers = Executors.newFixedThreadPool(2);

    @AfterEach
    void stop() {
        helpers.close();
    }

    @BeforeEach
    void fill() throws IOException {
        try (SegmentLog log = open(one)) {
            for (int i = 2; i < 2 + RECORDS; i++) {
                append(log, i, "key", "value-" + i);
            }
        }
        assertThat(one.list(DATA)).hasSizeGreaterThan(5);
    }

    @Test
    void records_are_recovered_in_log_order() throws IOException {
        List<String> wanted;
        try (SegmentLog log = open(one)) {
            wanted = all(log);
        }
        assertThat(wanted).hasSize(RECORDS);
        try (SegmentLog log = open(many)) {
            assertThat(all(log)).isEqualTo(wanted);
            append(log, 2 + RECORDS, "key", "after");
        }
        assertThat(many.open).hasValue(0);
    }

    @Test
    void first_corruption_is_reported_and_all_files_are_closed() throws IOException {
        List<String> names = one.list(DATA);
        for (String name : List.of(names.get(2), names.get(4))) {
            one.flip(DATA.resolve(name), SegmentHeader.BYTES + FrameFormat.HEADER_BYTES + 3, 1);
        }
        CorruptStoreException alone = catchThrowableOfType(CorruptStoreException.class, () -> open(one));
        CorruptStoreException together = catchThrowableOfType(CorruptStoreException.class, () -> open(many));
        assertThat(alone).hasMessageContaining(names.get(2));
        assertThat(together).hasMessage(alone.getMessage());
        assertThat(many.open).hasValue(0);
    }

    @Test
    void read_error_is_reported_and_all_files_are_closed() throws IOException {
        many.unreadable = one.list(DATA).get(3);
        IOException failure = catchThrowableOfType(IOException.class, () -> open(many));
        assertThat(failure).hasMessageContaining("injected read error");
        assertThat(many.open).hasValue(0);
    }

    private SegmentLog open(FileSystem files) throws IOException {
        return SegmentLog.open(new SegmentLog.Options(files, STORE, SEGMENT_BYTES, 7, helpers));
    }

    /** Allows parallel scans, counts open files, and can make one file unreadable. */
    private static final class ManyReaders extends ForwardingFileSystem {
        final AtomicInteger open = new AtomicInteger();
        volatile String unreadable = "";

        ManyReaders(FileSystem delegate) {
            super(delegate);
        }

        @Override
        public int readParallelism() {
            return 3;
        }

        @Override
        public FileHandle open(Path path, OpenMode mode) throws IOException {
            FileHandle handle = delegate.open(path, mode);
            open.incrementAndGet();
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
