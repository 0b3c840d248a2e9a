/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogOutputTest {
    @TempDir
    Path directory;

    @Test
    void standard_stream_stays_usable_after_close() throws IOException {
        Path file = directory.resolve("stderr");
        try (FileOutputStream stream = new FileOutputStream(file.toFile())) {
            LogOutput first = LogOutput.standard(stream.getFD());
            write(first, "one");
            first.close(); // happens after a failed write and on reconfiguration
            write(first, "two");
            write(LogOutput.standard(stream.getFD()), "three");
        }

        assertThat(file).hasContent("one\ntwo\nthree\n");
    }

    @Test
    void partial_line_is_terminated_when_the_file_is_reopened() throws IOException {
        Path file = Files.writeString(directory.resolve("etcd.log"), "one\ntw");

        for (String line : List.of("three", "four")) {
            try (LogOutput output = LogOutput.file(file)) {
                write(output, line);
            }
        }

        assertThat(file).hasContent("one\ntw\nthree\nfour\n");
    }

    @Test
    void renamed_file_is_created_again() throws IOException {
        Path file = directory.resolve("etcd.log");
        try (LogOutput output = LogOutput.file(file)) {
            write(output, "one");
            Path rotated = Files.move(file, directory.resolve("etcd.log.1"));
            write(output, "two");

            assertThat(rotated).hasContent("one\n");
            assertThat(file).hasContent("two\n");
        }
    }

    private static void write(LogOutput output, String line) {
        byte[] bytes = (line + "\n").getBytes(StandardCharsets.US_ASCII);
        output.write(bytes, 0, bytes.length);
    }
}
