/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.PageCache;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/** Subjects the file system of a member's log or store to the faults of a {@link LocalDisk}. Thread-safe. */
final class LocalFileSystem extends ForwardingFileSystem {
    private final LocalDisk disk;
    private final boolean store;

    /** @param store whether {@link LocalDisk#freezeStore} applies */
    LocalFileSystem(LocalDisk disk, FileSystem real, boolean store) {
        super(real);
        this.disk = disk;
        this.store = store;
    }

    @Override
    protected void beforeChange(Path path) throws IOException {
        disk.beforeChange(0);
    }

    @Override
    public FileHandle open(Path path, OpenMode mode) throws IOException {
        if (mode == OpenMode.READ) {
            return new CachedFile(path, delegate.open(path, mode));
        }
        if (mode.creates()) {
            beforeChange(path);
            disk.onDelete(path);
        }
        return new LocalFile(path, delegate.open(path, mode), mode);
    }

    @Override
    public void delete(Path path) throws IOException {
        super.delete(path);
        disk.onDelete(path);
    }

    @Override
    public void rename(Path source, Path target) throws IOException {
        super.rename(source, target);
        disk.onRename(source, target);
    }

    @Override
    public void link(Path link, Path existing) throws IOException {
        super.link(link, existing);
        disk.onLink(link, existing);
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        disk.sync(() -> delegate.syncDirectory(directory));
    }

    @Override
    public long usableBytes(Path directory) {
        return Math.min(disk.usableBytes(), super.usableBytes(directory));
    }

    private class CachedFile extends ForwardingFile {
        final LocalPageCache.FilePages pages;

        CachedFile(Path path, FileHandle file) {
            super(path, file);
            this.pages = disk.pageCache().newFile(file.pageCache());
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            int bytes = file.read(target, position);
            pages.read(position, position + bytes);
            return bytes;
        }

        @Override
        public PageCache pageCache() {
            return pages;
        }
    }

    private final class LocalFile extends CachedFile {
        private final UnsyncedChanges changes;
        private final boolean logSegment;

        LocalFile(Path path, FileHandle file, OpenMode mode) {
            super(path, file);
            this.changes = disk.changesOf(path);
            this.logSegment = mode == OpenMode.SHARED; // no other file is written in this mode
        }

        @Override
        public int write(ByteBuffer source, long position) throws IOException {
            disk.awaitUnfrozen(store);
            long size = file.size();
            disk.beforeChange(position + source.remaining() - size);
            changes.saveUndo(size, position, source.remaining(), file);
            pages.add(position, position + source.remaining());
            return file.write(source, position);
        }

        @Override
        public void setSize(long bytes) throws IOException {
            disk.beforeChange(0);
            changes.saveUndo(file.size(), bytes, Long.MAX_VALUE, file);
            file.setSize(bytes);
        }

        @Override
        public void sync() throws IOException {
            if (logSegment) {
                disk.beforeLogSegmentSync();
            }
            disk.sync(changes, file::sync);
        }
    }
}
