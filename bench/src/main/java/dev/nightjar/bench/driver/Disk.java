/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;

/** Measures the disk itself, and the space that a directory takes on it. */
public final class Disk {
    private static final int BLOCK_BYTES = 1 << 20;

    private Disk() {}

    /** Writes incompressible bytes to a new file, and syncs it once at the end. */
    public static void write(Path file, long bytes) throws IOException {
        byte[] block = new byte[BLOCK_BYTES];
        SplittableRandom random = new SplittableRandom(0);
        try (FileChannel out = FileChannel.open(file, CREATE_NEW, WRITE)) {
            for (long left = bytes; left > 0; ) {
                random.nextBytes(block);
                left -= out.write(ByteBuffer.wrap(block, 0, (int) Math.min(left, BLOCK_BYTES)));
            }
            out.force(false);
        }
    }

    /** Reads a file past the page cache, for which Java has no standard option. */
    public static void read(Path file) throws IOException, InterruptedException {
        Process dd = new ProcessBuilder("dd", "if=" + file, "of=/dev/null", "bs=8M", "iflag=direct", "status=none")
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        if (dd.waitFor() != 0) {
            throw new IOException("cannot read " + file + " with direct I/O");
        }
    }

    /** Returns the size of the files below a directory, which may be changing. Hard links count once. */
    public static long usedBytes(Path directory) throws IOException {
        Map<Object, Long> sizes = new HashMap<>();
        Files.walkFileTree(directory, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                sizes.put(attributes.fileKey(), attributes.size());
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
                return e instanceof NoSuchFileException ? FileVisitResult.CONTINUE : super.visitFileFailed(file, e);
            }
        });
        return sizes.values().stream().mapToLong(Long::longValue).sum();
    }
}
