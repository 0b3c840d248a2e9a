/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A hole in a file is not in the page cache until it is read. */
@EnabledOnOs(value = OS.LINUX, architectures = "amd64") // for the page size
final class SystemPageCacheTest {
    private static final int FILE_BYTES = 16 << 20;

    @Test
    void load_reads_the_requested_pages_and_no_others(@TempDir Path directory) throws IOException {
        try (Arena arena = Arena.ofShared();
                FileHandle file = FileSystem.real().open(directory.resolve("sparse"), FileSystem.OpenMode.CREATE_NEW)) {
            file.setSize(FILE_BYTES);
            MemorySegment mapping = file.map(FILE_BYTES, arena);
            PageCache pages = file.pageCache();
            long from = FILE_BYTES / 2 - 100;
            PageCache.refresh();
            assertThat(pages.contains(mapping, from, from + 200)).isFalse();

            pages.load(mapping, from, from + 200);

            assertThat(pages.contains(mapping, from, from + 200)).isTrue();
            assertThat(pages.contains(mapping, from, from + 200 + PageCache.PAGE_BYTES))
                    .isFalse();
            assertThat(pages.contains(mapping, from - PageCache.PAGE_BYTES, from))
                    .isFalse();

            file.setSize(0); // drops the pages
            file.setSize(FILE_BYTES);
            await().until(() -> {
                PageCache.refresh();
                return !pages.contains(mapping, from, from + 200);
            });

            pages.prefetch(mapping, from, FILE_BYTES);
            await().until(() -> pages.contains(mapping, from, FILE_BYTES));
        }
    }
}
