/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ForwardingFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;

/** Counts opened and closed files. Thread-safe. */
public final class CountingFileSystem extends ForwardingFileSystem {
    private final AtomicInteger opened = new AtomicInteger();
    private final AtomicInteger closed = new AtomicInteger();

    public CountingFileSystem(FileSystem delegate) {
        super(delegate);
    }

    /** Returns how many files have been opened. */
    public int opened() {
        return opened.get();
    }

    /** Returns how many files are open. Closing a file twice is counted twice. */
    public int open() {
        return opened.get() - closed.get();
    }

    @Override
    public FileHandle open(Path path, OpenMode mode) throws IOException {
        FileHandle handle = delegate.open(path, mode);
        opened.incrementAndGet();
        return new ForwardingFile(path, handle) {
            @Override
            public void close() throws IOException {
                closed.incrementAndGet();
                super.close();
            }
        };
    }
}
