/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.core.storage.FileSystem;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;

/** What the store is on, on a {@link LocalDisk}. Any thread. */
final class LocalFileSystem implements FileSystem {
    private final LocalDisk disk;
    private final FileSystem real;

    LocalFileSystem(LocalDisk disk, FileSystem real) {
        this.disk = disk;
        this.real = real;
    }

    @Override
    public boolean makeRoom(IOException failure) {
        return real.makeRoom(failure);
    }

    @Override
    public int readers() {
        return real.readers();
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        disk.change(0);
        real.createDirectories(directory);
    }

    @Override
    public boolean exists(Path path) throws IOException {
        return real.exists(path);
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        return real.list(directory);
    }

    @Override
    public StoreFile open(Path path, boolean create) throws IOException {
        if (create) {
            disk.change(0);
            disk.deleted(path);
        }
        return new OpenFile(real.open(path, create), disk.changesOf(path));
    }

    @Override
    public StoreFile openToRead(Path path) throws IOException {
        return real.openToRead(path);
    }

    @Override
    public void delete(Path path) throws IOException {
        disk.change(0);
        real.delete(path);
        disk.deleted(path);
    }

    @Override
    public void rename(Path source, Path target) throws IOException {
        disk.change(0);
        real.rename(source, target);
        disk.renamed(source, target);
    }

    @Override
    public void link(Path link, Path existing) throws IOException {
        disk.change(0);
        real.link(link, existing);
        disk.linked(link, existing);
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        disk.sync(() -> real.syncDirectory(directory));
    }

    @Override
    public Lock lock(Path path) throws IOException {
        return real.lock(path);
    }

    private final class OpenFile implements StoreFile {
        private final StoreFile file;
        private final UnsyncedChanges changes;

        OpenFile(StoreFile file, UnsyncedChanges changes) {
            this.file = file;
            this.changes = changes;
        }

        @Override
        public int write(ByteBuffer source, long position) throws IOException {
            disk.awaitThaw(true);
            long size = file.size();
            disk.change(position + source.remaining() - size);
            changes.begin(size, position, source.remaining(), file::read);
            return file.write(source, position);
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            return file.read(target, position);
        }

        @Override
        public long size() throws IOException {
            return file.size();
        }

        @Override
        public void setSize(long bytes) throws IOException {
            disk.change(0);
            changes.begin(file.size(), bytes, Long.MAX_VALUE, file::read);
            file.setSize(bytes);
        }

        @Override
        public void sync() throws IOException {
            disk.sync(changes, file::sync);
        }

        @Override
        public MemorySegment map(long bytes, Arena arena) throws IOException {
            return file.map(bytes, arena);
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}
