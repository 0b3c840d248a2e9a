/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotFooter;
import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/**
 * Writes an index snapshot to a temporary file, which {@link #finish} installs. Confined to the maintenance thread.
 *
 * <p>The snapshot is fuzzy: the index is written chunk by chunk while appends continue. A chunk may be newer than the
 * position in the header but never older, and its changes must be in the log when {@link #finish} is called.
 */
public final class IndexSnapshotWriter {
    private final FileSystem files;
    private final Committer committer;
    private final Path path;
    private final FileHandle file;
    private final SnapshotHeader header;
    private ByteBuffer chunk = IndexSnapshotFormat.allocate(1 << 20);
    private long end;
    private int number;

    /** The steps of {@link #finish} that involve the log. */
    public interface Committer {
        /** Makes the log durable and returns how far it reaches. */
        SnapshotFooter syncLog() throws IOException;

        /** Makes the complete, durable file the current index snapshot. */
        void install(long sizeBytes) throws IOException;
    }

    public IndexSnapshotWriter(FileSystem files, Path path, SnapshotHeader header, Committer committer)
            throws IOException {
        this.files = files;
        this.path = path;
        this.header = header;
        this.committer = committer;
        files.deleteIfExists(path);
        this.file = files.open(path, OpenMode.CREATE_NEW);
        boolean started = false;
        try {
            file.writeFully(IndexSnapshotFormat.fileHeader(), 0);
            end = IndexSnapshotFormat.FILE_HEADER_BYTES;
            write(IndexSnapshotFormat.HEADER_KIND, header.encode());
            started = true;
        } finally {
            if (!started) {
                abort();
            }
        }
    }

    /**
     * Appends a chunk, consuming the payload.
     *
     * @param kind a non-negative code defined by the caller
     */
    public void write(int kind, ByteBuffer payload) throws IOException {
        int length = payload.remaining();
        if (length > chunk.capacity() - IndexSnapshotFormat.CHUNK_HEADER_BYTES) {
            chunk = IndexSnapshotFormat.allocate(
                    Math.addExact(Math.max(length, 2 * chunk.capacity()), IndexSnapshotFormat.CHUNK_HEADER_BYTES));
        }
        chunk.clear();
        chunk.putInt(length).putInt(0).putInt(kind).putInt(number).put(payload).flip();
        chunk.putInt(IndexSnapshotFormat.CRC, IndexSnapshotFormat.crc(chunk, header.storeId()));
        file.writeFully(chunk, end);
        end += chunk.limit();
        number++;
    }

    /** Syncs the log, completes the file and atomically replaces the previous snapshot. */
    public void finish() throws IOException {
        write(IndexSnapshotFormat.FOOTER_KIND, committer.syncLog().encode());
        file.sync();
        file.close();
        committer.install(end);
    }

    /** Deletes the unfinished file. */
    public void abort() throws IOException {
        file.close();
        files.delete(path);
    }
}
