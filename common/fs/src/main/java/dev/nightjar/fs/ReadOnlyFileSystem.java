/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.IOException;
import java.nio.file.Path;

/** A view that rejects every change. Existing files are opened read-only, whichever mode is requested. */
public final class ReadOnlyFileSystem extends ForwardingFileSystem {
    public ReadOnlyFileSystem(FileSystem delegate) {
        super(delegate);
    }

    @Override
    protected void beforeChange(Path path) throws IOException {
        throw new IOException("cannot modify " + path + ": opened read-only");
    }

    @Override
    public FileHandle open(Path path, OpenMode mode) throws IOException {
        return super.open(path, mode.creates() ? mode : OpenMode.READ);
    }

    @Override
    public int readParallelism() {
        return 1;
    }
}
