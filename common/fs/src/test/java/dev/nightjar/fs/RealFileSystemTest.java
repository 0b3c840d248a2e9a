/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("platform")
class RealFileSystemTest {
    private static final Path FULL_DEVICE = Path.of("/dev/full");

    @Test
    void write_is_retried_while_space_can_be_reclaimed() throws IOException {
        assumeTrue(Files.exists(FULL_DEVICE));
        AtomicInteger attempts = new AtomicInteger();
        FileSystem files = FileSystem.real(failure -> attempts.incrementAndGet() < 5);
        try (FileHandle file = files.open(FULL_DEVICE, OpenMode.SHARED)) {
            assertThatThrownBy(() -> files.writeWithRetry(file, ByteBuffer.allocate(1), 0))
                    .isInstanceOf(IOException.class);
        }
        assertThat(attempts).hasValue(5);
    }

    @Test
    void write_failure_includes_the_path() throws IOException {
        assumeTrue(Files.exists(FULL_DEVICE));
        try (FileHandle file = FileSystem.real().open(FULL_DEVICE, OpenMode.READ_WRITE)) {
            assertThatThrownBy(() -> file.write(ByteBuffer.allocate(1), 0))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("/dev/full")
                    .hasMessageContaining("No space left on device");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "No space left on device, true",
        "Disk quota exceeded, true",
        "Disc quota exceeded, true",
        "There is not enough space on the disk., true",
        "The disk is full., true",
        "Input/output error, false",
        "Access is denied., false"
    })
    void full_disk_is_recognized_by_the_text_of_each_system(String reason, boolean full) {
        assertThat(FileErrors.isOutOfSpace(new FileSystemException("file", null, reason)))
                .isEqualTo(full);
    }

    @Test
    void read_only_view_reads_but_rejects_changes(@TempDir Path directory) throws IOException {
        Path path = Files.writeString(directory.resolve("file"), "content");
        FileSystem files = new ReadOnlyFileSystem(FileSystem.real());
        try (FileHandle file = files.open(path, OpenMode.READ_WRITE)) {
            assertThat(file.readFully(ByteBuffer.allocate(100), 0)).isEqualTo(7);
            assertThatThrownBy(() -> file.setSize(0)).hasMessageContaining("read-only");
        }
        assertThatThrownBy(() -> files.open(path, OpenMode.OVERWRITE)).hasMessageContaining("read-only");
        assertThatThrownBy(() -> files.delete(path)).hasMessageContaining("read-only");
        assertThat(path).hasContent("content");
    }

    /** The test's own channel is unknown to the file system, and so shows what has happened to the deleted file. */
    @ParameterizedTest
    @ValueSource(strings = {"unused", "unmapped", "open", "mapped", "linked"})
    @DisabledOnOs(OS.WINDOWS)
    @SuppressWarnings("try") // most cases close the file early
    void only_a_file_that_nobody_uses_is_truncated_when_it_is_deleted(String use, @TempDir Path directory)
            throws IOException {
        int bytes = 3 * RealFileSystem.DELETE_STEP_BYTES;
        Path path = Files.write(directory.resolve("file"), new byte[bytes]);
        Path link = Files.createLink(directory.resolve("link"), path);
        try (FileChannel observer = FileChannel.open(path);
                Arena arena = Arena.ofConfined();
                FileHandle file = FileSystem.real().open(link, OpenMode.READ)) {
            try (Arena closed = Arena.ofConfined()) {
                if (use.endsWith("mapped")) {
                    var _ = file.map(bytes, use.equals("mapped") ? arena : closed);
                }
            }
            if (!use.equals("open")) {
                file.close();
            }
            if (!use.equals("linked")) {
                Files.delete(link);
            }

            FileSystem.real().deleteGradually(path);

            assertThat(path).doesNotExist();
            assertThat(observer.size()).isEqualTo(use.startsWith("un") ? RealFileSystem.DELETE_STEP_BYTES : bytes);
        }
    }
}
