/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.common.fs.OwnerOnlyFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The exclusive lock on a directory's {@code LOCK} file, held against other processes and other servers in this JVM.
 *
 * <p>On POSIX systems, closing any descriptor of a file releases all locks that the process holds on it. A file that is
 * locked in this JVM must therefore not be opened again, so a table tracks the locked directories.
 */
final class DirectoryLock implements Closeable {
    private static final Map<Path, Object> HELD = new ConcurrentHashMap<>();

    private final Path directory;
    private final Object token;
    private final FileChannel file;

    private DirectoryLock(Path directory, Object token, FileChannel file) {
        this.directory = directory;
        this.token = token;
        this.file = file;
    }

    /**
     * Locks an existing directory.
     *
     * @param kind describes the directory in the error message
     * @param advice a suffix for the error message
     * @throws UnusableFilesException if the directory is already locked
     */
    static DirectoryLock acquire(Path directory, String kind, String advice)
            throws IOException, UnusableFilesException {
        String inUse = "the " + kind + " directory " + directory + " is used by another ";
        Path real = directory.toRealPath();
        Object token = new Object();
        if (HELD.putIfAbsent(real, token) != null) {
            throw new UnusableFilesException(inUse + "server in this process" + advice);
        }
        FileChannel file = null;
        boolean locked = false;
        try {
            file = OwnerOnlyFiles.open(
                    real.resolve(DataDirectory.LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            locked = file.tryLock() != null;
            if (!locked) {
                throw new UnusableFilesException(inUse + "process" + advice);
            }
            return new DirectoryLock(real, token, file);
        } catch (OverlappingFileLockException e) { // locked by a copy of this class in another class loader
            throw new UnusableFilesException(inUse + "server in this process" + advice, e);
        } finally {
            if (!locked) {
                release(real, token, file);
            }
        }
    }

    /** Releases the lock. Idempotent. */
    @Override
    public void close() throws IOException {
        release(directory, token, file);
    }

    private static void release(Path directory, Object token, @Nullable FileChannel file) throws IOException {
        try {
            if (file != null) {
                file.close();
            }
        } finally {
            HELD.remove(directory, token);
        }
    }
}
