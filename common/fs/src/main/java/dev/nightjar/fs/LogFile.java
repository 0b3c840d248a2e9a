/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import java.io.BufferedOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Appends to the file that a path names at the time of each write. Not thread-safe. */
final class LogFile extends OutputStream {
    /** logrotate creates the new file as root, and only then changes its owner. */
    static final long REOPEN_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Path path;
    private final LongSupplier nanoClock;
    private OutputStream out;

    /** Null on Windows, where the open file cannot be renamed or deleted. */
    private @Nullable Object fileKey;

    /**
     * The time of the first failed attempt to open the new file. Until an attempt succeeds, lines still go to the
     * rotated file.
     */
    private @Nullable Long failingSinceNanos;

    LogFile(Path path, LongSupplier nanoClock) throws IOException {
        this.path = path;
        this.nanoClock = nanoClock;
        // The file is identified before it is opened, so that the next write notices a rotation between the two steps.
        fileKey = createAndIdentify(path);
        out = open(path);
    }

    private static @Nullable Object createAndIdentify(Path path) throws IOException {
        try {
            return identify(path);
        } catch (NoSuchFileException _) {
            OwnerOnlyFiles.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE)
                    .close();
            return identify(path);
        }
    }

    private static @Nullable Object identify(Path path) throws IOException {
        return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
    }

    private static OutputStream open(Path path) throws IOException {
        boolean partialLine = Files.isRegularFile(path) && Files.isReadable(path) && endsWithPartialLine(path);
        OutputStream stream = new FileOutputStream(path.toFile(), true);
        if (partialLine) {
            // Deferred until the next line is flushed, so that opening succeeds even if the disk is still full.
            stream = new BufferedOutputStream(stream);
            stream.write('\n');
        }
        return stream;
    }

    private static boolean endsWithPartialLine(Path path) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "r")) {
            file.seek(Math.max(0, file.length() - 1));
            int last = file.read();
            return last >= 0 && last != '\n';
        }
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        try {
            reopenIfRotated();
            failingSinceNanos = null;
        } catch (IOException e) {
            if (failingSinceNanos == null) {
                failingSinceNanos = nanoClock.getAsLong();
            } else if (nanoClock.getAsLong() - failingSinceNanos > REOPEN_TIMEOUT_NANOS) {
                throw e;
            }
        }
        out.write(bytes, offset, length);
    }

    private void reopenIfRotated() throws IOException {
        Object current = createAndIdentify(path);
        if (!Objects.equals(current, fileKey)) {
            OutputStream rotated = out;
            out = open(path);
            fileKey = current;
            rotated.close();
        }
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void flush() throws IOException {
        out.flush();
    }

    @Override
    public void close() throws IOException {
        out.close();
    }
}
