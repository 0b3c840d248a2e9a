/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FrameAllocatorTest {
    private static final long MAX_NATIVE_BYTES = 1 << 20;
    private static final long LARGE_BYTES = MAX_NATIVE_BYTES + 1;

    private final Path directory;

    FrameAllocatorTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @Test
    void only_a_large_buffer_is_backed_by_a_file() {
        assertThat(isMapped(FileSystem.real(), MAX_NATIVE_BYTES)).isFalse();
        assertThat(isMapped(FileSystem.real(), LARGE_BYTES)).isTrue();
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void buffer_does_not_take_the_disk_space_that_the_frame_needs() {
        FileSystem nearlyFull = new ForwardingFileSystem(FileSystem.real()) {
            @Override
            public long usableBytes(Path path) {
                return 2 * LARGE_BYTES;
            }
        };

        assertThat(isMapped(nearlyFull, LARGE_BYTES)).isFalse();
    }

    @Test
    void native_memory_is_used_if_the_file_cannot_be_written() {
        FileSystem failing = new ForwardingFileSystem(FileSystem.real()) {
            @Override
            protected void beforeChange(Path path) throws IOException {
                throw new IOException("Disk quota exceeded");
            }
        };

        assertThat(isMapped(failing, LARGE_BYTES)).isFalse();
    }

    private boolean isMapped(FileSystem files, long bytes) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer =
                    new FrameAllocator(files, directory, "frame.tmp", MAX_NATIVE_BYTES).allocate(arena, bytes);
            assertThat(buffer.byteSize()).isEqualTo(bytes);
            buffer.fill((byte) 1);
            return buffer.isMapped();
        }
    }
}
