/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The download area for snapshot files. Downloads resume after a disconnect or restart. Files are named by content ID
 * rather than by snapshot, because consecutive snapshots share most of their files. Not thread-safe; JRaft downloads or
 * saves one snapshot at a time.
 *
 * <p>Each chunk is synced before the next is written. This keeps log fsyncs from queuing behind a large write-back, and
 * means that a power failure can tear only the last chunk.
 */
final class IncomingFiles {
    static final String DIRECTORY = "incoming";

    private static final Logger LOG = LoggerFactory.getLogger(IncomingFiles.class);
    private static final String PARTIAL_SUFFIX = ".part";

    /** Matches the names of complete and partial downloads. */
    private static final Pattern NAME = Pattern.compile(".{8}(-.{4}){3}-.{12}(" + Pattern.quote(PARTIAL_SUFFIX) + ")?");

    private final FileSystem fileSystem;
    private final Path directory;
    private final boolean fsync;

    /** The complete files that this process has verified, so that a retry does not read them again. */
    private final Set<Path> verified = new HashSet<>();

    /**
     * A file to download.
     *
     * @param name its path within the snapshot
     * @param id equal only for files with identical content
     * @param bytes its size
     */
    record RemoteFile(String name, UUID id, long bytes) {}

    /** Reads the remote files. */
    interface Source {
        /** Returns up to one chunk starting at {@code offset}, or an empty buffer at the end of the file. */
        ByteBuffer read(String name, long offset) throws IOException;
    }

    /** Checks the content of a complete file. */
    interface Verifier {
        void verify(Path file) throws IOException;
    }

    IncomingFiles(FileSystem fileSystem, Path snapshotDirectory, boolean fsync) {
        this.fileSystem = fileSystem;
        this.directory = snapshotDirectory.resolve(DIRECTORY);
        this.fsync = fsync;
    }

    /**
     * Prepares to download the given files, and deletes all others.
     *
     * @return the number of bytes that remain to be downloaded
     * @throws IOException on an I/O error, or if there is not enough free space
     */
    long prepare(List<RemoteFile> files) throws IOException {
        fileSystem.createDirectories(directory);
        Set<Path> kept = new HashSet<>();
        long missingBytes = 0;
        for (RemoteFile file : files) {
            kept.add(completePath(file));
            kept.add(partialPath(file));
            missingBytes += file.bytes - downloadedBytes(file);
        }
        deleteAllExcept(kept);
        long freeBytes = fileSystem.usableBytes(directory);
        if (freeBytes < missingBytes) {
            clear();
            throw new IOException("not enough free space for the snapshot: " + missingBytes + " bytes needed, "
                    + freeBytes + " available");
        }
        return missingBytes;
    }

    /** Downloads the missing part of a file, verifies it and returns its local path. The file must not be modified. */
    Path download(RemoteFile file, Source source, Verifier verifier) throws IOException {
        Path path = completePath(file);
        if (!fileSystem.exists(path)) {
            verified.remove(path);
            fetch(file, source);
        }
        if (!verified.contains(path)) {
            verifier.verify(path);
            verified.add(path);
        }
        return path;
    }

    private void fetch(RemoteFile file, Source source) throws IOException {
        long offset = downloadedBytes(file);
        try (FileHandle out =
                fileSystem.open(partialPath(file), offset == 0 ? OpenMode.OVERWRITE : OpenMode.READ_WRITE)) {
            while (offset < file.bytes) {
                ByteBuffer chunk = source.read(file.name, offset);
                if (!chunk.hasRemaining() || chunk.remaining() > file.bytes - offset) {
                    throw new IOException("the leader's file " + file.name + " does not have " + file.bytes + " bytes");
                }
                offset = write(chunk, out, offset);
            }
        }
        fileSystem.rename(partialPath(file), completePath(file));
    }

    /** Writes and syncs a chunk, and returns its end offset. */
    private long write(ByteBuffer chunk, FileHandle out, long offset) throws IOException {
        try {
            long end = offset + chunk.remaining();
            out.writeFully(chunk, offset);
            if (fsync) {
                out.sync();
            }
            return end;
        } catch (IOException e) {
            clear(); // the disk may be full
            throw e;
        }
    }

    /** Deletes all files. A failure is only logged, because leftovers merely waste space. */
    void clear() {
        try {
            if (fileSystem.exists(directory)) {
                deleteAllExcept(Set.of());
                fileSystem.delete(directory);
            }
        } catch (IOException e) {
            LOG.warn("failed to delete downloaded snapshot files: {}", e.toString());
        }
    }

    private void deleteAllExcept(Set<Path> kept) throws IOException {
        verified.retainAll(kept);
        for (String name : fileSystem.list(directory)) {
            if (NAME.matcher(name).matches() && !kept.contains(directory.resolve(name))) {
                fileSystem.delete(directory.resolve(name));
            }
        }
    }

    private long downloadedBytes(RemoteFile file) throws IOException {
        if (fileSystem.exists(completePath(file))) {
            return file.bytes;
        }
        if (!fileSystem.exists(partialPath(file))) {
            return 0;
        }
        try (FileHandle partial = fileSystem.open(partialPath(file), OpenMode.READ)) {
            return Math.max(0, partial.size() - PeerMessages.MAX_CHUNK_BYTES);
        }
    }

    private Path completePath(RemoteFile file) {
        return directory.resolve(file.id.toString());
    }

    private Path partialPath(RemoteFile file) {
        return directory.resolve(file.id + PARTIAL_SUFFIX);
    }
}
