/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.function.LongConsumer;

/**
 * The file written by {@code snapshot save}: a database followed by its SHA-256. A database is a whole number of
 * sectors, so the file's length shows whether a checksum is present.
 */
public final class SnapshotFile {

    private static final int SECTOR_BYTES = 512;
    private static final int CHUNK_BYTES = 1 << 20;

    private SnapshotFile() {}

    /** Returns a new digest for the trailing checksum. */
    public static MessageDigest digest() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }

    /** Returns whether a file of this length ends with a checksum. */
    public static boolean hasChecksum(long bytes) {
        return bytes % SECTOR_BYTES == digest().getDigestLength();
    }

    /**
     * Verifies the checksum and returns the database without it.
     *
     * @throws IOException if the checksum is missing or wrong
     */
    public static MemorySegment verifyChecksum(MemorySegment file) throws IOException {
        return verifyChecksum(file, _ -> {});
    }

    /** Like {@link #verifyChecksum(MemorySegment)}, and passes the size of each chunk it has read to {@code onRead}. */
    public static MemorySegment verifyChecksum(MemorySegment file, LongConsumer onRead) throws IOException {
        if (!hasChecksum(file.byteSize())) {
            throw new IOException(
                    "the file has no checksum at its end: it is truncated, or was copied from a data directory, which"
                            + " requires --skip-hash-check");
        }
        MessageDigest digest = digest();
        long end = file.byteSize() - digest.getDigestLength();
        for (long pos = 0; pos < end; pos += CHUNK_BYTES) {
            MemorySegment chunk = file.asSlice(pos, Math.min(CHUNK_BYTES, end - pos));
            digest.update(chunk.asByteBuffer());
            onRead.accept(chunk.byteSize());
        }
        if (!Arrays.equals(file.asSlice(end).toArray(ValueLayout.JAVA_BYTE), digest.digest())) {
            throw new IOException("the file is damaged: its checksum does not match");
        }
        return file.asSlice(0, end);
    }
}
