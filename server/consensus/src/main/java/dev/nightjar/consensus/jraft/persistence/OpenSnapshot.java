/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.storage.FileService;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import com.alipay.sofa.jraft.storage.snapshot.local.SnapshotFileReader;
import com.alipay.sofa.jraft.util.ByteBufferCollector;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.Message;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A local snapshot that is being loaded, or offered to a follower's {@link RemoteSnapshot}. Thread-safe. */
final class OpenSnapshot extends SnapshotReader {

    private final FileSystem fileSystem;
    private final Path directory;
    private final MemberId self;
    private final Runnable onClose;
    private final LocalSnapshotMetaTable table;

    /** The ID by which a follower requests files, or 0 if there is none. */
    @GuardedBy("this")
    private long readerId;

    @GuardedBy("this")
    private boolean closed;

    OpenSnapshot(FileSystem fileSystem, Path directory, MemberId self, Runnable onClose) throws IOException {
        this.fileSystem = fileSystem;
        this.directory = directory;
        this.self = self;
        this.onClose = onClose;
        this.table = SnapshotFiles.readMetadata(directory.resolve(JRAFT_SNAPSHOT_META_FILE));
    }

    @Override
    public boolean init(@Nullable Void unused) {
        return true;
    }

    @Override
    public SnapshotMeta load() {
        return table.getMeta();
    }

    @Override
    public String getPath() {
        return directory.toString();
    }

    @Override
    public Set<String> listFiles() {
        return table.listFiles();
    }

    @Override
    public Message getFileMeta(String name) {
        return table.getFileMeta(name);
    }

    @Override
    public synchronized String generateURIForCopy() {
        if (readerId == 0) {
            readerId = FileService.getInstance().addReader(new ChunkReader());
        }
        return REMOTE_SNAPSHOT_URI_SCHEME + PeerIds.peerOf(self).getEndpoint() + "/" + readerId;
    }

    @Override
    public void shutdown() {
        close();
    }

    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            FileService.getInstance().removeReader(readerId);
            onClose.run();
        }
    }

    /** The superclass serves the metadata, and rejects names that the metadata does not list. */
    private final class ChunkReader extends SnapshotFileReader {

        ChunkReader() {
            super(directory.toString(), null);
            setMetaTable(table);
        }

        @Override
        protected int readFileWithMeta(ByteBufferCollector chunk, String name, Message meta, long offset, long maxBytes)
                throws IOException {
            try (FileHandle file = fileSystem.open(directory.resolve(name), FileSystem.OpenMode.READ)) {
                long remaining = file.size() - offset;
                chunk.setBuffer(ByteBuffer.allocate(Math.clamp(remaining, 0, Math.toIntExact(maxBytes))));
                int read = file.readFully(chunk.getBuffer(), offset);
                return read < remaining ? read : EOF;
            }
        }
    }
}
