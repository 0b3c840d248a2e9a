/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LogFileTest {
    private final AtomicLong nanos = new AtomicLong();

    @Test
    void rotated_file_is_used_for_a_while_if_the_new_one_cannot_be_opened(@TempDir Path directory) throws IOException {
        Path path = directory.resolve("log");
        try (LogFile log = new LogFile(path, nanos::get)) {
            for (String content : new String[] {"ab", "dab"}) {
                Path rotated = Files.move(path, directory.resolve(content));
                Files.createDirectory(path); // unlike a permission, this also stops root
                log.write('a');
                nanos.addAndGet(LogFile.REOPEN_TIMEOUT_NANOS);
                log.write('b');
                nanos.incrementAndGet();
                assertThatIOException().isThrownBy(() -> log.write('c'));
                Files.delete(path);
                log.write('d');

                assertThat(rotated).hasContent(content);
                assertThat(path).hasContent("d");
            }
        }
    }
}
