/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.common.fs.FileHandle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * What a loss of power takes back from a file: all changes since its last sync. Thread safe.
 *
 * <p>Not for long many, as log and store sync what they write after a moment. What is written behind the end of the
 * file needs no copy of what was there.
 */
final class UnsyncedChanges {
    private final List<Change> changes = new ArrayList<>();

    /**
     * @param sizeBefore of the file
     * @param bytes that were there
     */
    private record Change(long sizeBefore, long position, ByteBuffer bytes) {}

    /** Notes that bytes of a file are about to be written over or cut away. */
    synchronized void begin(long size, long position, long length, FileHandle file) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate((int) Math.clamp(size - position, 0, length));
        file.readFully(bytes, position);
        changes.add(new Change(size, position, bytes.flip()));
    }

    synchronized int count() {
        return changes.size();
    }

    /** The first so many changes are durable. */
    synchronized void synced(int count) {
        changes.subList(0, Math.min(count, changes.size())).clear();
    }

    /** Makes the file what it was at its last sync. */
    synchronized void takeBack(Path path) throws IOException {
        if (changes.isEmpty()) {
            return;
        }
        try (FileChannel file = FileChannel.open(path, StandardOpenOption.WRITE)) {
            for (Change change : changes.reversed()) {
                for (long at = change.position; change.bytes.hasRemaining(); ) {
                    at += file.write(change.bytes, at);
                }
                file.truncate(change.sizeBefore);
            }
        }
        changes.clear();
    }
}
