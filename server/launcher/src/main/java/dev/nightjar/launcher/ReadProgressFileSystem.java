/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongConsumer;

/** Reports how much of its files has been read. A file that is read repeatedly counts once. Thread-safe. */
final class ReadProgressFileSystem extends ForwardingFileSystem {

    private final LongConsumer onRead;

    @GuardedBy("this")
    private final Map<Path, Long> bytesRead = new HashMap<>();

    /** Creates a view of the real file system that passes each increase, in bytes, to {@code onRead}. */
    ReadProgressFileSystem(LongConsumer onRead) {
        super(FileSystem.real());
        this.onRead = onRead;
    }

    /** Returns the total size of the files of a store or a checkpoint; 0 if the directory does not exist. */
    static long totalBytes(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return 0;
        }
        long bytes = 0;
        for (String name : FileSystem.real().list(directory)) {
            Path entry = directory.resolve(name);
            if (Files.isRegularFile(entry)) {
                bytes += Files.size(entry);
            } else if (SegmentLog.isOwnName(name)) { // others, such as lost+found, may be unreadable or large
                bytes += totalBytes(entry);
            }
        }
        return bytes;
    }

    @Override
    public FileHandle open(Path path, OpenMode mode) throws IOException {
        return new ForwardingFile(path, delegate.open(path, mode)) {
            @Override
            public int read(ByteBuffer target, long position) throws IOException {
                int bytes = super.read(target, position);
                if (bytes > 0) {
                    count(path, bytes, size());
                }
                return bytes;
            }
        };
    }

    private synchronized void count(Path path, long bytes, long fileBytes) {
        long before = bytesRead.getOrDefault(path, 0L);
        long after = Math.min(before + bytes, fileBytes);
        bytesRead.put(path, after);
        onRead.accept(after - before);
    }
}
