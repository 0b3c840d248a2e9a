/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileWindowTest {
    private static final int FILE_BYTES = 3 << 20;
    private static final int MARK = (2 << 20) + 5;

    @Test
    void window_slides_grows_and_finds_trailing_zeros(@TempDir Path directory) throws IOException {
        Path path = Files.write(
                directory.resolve("file"),
                ByteBuffer.allocate(FILE_BYTES).putInt(MARK, 42).array());
        FileWindow window = new FileWindow(ByteOrder.BIG_ENDIAN);
        try (FileHandle file = FileSystem.real().open(path, OpenMode.READ)) {
            window.open(file, "file");
            assertThat(window.seek(MARK, Integer.BYTES).getInt()).isEqualTo(42);
            assertThat(window.seek(1, Long.MAX_VALUE).remaining()).isEqualTo(FILE_BYTES - 1);
            assertThat(window.seek(FILE_BYTES, 1).remaining()).isZero();
            assertThat(window.isZeroFrom(0)).isFalse();
            assertThat(window.isZeroFrom(MARK + Integer.BYTES)).isTrue();
        }
    }
}
