/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.nightjar.fs.testing.FaultyFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class FaultyFileSystemTest {
    private static final Path ROOT = Path.of("/");
    private static final Path FILE = Path.of("/a");

    private final FaultyFileSystem disk = new FaultyFileSystem();

    private void write(long offset, String text) throws IOException {
        try (FileHandle file = disk.open(FILE, FileSystem.OpenMode.READ_WRITE)) {
            file.writeFully(US_ASCII.encode(text), offset);
        }
    }

    private static String text(FaultyFileSystem image) {
        return new String(image.content(FILE), US_ASCII).replace('\0', '_');
    }

    private List<String> outcomes(Function<FaultyFileSystem, String> view) {
        Random random = new Random(1);
        return Stream.generate(() -> disk.crash(random)).limit(1000).map(view).toList();
    }

    @Test
    void unsynced_writes_are_lost_torn_and_reordered_as_the_seed_decides() throws IOException {
        disk.writeAtomically(FILE, "s");
        write(1, "ab");
        write(3, "c");
        assertThat(outcomes(FaultyFileSystemTest::text))
                .contains("s", "sa", "s_b", "s__c", "s___", "sabc")
                .allMatch(text -> text.startsWith("s"))
                .isEqualTo(outcomes(FaultyFileSystemTest::text));
        assertThat(text(disk.crashLosingWrites(false))).isEqualTo("s");
        assertThat(text(disk.crashLosingWrites(true))).isEqualTo("s___");
    }

    @Test
    void only_a_file_of_one_sector_is_overwritten_atomically() throws IOException {
        disk.writeAtomically(FILE, "old");
        write(0, "new");
        assertThat(outcomes(FaultyFileSystemTest::text)).containsOnly("old", "new");
        disk.writeAtomically(FILE, "o".repeat(1025));
        write(0, "n".repeat(1025));
        assertThat(outcomes(FaultyFileSystemTest::text)).contains("n".repeat(512) + "o".repeat(512) + "n");
    }

    @Test
    void unsynced_directory_entries_are_lost_independently() throws IOException {
        disk.writeAtomically(FILE, "");
        disk.rename(FILE, Path.of("/b"));
        disk.createDirectories(Path.of("/d"));
        disk.writeAtomically(Path.of("/d/synced"), "");
        Function<FaultyFileSystem, String> names = image -> String.join("", image.list(ROOT));
        assertThat(outcomes(names)).containsOnly("", "a", "b", "ab", "d", "ad", "bd", "abd");
        disk.syncDirectory(ROOT);
        assertThat(outcomes(names)).containsOnly("bd");
    }

    @Test
    void short_write_fails_once_after_half_of_its_bytes() throws IOException {
        disk.writeAtomically(FILE, "");
        disk.failNext(FaultyFileSystem.Fault.SHORT);
        assertThatIOException().isThrownBy(() -> write(0, "abcd"));
        write(4, "e");
        assertThat(text(disk.copy())).isEqualTo("ab__e");
    }
}
