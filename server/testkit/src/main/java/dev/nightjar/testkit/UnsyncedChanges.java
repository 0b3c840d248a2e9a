/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.fs.FileHandle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * An undo log of the changes to a file since its last sync, used to simulate a power loss. Thread-safe.
 *
 * <p>It stays small, because the Raft log and the store sync soon after writing, and appends overwrite no data.
 */
final class UnsyncedChanges {
    private final List<Change> changes = new ArrayList<>();

    /**
     * @param sizeBefore the file size before the change
     * @param bytes the previous contents at {@code position}
     */
    private record Change(long sizeBefore, long position, ByteBuffer bytes) {}

    /** Saves a range of the file that is about to be overwritten or truncated. */
    synchronized void saveUndo(long size, long position, long length, FileHandle file) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate((int) Math.clamp(size - position, 0, length));
        file.readFully(bytes, position);
        changes.add(new Change(size, position, bytes.flip()));
    }

    synchronized int count() {
        return changes.size();
    }

    /** Discards the first {@code count} changes, which are now durable. */
    synchronized void markSynced(int count) {
        changes.subList(0, Math.min(count, changes.size())).clear();
    }

    /** Restores the file to its state at the last sync. */
    synchronized void rollBack(Path path) throws IOException {
        if (changes.isEmpty()) {
            return;
        }
        try (FileChannel file = FileChannel.open(path, StandardOpenOption.WRITE)) {
            for (Change change : changes.reversed()) {
                for (long offset = change.position; change.bytes.hasRemaining(); ) {
                    offset += file.write(change.bytes, offset);
                }
                file.truncate(change.sizeBefore);
            }
        }
        changes.clear();
    }
}
