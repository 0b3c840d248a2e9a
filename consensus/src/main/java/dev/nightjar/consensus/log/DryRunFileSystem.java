/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.common.fs.FileHandle;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.common.fs.FileSystem.OpenMode;
import dev.nightjar.common.fs.ForwardingFileSystem;
import dev.nightjar.common.fs.ReadOnlyFileSystem;
import dev.nightjar.consensus.LogCheck;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.function.Consumer;

/** Lets log recovery run without changing anything: truncations and deletions are reported instead of executed. */
final class DryRunFileSystem extends ForwardingFileSystem {
    private final Consumer<LogCheck.Repair> repairs;

    DryRunFileSystem(Consumer<LogCheck.Repair> repairs) {
        super(new ReadOnlyFileSystem(FileSystem.real()));
        this.repairs = repairs;
    }

    @Override
    public FileHandle open(Path path, OpenMode mode) throws IOException {
        if (mode.creates()) {
            throw new NoSuchFileException(String.valueOf(path.getParent()), null, "no Raft log found");
        }
        return new ForwardingFile(path, delegate.open(path, mode)) {
            @Override
            public void setSize(long bytes) {
                repairs.accept(new LogCheck.Repair(path.toString(), bytes, "torn write"));
            }

            @Override
            public void sync() {}
        };
    }

    @Override
    public void delete(Path path) {
        repairs.accept(new LogCheck.Repair(path.toString(), 0, "obsolete segment"));
    }

    @Override
    public void syncDirectory(Path directory) {}
}
