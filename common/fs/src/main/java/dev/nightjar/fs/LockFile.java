/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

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
 * A lock on a file, held against other processes and against other users in this JVM. Thread-safe.
 *
 * <p>On POSIX systems, closing any descriptor of a file releases all locks that the process holds on it. A file that is
 * locked in this JVM must therefore not be opened again, so a table tracks the locked files.
 */
public final class LockFile implements Closeable {
    private static final Map<Path, LockFile> HELD = new ConcurrentHashMap<>();

    private final Path realPath;
    private volatile @Nullable FileChannel channel;

    private LockFile(Path realPath) {
        this.realPath = realPath;
    }

    /** Locks a file exclusively, creating it if needed, or throws {@link HeldException}. */
    public static LockFile exclusive(Path path) throws IOException {
        return acquire(path, false);
    }

    /** Like {@link #exclusive}, but admits shared locks of other processes, and only reads the file, which must exist. */
    public static LockFile shared(Path path) throws IOException {
        return acquire(path, true);
    }

    private static LockFile acquire(Path path, boolean shared) throws IOException {
        LockFile lock = new LockFile(path.resolveSibling("").toRealPath().resolve(path.getFileName()));
        if (HELD.putIfAbsent(lock.realPath, lock) != null) {
            throw new HeldException(path, true);
        }
        boolean locked = false;
        try {
            FileChannel file = shared
                    ? FileChannel.open(path, StandardOpenOption.READ)
                    : OwnerOnlyFiles.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            lock.channel = file;
            locked = file.tryLock(0, Long.MAX_VALUE, shared) != null;
            if (!locked) {
                throw new HeldException(path, false);
            }
            return lock;
        } catch (OverlappingFileLockException _) { // locked by a copy of this class in another class loader
            throw new HeldException(path, true);
        } finally {
            if (!locked) {
                lock.close();
            }
        }
    }

    /** Releases the lock. Idempotent. */
    @Override
    public void close() throws IOException {
        try {
            if (channel != null) {
                channel.close();
            }
        } finally {
            HELD.remove(realPath, this);
        }
    }

    /** Thrown if a file is already locked. */
    public static final class HeldException extends IOException {
        private static final long serialVersionUID = 1;

        private final boolean byThisProcess;

        private HeldException(Path path, boolean byThisProcess) {
            super(path + " is locked: another process uses this directory");
            this.byThisProcess = byThisProcess;
        }

        public boolean isByThisProcess() {
            return byThisProcess;
        }
    }
}
