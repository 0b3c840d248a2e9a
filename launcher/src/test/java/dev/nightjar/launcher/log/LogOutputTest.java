/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogOutputTest {
    @TempDir
    Path directory;

    @Test
    void standard_error_takes_lines_after_a_failure_and_after_new_settings() throws IOException {
        Path file = directory.resolve("stderr");
        try (FileOutputStream stream = new FileOutputStream(file.toFile())) {
            LogOutput first = LogOutput.standard(stream.getFD());
            write(first, "one");
            first.close(); // as after a failed write, and when another log takes its place
            write(first, "two");
            write(LogOutput.standard(stream.getFD()), "three");
        }

        assertThat(file).hasContent("one\ntwo\nthree\n");
    }

    private static void write(LogOutput output, String line) {
        byte[] bytes = (line + "\n").getBytes(StandardCharsets.US_ASCII);
        output.write(bytes, 0, bytes.length);
    }
}
