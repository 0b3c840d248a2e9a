/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LogFileTest {
    @TempDir
    Path directory;

    private int room;

    /** Of a line that finds too little room, the beginning is written, as a disk does that fills up. */
    private final class FullDisk extends OutputStream {
        private final OutputStream file;

        FullDisk(Path path) throws IOException {
            this.file = new FileOutputStream(path.toFile(), true);
        }

        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            int some = Math.min(room, length);
            file.write(bytes, offset, some);
            room -= some;
            if (some < length) {
                throw new IOException("No space left on device");
            }
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }

    @Test
    void nothing_is_left_of_a_line_that_a_full_disk_did_not_take() throws IOException {
        Path path = directory.resolve("etcd.log");
        LogOutput log = new LogOutput(() -> new LogFile(path, new FullDisk(path)));
        room = 3;
        write(log, "the first is too long");
        assertThat(path).isEmptyFile();

        room = 13;
        write(log, "one");
        write(log, "the second is too long");
        room = 100;
        write(log, "three");

        assertThat(path).hasContent("one\nthree\n");
    }

    @Test
    void a_line_of_another_process_after_the_failed_one_stays() throws IOException {
        Path path = directory.resolve("etcd.log");
        room = 0;
        LogOutput log = new LogOutput(() -> new LogFile(path, new FullDisk(path)));
        write(LogOutput.file(path), "of another process");
        write(log, "long enough to reach back beyond the line of the other");

        assertThat(path).hasContent("of another process\n");
    }

    private static void write(LogOutput output, String line) {
        byte[] bytes = (line + "\n").getBytes(StandardCharsets.US_ASCII);
        output.write(bytes, 0, bytes.length);
    }
}
