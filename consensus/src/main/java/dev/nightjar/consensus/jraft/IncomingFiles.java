/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.common.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of a snapshot as far as they have arrived. They outlast a broken connection and a restart, and each is
 * named by what it holds, not by the snapshot: the leader's next one shares most files with its last. Used by one
 * thread at a time, as the engine fetches or saves one snapshot at a time.
 *
 * <p>Each piece is synced before the next is written. So the disk never has much to write while somebody's log waits
 * for it, and after a loss of power only the last piece is in doubt.
 */
final class IncomingFiles {
    private static final Logger LOG = LoggerFactory.getLogger(IncomingFiles.class);
    private static final String PARTIAL = ".part";

    private final Path directory;
    private final boolean fsync;

    /**
     * A file that is to arrive.
     *
     * @param name its path inside the snapshot
     * @param id is the same only for files of the same bytes
     * @param bytes its size
     */
    record Wanted(String name, UUID id, long bytes) {}

    /** Where the bytes come from. */
    interface Source {
        /** What a file has from an offset on: {@link RequestReceiver#MAX_CHUNK_BYTES} at most, nothing at its end. */
        ByteBuffer read(String name, long offset) throws IOException;
    }

    IncomingFiles(Path snapshotDirectory, boolean fsync) {
        this.directory = snapshotDirectory.resolve("incoming");
        this.fsync = fsync;
    }

    /**
     * Removes all other files.
     *
     * @return how many bytes have yet to arrive
     * @throws IOException also if the disk has no room for them
     */
    long expect(List<Wanted> files) throws IOException {
        OwnerOnlyFiles.createDirectories(directory);
        Set<Path> kept = new HashSet<>();
        long missing = 0;
        for (Wanted file : files) {
            kept.add(complete(file));
            kept.add(partial(file));
            missing += file.bytes - arrivedBytes(file);
        }
        removeAllBut(kept);
        long usable = directory.toFile().getUsableSpace(); // 0 may mean that the file system does not tell
        if (usable != 0 && usable < missing) {
            clear();
            throw new IOException("the disk has room for " + usable + " bytes, the snapshot needs " + missing);
        }
        return missing;
    }

    /** Fetches what is missing of a file, and returns where it is. Nobody may change it. */
    Path fetch(Wanted file, Source source) throws IOException {
        if (Files.exists(complete(file))) {
            return complete(file);
        }
        long offset = arrivedBytes(file);
        try (FileChannel out =
                OwnerOnlyFiles.open(partial(file), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            while (offset < file.bytes) {
                ByteBuffer piece = source.read(file.name, offset);
                if (!piece.hasRemaining() || piece.remaining() > file.bytes - offset) {
                    throw new IOException("the leader's file " + file.name + " does not have " + file.bytes + " bytes");
                }
                offset = write(piece, out, offset);
            }
        }
        return Files.move(partial(file), complete(file), StandardCopyOption.ATOMIC_MOVE);
    }

    /** Returns where the piece ends. */
    private long write(ByteBuffer piece, FileChannel out, long offset) throws IOException {
        try {
            long end = offset;
            while (piece.hasRemaining()) {
                end += out.write(piece, end);
            }
            if (fsync) {
                out.force(false);
            }
            return end;
        } catch (IOException e) {
            clear(); // it may be the last room that the disk has
            throw e;
        }
    }

    /** Removes all files. What cannot be removed takes room, but is in nobody's way. */
    void clear() {
        try {
            if (Files.exists(directory)) {
                removeAllBut(Set.of());
                Files.delete(directory);
            }
        } catch (IOException e) {
            LOG.warn("could not remove what was fetched of a snapshot: {}", e.toString());
        }
    }

    private void removeAllBut(Set<Path> kept) throws IOException {
        try (Stream<Path> all = Files.list(directory)) {
            for (Path other : all.filter(path -> !kept.contains(path)).toList()) {
                Files.delete(other);
            }
        }
    }

    private long arrivedBytes(Wanted file) {
        return Files.exists(complete(file))
                ? file.bytes
                : Math.max(0, partial(file).toFile().length() - RequestReceiver.MAX_CHUNK_BYTES);
    }

    private Path complete(Wanted file) {
        return directory.resolve(file.id.toString());
    }

    private Path partial(Wanted file) {
        return directory.resolve(file.id + PARTIAL);
    }
}
