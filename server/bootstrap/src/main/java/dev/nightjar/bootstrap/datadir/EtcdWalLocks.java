/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The locks that etcd takes on its WAL files. Holding them proves that etcd has stopped, and keeps it from starting. An
 * application that embeds the server drops them by opening the files, so check {@link #isUnchanged} before relying on
 * what was read. Not thread-safe.
 */
final class EtcdWalLocks implements Closeable {
    private final List<FileChannel> channels = new ArrayList<>();
    private final Map<Path, FileTime> modified = new HashMap<>();

    /** Returns the locked file, which stays open until {@link #close}, or null if somebody else has locked it. */
    @Nullable
    FileChannel tryLock(Path file) throws IOException {
        FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE);
        channels.add(channel);
        try {
            if (channel.tryLock() == null) {
                return null;
            }
        } catch (OverlappingFileLockException _) { // another server in this process
            return null;
        }
        modified.put(file, Files.getLastModifiedTime(file));
        return channel;
    }

    /** Returns whether no file has been written since it was locked. */
    boolean isUnchanged() throws IOException {
        for (Map.Entry<Path, FileTime> file : modified.entrySet()) {
            if (!Files.getLastModifiedTime(file.getKey()).equals(file.getValue())) {
                return false;
            }
        }
        return true;
    }

    @Override
    public void close() throws IOException {
        for (FileChannel channel : channels) {
            channel.close();
        }
    }
}
