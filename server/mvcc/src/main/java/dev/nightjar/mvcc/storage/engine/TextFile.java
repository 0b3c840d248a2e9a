/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.zip.CRC32C;

/**
 * Reads and atomically replaces small, human-readable, checksummed files of named values.
 *
 * <pre>
 *   nightjar store
 *   format 2
 *   data data-00000001
 *   crc32c 9ae0daaf
 * </pre>
 */
final class TextFile {

    private static final String CURRENT_FORMAT = "2";

    /** Release 0.3.0 writes this until a store has its first stamp. Both formats are read alike. */
    private static final String OLDEST_FORMAT = "1";

    private static final String FORMAT = "format";
    /** Far larger than any valid file. */
    private static final int MAX_BYTES = 4096;

    private static final String CRC = "crc32c ";

    private TextFile() {}

    static void write(FileSystem files, Path path, String kind, Map<String, String> values) throws IOException {
        StringBuilder text = new StringBuilder();
        text.append("nightjar ").append(kind).append('\n');
        text.append("format ").append(CURRENT_FORMAT).append('\n');
        values.forEach(
                (name, value) -> text.append(name).append(' ').append(value).append('\n'));
        String crc = crc(text.toString());
        text.append(CRC).append(crc).append('\n');
        files.writeAtomically(path, text.toString());
    }

    static Map<String, String> read(FileSystem files, Path path, String kind) throws IOException {
        String text = text(files, path);
        if (!text.startsWith("nightjar " + kind + "\nformat ")) {
            throw new CorruptStoreException(path, 0, "not a nightjar " + kind + " file");
        }
        int crcAt = text.lastIndexOf(CRC);
        if (crcAt < 0 || !text.substring(crcAt).equals(CRC + crc(text.substring(0, crcAt)) + '\n')) {
            throw new CorruptStoreException(path, 0, "checksum does not match");
        }
        Map<String, String> values = new LinkedHashMap<>();
        text.substring(0, crcAt).lines().skip(1).forEach(line -> {
            int space = line.indexOf(' ');
            values.put(line.substring(0, Math.max(space, 0)), line.substring(space + 1));
        });
        String format = values.getOrDefault(FORMAT, "");
        if (!format.equals(OLDEST_FORMAT) && !format.equals(CURRENT_FORMAT)) {
            throw new IOException(
                    path + " has format " + format + "; this version reads formats up to " + CURRENT_FORMAT);
        }
        return values;
    }

    private static String text(FileSystem files, Path path) throws IOException {
        try (FileHandle file = files.open(path, OpenMode.READ)) {
            long size = file.size();
            if (size == 0 || size > MAX_BYTES) {
                throw new CorruptStoreException(path, 0, "has " + size + " bytes");
            }
            ByteBuffer bytes = ByteBuffer.allocate((int) size);
            if (file.readFully(bytes, 0) < size) {
                throw new IOException(path + " was truncated while being read");
            }
            return new String(bytes.array(), StandardCharsets.UTF_8);
        }
    }

    private static String crc(String text) {
        CRC32C crc = new CRC32C();
        crc.update(text.getBytes(StandardCharsets.UTF_8));
        return HexFormat.of().toHexDigits((int) crc.getValue());
    }
}
