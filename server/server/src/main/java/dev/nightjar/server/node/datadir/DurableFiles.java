/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.common.fs.FileHandle;
import dev.nightjar.common.fs.FileSystem;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Writes and moves whole files, such that a crash never leaves a partial file under the final name. */
final class DurableFiles {
    private static final FileSystem FILES = FileSystem.real();

    private DurableFiles() {}

    static void writeAtomically(Path file, String text) throws IOException {
        try (FileHandle handle = FILES.open(temporary(file), FileSystem.OpenMode.OVERWRITE)) {
            handle.writeFully(StandardCharsets.UTF_8.encode(text), 0);
        }
        commit(file);
    }

    /** Moves a file, also to another file system. The caller syncs both directories. */
    static void move(Path source, Path target) throws IOException {
        try {
            Files.move(source, target, StandardCopyOption.ATOMIC_MOVE);
        } catch (AtomicMoveNotSupportedException e) {
            Files.copy(
                    source, temporary(target), StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
            commit(target);
            Files.delete(source);
        }
    }

    private static Path temporary(Path file) {
        return file.resolveSibling(file.getFileName() + ".tmp");
    }

    private static void commit(Path file) throws IOException {
        try (FileHandle handle = FILES.open(temporary(file), FileSystem.OpenMode.READ_WRITE)) {
            handle.sync();
        }
        FILES.rename(temporary(file), file);
        FILES.syncDirectory(file.resolveSibling(""));
    }
}
