/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A small file that is replaced atomically: after a crash it has either the old or the new content. Not thread-safe.
 *
 * <p>Layout: magic, version, length and CRC32C of the content (4 bytes each), then the content.
 */
public final class StateFile {
    private static final int MAGIC = 0x4e4a_5346; // "NJSF"
    private static final int VERSION = 1;
    private static final int HEADER_BYTES = 16;
    private static final int SECTOR_BYTES = 512;

    static final int MAX_CONTENT_BYTES = 4096;

    private final FileSystem files;
    private final Path path;
    private final boolean fsync;

    public StateFile(FileSystem files, Path path, boolean fsync) {
        this.files = files;
        this.path = path;
        this.fsync = fsync;
    }

    /** Returns the path, for error messages. */
    public String describe() {
        return path.toString();
    }

    /** Returns the content, or null if the file does not exist. */
    public byte @Nullable [] read() throws IOException {
        if (!files.exists(path)) {
            return null;
        }
        ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + MAX_CONTENT_BYTES);
        try (FileHandle file = files.open(path, OpenMode.SHARED)) {
            file.readFully(bytes, 0);
        }
        bytes.flip();
        if (bytes.remaining() < HEADER_BYTES || bytes.getInt() != MAGIC) {
            throw new LogCorruptException(describe(), 0, "not a state file");
        }
        int version = bytes.getInt();
        if (version != VERSION) {
            throw new IOException(
                    describe() + " has format " + version + "; this version reads format " + VERSION + " only");
        }
        int length = bytes.getInt();
        int checksum = bytes.getInt();
        if (length != bytes.remaining()) {
            throw new LogCorruptException(describe(), 8, "wrong length");
        }
        byte[] content = new byte[length];
        bytes.get(content);
        if (checksum != checksum(content)) {
            throw new LogCorruptException(describe(), HEADER_BYTES, "wrong checksum");
        }
        return content;
    }

    /** Replaces the content, durably if the file was created with {@code fsync}. Takes two syncs. */
    public void write(byte[] content) throws IOException {
        ByteBuffer bytes = encode(content);
        files.writeAtomically(path, fsync, file -> files.writeWithRetry(file, bytes, 0));
    }

    /**
     * Like {@link #write}, but takes one sync if the length is unchanged and the file fits in a disk sector, which is
     * written atomically. A file that another process left must be {@linkplain #sync synced} first.
     */
    public void overwrite(byte[] content) throws IOException {
        ByteBuffer bytes = encode(content);
        if (bytes.remaining() <= SECTOR_BYTES && files.exists(path)) {
            try (FileHandle file = files.open(path, OpenMode.READ_WRITE)) {
                if (file.size() == bytes.remaining()) {
                    files.writeWithRetry(file, bytes, 0);
                    if (fsync) {
                        file.sync();
                    }
                    return;
                }
            }
        }
        write(content);
    }

    /** Makes the file durable as it is. A process that was killed may have written it without the sync. */
    public void sync() throws IOException {
        if (fsync) {
            try (FileHandle file = files.open(path, OpenMode.READ_WRITE)) {
                file.sync();
            }
            files.syncDirectory(path.resolveSibling(""));
        }
    }

    private static ByteBuffer encode(byte[] content) {
        if (content.length > MAX_CONTENT_BYTES) {
            throw new IllegalArgumentException("content too large: " + content.length + " bytes");
        }
        ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + content.length);
        bytes.putInt(MAGIC).putInt(VERSION).putInt(content.length).putInt(checksum(content));
        return bytes.put(content).flip();
    }

    private static int checksum(byte[] content) {
        CRC32C crc = new CRC32C();
        crc.update(content);
        return (int) crc.getValue();
    }

    /** Returns whether {@code name} is that of the state file {@code stateFile} or of its temporary file. */
    public static boolean isOwnName(String name, String stateFile) {
        return name.equals(stateFile) || name.equals(stateFile + FileSystem.TEMPORARY_SUFFIX);
    }
}
