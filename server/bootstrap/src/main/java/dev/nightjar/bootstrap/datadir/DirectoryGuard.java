/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that a member's directories were moved, deleted or replaced, and keeps the member away from their old paths.
 * Thread-safe.
 *
 * <p>The guard records the file key (device and inode) of each path, and compares all of them before a file is opened
 * or a directory is changed. After the first mismatch, all these operations fail. Open files need no check, because
 * they move with their directory. On a file system without file keys, only a missing path is detected.
 *
 * <p>The check and the operation are not atomic, as Java cannot create directories or links relative to a descriptor.
 */
final class DirectoryGuard implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DirectoryGuard.class);

    private record Entry(Path path, @Nullable Object fileKey) {}

    private final List<Entry> entries = new CopyOnWriteArrayList<>();
    private final List<FileChannel> markers = new CopyOnWriteArrayList<>();
    private final Consumer<DirectoryMovedException> onMoved;

    /** The first path that did not match. Writes are guarded by this. */
    private volatile @Nullable Path moved;

    /** @param onMoved called once, before any operation is rejected; must not block */
    DirectoryGuard(Consumer<DirectoryMovedException> onMoved) {
        this.onMoved = onMoved;
    }

    /** Requires that an existing path keeps leading to the same file or directory. Idempotent. */
    void add(Path path) throws IOException {
        if (entries.stream().noneMatch(entry -> entry.path().equals(path))) {
            entries.add(new Entry(path, fileKey(path)));
        }
    }

    /**
     * Adds a file that the member never replaces, which reveals that its directory was emptied. The file stays open, so
     * that a replacement cannot reuse its inode.
     */
    void addMarker(Path file) throws IOException {
        // Write access makes OverlayFS copy the file up now. A later chown could otherwise change its inode.
        markers.add(FileChannel.open(file, StandardOpenOption.WRITE));
        add(file);
    }

    /** Compares all paths. Blocks for as long as the disk does. */
    void check() {
        for (Entry entry : entries) {
            if (moved == null && hasMoved(entry)) {
                report(entry.path());
            }
        }
    }

    private static boolean hasMoved(Entry entry) {
        try {
            return !Objects.equals(entry.fileKey(), fileKey(entry.path()));
        } catch (NoSuchFileException e) {
            return true;
        } catch (IOException e) {
            // An I/O or permission error is no evidence of a move. If it persists, operations fail by themselves.
            LOG.atDebug().addKeyValue("error", e.toString()).log("failed to check a data directory");
            return false;
        }
    }

    private static @Nullable Object fileKey(Path path) throws IOException {
        return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
    }

    private synchronized void report(Path path) {
        if (moved == null) {
            LOG.atError()
                    .addKeyValue("path", path.toAbsolutePath())
                    .log("a data directory was moved, deleted or replaced; stopping this member");
            onMoved.accept(new DirectoryMovedException(path));
            moved = path;
        }
    }

    void requireInPlace() throws DirectoryMovedException {
        check();
        Path path = moved;
        if (path != null) {
            throw new DirectoryMovedException(path);
        }
    }

    /** Returns a view of a file system that opens and changes nothing once a path has moved. */
    FileSystem wrap(FileSystem files) {
        return new ForwardingFileSystem(files) {
            @Override
            protected void beforeChange(Path path) throws IOException {
                requireInPlace();
            }

            @Override
            public void deleteGradually(Path path) throws IOException {
                requireInPlace();
                delegate.deleteGradually(path);
            }

            @Override
            public FileHandle open(Path path, FileSystem.OpenMode mode) throws IOException {
                requireInPlace();
                FileHandle file = delegate.open(path, mode);
                try {
                    requireInPlace(); // writes are not checked, so the file must not belong to a replacement
                } catch (DirectoryMovedException e) {
                    file.close();
                    throw e;
                }
                return file;
            }
        };
    }

    @Override
    public void close() {
        for (FileChannel marker : markers) {
            try {
                marker.close();
            } catch (IOException e) {
                LOG.atWarn().setCause(e).log("failed to close a file in the data directory");
            }
        }
    }
}
