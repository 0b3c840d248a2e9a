/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * A small loop-mounted file system for one server, which tests can fill or freeze. Requires Linux and root. Not
 * thread-safe.
 */
public final class SmallDisk implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Path WORKING_DIRECTORY = Path.of(".");
    private static final String SIZE = "512m";

    /** Filled by writing, because fallocate cannot allocate all free space at once. */
    private static final long REMAINDER_BYTES = 1 << 20;

    private final Path image;
    private final Path directory;
    private boolean frozen;

    private SmallDisk(Path directory) {
        this.directory = directory;
        image = directory.resolveSibling(directory.getFileName() + ".disk");
    }

    /** Returns whether loop devices can be mounted on this machine. */
    public static boolean isSupported() {
        return System.getProperty("os.name").equals("Linux")
                && System.getProperty("user.name").equals("root")
                && Files.exists(Path.of("/dev/loop-control"));
    }

    /** Creates a file system and mounts it at {@code directory}. */
    public static SmallDisk mount(Path directory) {
        SmallDisk disk = new SmallDisk(directory);
        try {
            Files.createDirectories(directory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        disk.run("mkfs.ext4", "-q", "-m", "0", "-O", "^has_journal", disk.image + "", SIZE);
        disk.run("mount", "-o", "loop", disk.image + "", directory + "");
        disk.run("rmdir", directory.resolve("lost+found") + "");
        return disk;
    }

    private void run(String... command) {
        var _ = Commands.run(WORKING_DIRECTORY, TIMEOUT, Arrays.asList(command));
    }

    private Path fillerFile() {
        return directory.resolve("filler");
    }

    /** Consumes all free space. */
    public void fill() {
        try {
            long free = Files.getFileStore(directory).getUsableSpace();
            if (free > REMAINDER_BYTES) {
                var _ = Commands.tryRun(
                        WORKING_DIRECTORY,
                        TIMEOUT,
                        List.of("fallocate", "-l", free - REMAINDER_BYTES + "", fillerFile() + ""),
                        Map.of());
            }
            writeUntilFull();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void writeUntilFull() {
        try (OutputStream out =
                Files.newOutputStream(fillerFile(), StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
            byte[] block = new byte[4 << 10];
            for (long written = 0; written < 1L << 30; written += block.length) {
                out.write(block);
            }
            throw new AssertionError("the disk is still not full after 1 GiB");
        } catch (IOException e) {
            // The disk is full.
        }
    }

    /** Freezes the file system: writes and fsyncs block uninterruptibly until {@link #repair}. */
    public void freeze() {
        if (!frozen) {
            run("fsfreeze", "--freeze", directory + "");
            frozen = true;
        }
    }

    /** Unfreezes the file system and frees the space consumed by {@link #fill}. */
    public void repair() {
        if (frozen) {
            run("fsfreeze", "--unfreeze", directory + "");
            frozen = false;
        }
        try {
            Files.deleteIfExists(fillerFile());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Unmounts and deletes the file system, which must no longer be in use. */
    @Override
    public void close() {
        repair();
        run("umount", directory + "");
        try {
            Files.delete(image);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
