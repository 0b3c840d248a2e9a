/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import dev.nightjar.common.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file {@code corrupt} next to the segments, written when an open log finds corruption. While it exists, a start
 * verifies every segment, so restarting does not hide the finding. Stateless.
 */
final class CorruptionMarker {
    private static final Logger LOG = LoggerFactory.getLogger(CorruptionMarker.class);
    private static final String FILE = "corrupt";
    private static final String SYNCED = "synced";

    private CorruptionMarker() {}

    /**
     * Writes the marker if the disk allows it. Otherwise the scrubber finds the corruption again after a restart.
     *
     * @param syncedPosition how far the log is durable, so that a start does not mistake the finding for a torn write
     */
    static void write(FileSystem files, Path directory, CorruptStoreException finding, long syncedPosition) {
        Map<String, String> values = new LinkedHashMap<>();
        values.put("file", String.valueOf(Path.of(finding.file()).getFileName()));
        values.put("offset", Long.toString(finding.offset()));
        values.put(SYNCED, HexFormat.of().toHexDigits(syncedPosition));
        try {
            TextFile.write(files, directory.resolve(FILE), FILE, values);
        } catch (IOException e) {
            LOG.warn("failed to mark the store as corrupt: {}", e.getMessage());
        }
    }

    static boolean exists(FileSystem files, Path directory) throws IOException {
        return files.exists(directory.resolve(FILE));
    }

    /** Returns how far the log was durable when the marker was written, or 0 if there is no marker. */
    static long syncedPosition(FileSystem files, Path directory) throws IOException {
        return exists(files, directory)
                ? HexFormat.fromHexDigitsToLong(
                        TextFile.read(files, directory.resolve(FILE), FILE).getOrDefault(SYNCED, "0"))
                : 0;
    }

    /** Removes the marker after all segments have been verified. */
    static void remove(FileSystem files, Path directory) throws IOException {
        LOG.warn("corruption was found in {} before this start, but all segments now match their checksums", directory);
        files.delete(directory.resolve(FILE));
    }
}
