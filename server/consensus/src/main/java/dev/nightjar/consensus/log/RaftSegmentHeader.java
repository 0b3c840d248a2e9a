/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.fs.FileHandle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * The header of a Raft log segment. It is durable before the file gets its final name.
 *
 * @param generation number of log resets before the segment was created
 * @param firstIndex index of the first record
 */
record RaftSegmentHeader(long generation, long firstIndex) {
    static final int BYTES = 32;

    private static final long MAGIC = 0x4e4a_5241_4654_4c47L; // "NJRAFTLG"
    private static final int VERSION = 1;
    private static final String PREFIX = "log-";
    private static final Pattern NAME = Pattern.compile(PREFIX + "[0-9a-f]{16}-[0-9a-f]{16}");

    String fileName() {
        HexFormat hex = HexFormat.of();
        return PREFIX + hex.toHexDigits(generation) + '-' + hex.toHexDigits(firstIndex);
    }

    static boolean isSegmentName(String name) {
        return NAME.matcher(name).matches();
    }

    ByteBuffer encode() {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES);
        bytes.putLong(MAGIC).putInt(VERSION).putLong(generation).putLong(firstIndex);
        bytes.putInt(checksum(bytes.array()));
        return bytes.flip();
    }

    static RaftSegmentHeader read(FileHandle file, String fileName) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES);
        if (file.readFully(bytes, 0) < BYTES) {
            throw new LogCorruptException(fileName, 0, "the file is shorter than its header");
        }
        bytes.flip();
        if (bytes.getLong() != MAGIC) {
            throw new LogCorruptException(fileName, 0, "not a Raft log segment");
        }
        int version = bytes.getInt();
        RaftSegmentHeader header = new RaftSegmentHeader(bytes.getLong(), bytes.getLong());
        if (bytes.getInt() != checksum(bytes.array()) || header.firstIndex < 1 || header.generation < 0) {
            throw new LogCorruptException(fileName, 0, "bad segment header");
        }
        if (version != VERSION) {
            throw new IOException(
                    fileName + " has format " + version + "; this version reads format " + VERSION + " only");
        }
        return header;
    }

    private static int checksum(byte[] bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, BYTES - 4);
        return (int) crc.getValue();
    }
}
