/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.Set;

/**
 * Creates files with mode 0600 and directories with mode 0700, regardless of the umask. A file system without POSIX
 * permissions applies its defaults.
 */
public final class OwnerOnlyFiles {
    private static final Set<PosixFilePermission> FILE = PosixFilePermissions.fromString("rw-------");
    private static final Set<PosixFilePermission> DIRECTORY = PosixFilePermissions.fromString("rwx------");

    private OwnerOnlyFiles() {}

    /** Like {@link FileChannel#open}. An existing file keeps its mode. */
    public static FileChannel open(Path file, OpenOption... options) throws IOException {
        return FileChannel.open(file, Set.of(options), attributes(file, FILE));
    }

    /**
     * Opens a log file for appending. An existing file keeps its mode. A partial last line, as left by a full disk,
     * is terminated so that it cannot corrupt the next line. If the file is renamed or deleted, as by logrotate, the
     * next write opens the path again.
     */
    public static OutputStream openLog(Path path) throws IOException {
        return new LogFile(path, System::nanoTime);
    }

    /** Like {@link Files#createFile}. */
    public static void createFile(Path file) throws IOException {
        Files.createFile(file, attributes(file, FILE));
    }

    /** Like {@link Files#createDirectories}. Existing directories keep their modes. */
    public static void createDirectories(Path directory) throws IOException {
        Files.createDirectories(directory, attributes(directory, DIRECTORY));
    }

    /** Removes all permissions of group and others from an existing file or directory. Ignores symbolic links. */
    public static void restrict(Path path) throws IOException {
        if (!isPosix(path)) {
            return;
        }
        PosixFileAttributes current = Files.readAttributes(path, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        Set<PosixFilePermission> permissions = EnumSet.copyOf(DIRECTORY);
        permissions.retainAll(current.permissions());
        if (!current.isSymbolicLink() && !permissions.equals(current.permissions())) {
            Files.setPosixFilePermissions(path, permissions);
        }
    }

    private static FileAttribute<?>[] attributes(Path path, Set<PosixFilePermission> permissions) {
        return isPosix(path)
                ? new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(permissions)}
                : new FileAttribute<?>[0];
    }

    private static boolean isPosix(Path path) {
        return path.getFileSystem().supportedFileAttributeViews().contains("posix");
    }
}
