/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import dev.nightjar.common.fs.OwnerOnlyFiles;
import java.io.FileOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A file to which lines are added, perhaps by other processes, too. Of a line that fails, as on a full disk, nothing
 * stays: else the next one would go on in the middle of it, and neither could be read. Called by one thread at a time.
 */
final class LogFile extends FilterOutputStream {
    private final Path path;

    LogFile(Path path) throws IOException {
        this(path, append(path));
    }

    /** @param stream adds to the file */
    LogFile(Path path, OutputStream stream) {
        super(stream);
        this.path = path;
    }

    /** A new file is owner-only; an existing one keeps its mode. */
    private static OutputStream append(Path path) throws IOException {
        if (!Files.exists(path)) {
            OwnerOnlyFiles.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE)
                    .close();
        }
        return new FileOutputStream(path.toFile(), true);
    }

    @Override
    public void write(byte[] line, int offset, int length) throws IOException {
        try {
            out.write(line, offset, length);
        } catch (IOException e) {
            removeBegunLine(length);
            throw e;
        }
    }

    /** Cuts off what follows the last end of a line, if it can be part of one of this length. */
    private void removeBegunLine(int length) throws IOException {
        if (!Files.isRegularFile(path)) {
            return;
        }
        // Not by a channel, which closes when its thread is interrupted.
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
            byte[] tail = new byte[(int) Math.min(length, file.length())];
            long start = file.length() - tail.length;
            file.seek(start);
            file.readFully(tail);
            int end = tail.length;
            while (end > 0 && tail[end - 1] != '\n') {
                end--;
            }
            if (end < tail.length && (end > 0 || start == 0)) {
                file.setLength(start + end);
            }
        }
    }
}
