/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.segment;

import java.nio.file.Path;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * The name of a segment file, such as {@code 0000002a-00000000001f4a21-0000002b.seg}: first sequence, first main
 * revision and file ID in hexadecimal. Merged segments end in {@code .pack}. Names sort in log order.
 */
public record SegmentName(int firstSequence, long firstRevision, int fileId, boolean merged)
        implements Comparable<SegmentName> {

    /** Suffix of files that are still being written. Recovery deletes them. */
    public static final String TEMPORARY_SUFFIX = ".tmp";

    private static final String SEGMENT_SUFFIX = ".seg";
    private static final String MERGED_SUFFIX = ".pack";
    private static final int STEM_LENGTH = 8 + 1 + 16 + 1 + 8;

    public static SegmentName of(SegmentHeader header) {
        return new SegmentName(header.firstSequence(), header.firstRevision(), header.fileId(), header.isMerged());
    }

    /** Returns null if this is not a segment name. */
    public static @Nullable SegmentName parse(String name) {
        boolean merged = name.endsWith(MERGED_SUFFIX);
        int stem = name.length() - (merged ? MERGED_SUFFIX : SEGMENT_SUFFIX).length();
        if (stem != STEM_LENGTH
                || !(merged || name.endsWith(SEGMENT_SUFFIX))
                || name.charAt(8) != '-'
                || name.charAt(25) != '-') {
            return null;
        }
        try {
            return new SegmentName(
                    HexFormat.fromHexDigits(name, 0, 8),
                    HexFormat.fromHexDigitsToLong(name, 9, 25),
                    HexFormat.fromHexDigits(name, 26, STEM_LENGTH),
                    merged);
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
                + (merged ? MERGED_SUFFIX : SEGMENT_SUFFIX);
    }

    /** Among files with the same first sequence the newest comes first, as it is the merge of the others. */
    @Override
    public int compareTo(SegmentName other) {
        return firstSequence == other.firstSequence
                ? Integer.compare(other.fileId, fileId)
                : Integer.compare(firstSequence, other.firstSequence);
    }
}
