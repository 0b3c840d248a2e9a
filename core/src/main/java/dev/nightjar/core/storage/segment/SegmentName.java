/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.segment;

import java.nio.file.Path;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * The name of a segment file, such as {@code 0000002a-00000000001f4a21-0000002b.seg}: first sequence, first main
 * revision and file ID in hexadecimal. Merged segments end in {@code .pack}. Names sort in log order.
 */
public record SegmentName(int firstSequence, long firstRevision, int fileId, boolean packed)
        implements Comparable<SegmentName> {

    /** Suffix of files that are still being written. Recovery deletes them. */
    public static final String TEMPORARY_SUFFIX = ".tmp";

    private static final String GROWING = ".seg";
    private static final String PACKED = ".pack";
    private static final int STEM = 8 + 1 + 16 + 1 + 8;

    public static SegmentName of(SegmentHeader header) {
        return new SegmentName(header.firstSequence(), header.firstRevision(), header.fileId(), header.isPacked());
    }

    /** Returns null if this is not a segment name. */
    public static @Nullable SegmentName parse(String name) {
        boolean packed = name.endsWith(PACKED);
        int stem = name.length() - (packed ? PACKED : GROWING).length();
        if (stem != STEM || !(packed || name.endsWith(GROWING)) || name.charAt(8) != '-' || name.charAt(25) != '-') {
            return null;
        }
        try {
            return new SegmentName(
                    HexFormat.fromHexDigits(name, 0, 8),
                    HexFormat.fromHexDigitsToLong(name, 9, 25),
                    HexFormat.fromHexDigits(name, 26, STEM),
                    packed);
        } catch (NumberFormatException e) {
            return null;
        }
    }

    public Path in(Path directory) {
        return directory.resolve(toString());
    }

    @Override
    public String toString() {
        HexFormat hex = HexFormat.of();
        return hex.toHexDigits(firstSequence)
                + '-'
                + hex.toHexDigits(firstRevision)
                + '-'
                + hex.toHexDigits(fileId)
                + (packed ? PACKED : GROWING);
    }

    /** Among files with the same first sequence the newest comes first, as it is the merge of the others. */
    @Override
    public int compareTo(SegmentName other) {
        return firstSequence == other.firstSequence
                ? Integer.compare(other.fileId, fileId)
                : Integer.compare(firstSequence, other.firstSequence);
    }

    // Handwritten because bootstrapping a record's generated methods would slow down the start.

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof SegmentName name
                && name.firstSequence == firstSequence
                && name.firstRevision == firstRevision
                && name.fileId == fileId
                && name.packed == packed;
    }

    @Override
    public int hashCode() {
        return fileId;
    }
}
