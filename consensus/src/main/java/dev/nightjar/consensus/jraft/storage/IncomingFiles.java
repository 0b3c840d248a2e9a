/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.storage;

import dev.nightjar.common.fs.OwnerOnlyFiles;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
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
    private static final String GLOB = "????????-????-????-????-????????????{," + PARTIAL_SUFFIX + "}";

    private final Path directory;
    private final boolean fsync;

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

    IncomingFiles(Path snapshotDirectory, boolean fsync) {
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
        OwnerOnlyFiles.createDirectories(directory);
        Set<Path> kept = new HashSet<>();
        long missingBytes = 0;
        for (RemoteFile file : files) {
            kept.add(completePath(file));
            kept.add(partialPath(file));
            missingBytes += file.bytes - downloadedBytes(file);
        }
        deleteAllExcept(kept);
        long freeBytes = directory.toFile().getUsableSpace(); // 0 may mean unknown
        if (freeBytes != 0 && freeBytes < missingBytes) {
            clear();
            throw new IOException("not enough free space for the snapshot: " + missingBytes + " bytes needed, "
                    + freeBytes + " available");
        }
        return missingBytes;
    }

    /** Downloads the missing part of a file and returns its local path. The file must not be modified. */
    Path download(RemoteFile file, Source source) throws IOException {
        if (Files.exists(completePath(file))) {
            return completePath(file);
        }
        long offset = downloadedBytes(file);
        try (FileChannel out =
                OwnerOnlyFiles.open(partialPath(file), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            while (offset < file.bytes) {
                ByteBuffer chunk = source.read(file.name, offset);
                if (!chunk.hasRemaining() || chunk.remaining() > file.bytes - offset) {
                    throw new IOException("the leader's file " + file.name + " does not have " + file.bytes + " bytes");
                }
                offset = write(chunk, out, offset);
            }
        }
        return Files.move(partialPath(file), completePath(file), StandardCopyOption.ATOMIC_MOVE);
    }

    /** Writes and syncs a chunk, and returns its end offset. */
    private long write(ByteBuffer chunk, FileChannel out, long offset) throws IOException {
        try {
            long end = offset;
            while (chunk.hasRemaining()) {
                end += out.write(chunk, end);
            }
            if (fsync) {
                out.force(false);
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
            if (Files.exists(directory)) {
                deleteAllExcept(Set.of());
                Files.delete(directory);
            }
        } catch (IOException e) {
            LOG.warn("failed to delete downloaded snapshot files: {}", e.toString());
        }
    }

    private void deleteAllExcept(Set<Path> kept) throws IOException {
        try (DirectoryStream<Path> downloads = Files.newDirectoryStream(directory, GLOB)) {
            for (Path download : downloads) {
                if (!kept.contains(download)) {
                    Files.delete(download);
                }
            }
        }
    }

    private long downloadedBytes(RemoteFile file) {
        return Files.exists(completePath(file))
                ? file.bytes
                : Math.max(0, partialPath(file).toFile().length() - PeerMessages.MAX_CHUNK_BYTES);
    }

    private Path completePath(RemoteFile file) {
        return directory.resolve(file.id.toString());
    }

    private Path partialPath(RemoteFile file) {
        return directory.resolve(file.id + PARTIAL_SUFFIX);
    }
}
