/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;

/**
 * Base class for decorators. Forwards every call, and calls {@link #beforeChange} before each one that modifies or
 * syncs a file. {@link #deleteGradually} becomes a plain {@link #delete}, so that a subclass sees every deletion there.
 */
public abstract class ForwardingFileSystem implements FileSystem {
    protected final FileSystem delegate;

    protected ForwardingFileSystem(FileSystem delegate) {
        this.delegate = delegate;
    }

    /** Called before {@code path} is modified or synced. May block, or throw to reject the operation. */
    protected void beforeChange(Path path) throws IOException {}

    @Override
    public FileHandle open(Path path, OpenMode mode) throws IOException {
        if (mode.creates()) {
            beforeChange(path);
        }
        return new ForwardingFile(path, delegate.open(path, mode));
    }

    @Override
    public boolean exists(Path path) throws IOException {
        return delegate.exists(path);
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        return delegate.list(directory);
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        beforeChange(directory);
        delegate.createDirectories(directory);
    }

    @Override
    public void delete(Path path) throws IOException {
        beforeChange(path);
        delegate.delete(path);
    }

    @Override
    public void rename(Path source, Path target) throws IOException {
        beforeChange(source);
        delegate.rename(source, target);
    }

    @Override
    public void link(Path link, Path existing) throws IOException {
        beforeChange(link);
        delegate.link(link, existing);
    }

    @Override
    public boolean locksMappedFiles() {
        return delegate.locksMappedFiles();
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        beforeChange(directory);
        delegate.syncDirectory(directory);
    }

    @Override
    public Closeable lock(Path path) throws IOException {
        beforeChange(path);
        return delegate.lock(path);
    }

    @Override
    public long usableBytes(Path directory) {
        return delegate.usableBytes(directory);
    }

    @Override
    public MemorySegment allocateFileBacked(Path file, long bytes, Arena arena) throws IOException {
        beforeChange(file);
        return delegate.allocateFileBacked(file, bytes, arena);
    }

    @Override
    public boolean reclaimSpace(IOException failure) {
        return delegate.reclaimSpace(failure);
    }

    @Override
    public int readParallelism() {
        return delegate.readParallelism();
    }

    /** An open file of a {@link ForwardingFileSystem}. */
    protected class ForwardingFile implements FileHandle {
        protected final FileHandle file;
        private final Path path;

        public ForwardingFile(Path path, FileHandle file) {
            this.path = path;
            this.file = file;
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            return file.read(target, position);
        }

        @Override
        public int write(ByteBuffer source, long position) throws IOException {
            beforeChange(path);
            return file.write(source, position);
        }

        @Override
        public long size() throws IOException {
            return file.size();
        }

        @Override
        public void setSize(long bytes) throws IOException {
            beforeChange(path);
            file.setSize(bytes);
        }

        @Override
        public void sync() throws IOException {
            beforeChange(path);
            file.sync();
        }

        @Override
        public MemorySegment map(long bytes, Arena arena) throws IOException {
            return file.map(bytes, arena);
        }

        @Override
        public PageCache pageCache() {
            return file.pageCache();
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}
