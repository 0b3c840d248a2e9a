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
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Reads an index snapshot sequentially, verifying every chunk. Not thread-safe. */
public final class IndexSnapshotReader implements AutoCloseable {

    private final FileHandle file;
    private final Path path;
    private final long size;
    private final SnapshotHeader header;
    private final SnapshotFooter footer;
    private ByteBuffer buffer = IndexSnapshotFormat.allocate(1 << 20);
    private long offset;
    private int number;
    private int kind;

    private IndexSnapshotReader(FileHandle file, Path path) throws IOException {
        this.file = file;
        this.path = path;
        this.size = file.size();
        ByteBuffer start = read(0, IndexSnapshotFormat.FILE_HEADER_BYTES);
        int version = start.getInt(Long.BYTES);
        if (start.getLong(0) != IndexSnapshotFormat.MAGIC || version != IndexSnapshotFormat.VERSION) {
            throw new CorruptStoreException(path, 0, "not an index snapshot of a supported version");
        }
        offset = IndexSnapshotFormat.FILE_HEADER_BYTES;
        // Every checksum covers the store ID, which is the first field of the header.
        ByteBuffer chunk = readChunk();
        check(chunk, chunk.getLong(IndexSnapshotFormat.CHUNK_HEADER_BYTES), IndexSnapshotFormat.HEADER_KIND);
        this.header = SnapshotHeader.decode(chunk.position(IndexSnapshotFormat.CHUNK_HEADER_BYTES));
        long firstChunkOffset = offset;
        offset = size - IndexSnapshotFormat.CHUNK_HEADER_BYTES - SnapshotFooter.BYTES;
        ByteBuffer last = readChunk();
        number = last.getInt(IndexSnapshotFormat.NUMBER);
        check(last, header.storeId(), IndexSnapshotFormat.FOOTER_KIND);
        this.footer = SnapshotFooter.decode(last.position(IndexSnapshotFormat.CHUNK_HEADER_BYTES));
        offset = firstChunkOffset;
        number = 1;
    }

    /**
     * Opens an index snapshot.
     *
     * @throws CorruptStoreException if its header or footer is invalid
     */
    public static IndexSnapshotReader open(FileSystem files, Path path) throws IOException {
        FileHandle file = files.open(path, OpenMode.READ);
        IndexSnapshotReader reader = null;
        try {
            reader = new IndexSnapshotReader(file, path);
            return reader;
        } catch (IndexOutOfBoundsException | BufferUnderflowException e) {
            throw new CorruptStoreException(path, 0, "the header is malformed");
        } finally {
            if (reader == null) {
                file.close();
            }
        }
    }

    public SnapshotHeader header() {
        return header;
    }

    public SnapshotFooter footer() {
        return footer;
    }

    /** Returns the revision at or below which the snapshot holds no superseded changes. */
    public long indexCompactedRevision() {
        return header.indexCompactedRevision();
    }

    /** Returns the newest revision that the snapshot is guaranteed to cover. */
    public long revision() {
        return header.revision();
    }

    public long sizeBytes() {
        return size;
    }

    /**
     * Returns the payload of the next chunk, or null after the last. The buffer is valid until the next call.
     *
     * @throws CorruptStoreException if the chunk is invalid
     */
    public @Nullable ByteBuffer next() throws IOException {
        ByteBuffer chunk = readChunk();
        int next = chunk.getInt(IndexSnapshotFormat.KIND);
        check(chunk, header.storeId(), next);
        number++;
        if (next == IndexSnapshotFormat.FOOTER_KIND) {
            return null;
        }
        kind = next;
        return chunk.position(IndexSnapshotFormat.CHUNK_HEADER_BYTES);
    }

    /** Returns the kind of the chunk last returned by {@link #next}. */
    public int kind() {
        return kind;
    }

    /** Returns an exception for corruption at the current offset. */
    public CorruptStoreException corrupt(String description) {
        return new CorruptStoreException(path, offset, description);
    }

    private void check(ByteBuffer chunk, long storeId, int expectedKind) throws CorruptStoreException {
        if (chunk.getInt(IndexSnapshotFormat.CRC) != IndexSnapshotFormat.crc(chunk.position(0), storeId)
                || chunk.getInt(IndexSnapshotFormat.KIND) != expectedKind
                || chunk.getInt(IndexSnapshotFormat.NUMBER) != number) {
            throw corrupt("a chunk does not match its checksum");
        }
    }

    private ByteBuffer readChunk() throws IOException {
        ByteBuffer start = read(offset, IndexSnapshotFormat.CHUNK_HEADER_BYTES);
        long length = Integer.toUnsignedLong(start.getInt(IndexSnapshotFormat.LENGTH))
                + IndexSnapshotFormat.CHUNK_HEADER_BYTES;
        if (length > Math.min(size - offset, Integer.MAX_VALUE)) {
            throw corrupt("a chunk is longer than the file");
        }
        ByteBuffer chunk = read(offset, (int) length);
        offset += length;
        return chunk;
    }

    private ByteBuffer read(long from, int length) throws IOException {
        if (from < 0 || from + length > size) {
            throw new CorruptStoreException(path, Math.max(from, 0), "the file is too short");
        }
        if (length > buffer.capacity()) {
            buffer = IndexSnapshotFormat.allocate(Math.max(length, 2 * buffer.capacity()));
        }
        buffer.clear().limit(length);
        if (file.readFully(buffer, from) < length) {
            throw new IOException(path + " was truncated while being read");
        }
        return buffer.flip();
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
