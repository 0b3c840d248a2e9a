/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.consensus.LogCorruptException;
import dev.nightjar.fs.FileWindow;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Consumer;

/**
 * Scans a segment when the log is opened and determines where it ends. Not thread-safe.
 *
 * <p>The records end at the first offset without a valid record. What follows is one of:
 *
 * <ul>
 *   <li>Zeros to the end of the file: preallocated space.
 *   <li>Other bytes in the last segment, with no valid record of a <em>later</em> group after them: a torn write. Its
 *       fsync never returned and it was never acknowledged, so it is truncated.
 *   <li>Anything else: durable bytes have changed, and the log is corrupt.
 * </ul>
 *
 * <p>Example: with groups {@code [1 2][3 4 5]}, the first page of the second group is lost. Record 5 is valid, but is
 * in the same group as 3 and does not prove that 3 was durable, so the log ends at 2. If record 2 were invalid instead,
 * record 5 would prove corruption.
 */
final class SegmentRecovery {
    private final RaftSegment segment;
    private final String fileName;
    private final Consumer<LogRecord> listener;
    private final FileWindow window = new FileWindow(ByteOrder.BIG_ENDIAN);
    private long previousTerm;
    private int previousGroup = RaftSegmentHeader.BYTES;

    SegmentRecovery(RaftSegment segment, String fileName, long previousTerm, Consumer<LogRecord> listener)
            throws IOException {
        this.segment = segment;
        this.fileName = fileName;
        this.previousTerm = previousTerm;
        this.listener = listener;
        window.open(segment.file, fileName);
    }

    /** Scans the segment and truncates a torn tail. Returns the term of the last record seen so far. */
    long recover(boolean isLast) throws IOException {
        long offset = RaftSegmentHeader.BYTES;
        for (int size = recordSizeAt(offset); size > 0; size = recordSizeAt(offset)) {
            acceptRecord(offset, size);
            offset += size;
        }
        if (!window.isZeroFrom(offset)) {
            long laterRecord = findLaterGroup(offset);
            if (laterRecord >= 0 || !isLast) {
                throw new LogCorruptException(
                        fileName,
                        offset,
                        "entry " + (segment.lastIndex() + 1) + " is damaged"
                                + (laterRecord >= 0 ? ", but a later one at offset " + laterRecord + " is valid" : ""));
            }
            segment.file.setSize(offset);
            segment.file.sync();
        }
        return previousTerm;
    }

    private void acceptRecord(long offset, int size) throws IOException {
        ByteBuffer buffer = window.seek(offset, size);
        int start = buffer.position();
        long expected = segment.lastIndex() + 1;
        long index = LogRecord.indexAt(buffer, start);
        long term = LogRecord.termAt(buffer, start);
        int group = LogRecord.groupAt(buffer, start);
        if (index != expected || term < previousTerm || (group != offset && group != previousGroup)) {
            throw new LogCorruptException(
                    fileName, offset, "expected entry " + expected + ", found entry " + index + " of term " + term);
        }
        previousTerm = term;
        previousGroup = group;
        if (LogRecord.typeAt(buffer, start) != LogRecord.COMMAND) {
            listener.accept(LogRecord.decode(buffer, start));
        }
        segment.addRecord((int) offset, size);
    }

    /** Returns the size of the valid record at {@code offset}, or 0 if there is none. */
    private int recordSizeAt(long offset) throws IOException {
        if (offset + LogRecord.HEADER_BYTES > window.size()) {
            return 0;
        }
        int length = window.seek(offset, LogRecord.HEADER_BYTES).getInt();
        int size = LogRecord.PREFIX_BYTES + length;
        if (!LogRecord.isValidLength(length) || offset + size > window.size()) {
            return 0;
        }
        ByteBuffer buffer = window.seek(offset, size);
        return LogRecord.hasValidChecksum(buffer, buffer.position()) ? size : 0;
    }

    /** Returns the offset of a valid record whose group starts after {@code invalidOffset}, or -1. */
    private long findLaterGroup(long invalidOffset) throws IOException {
        long lowest = segment.lastIndex() + 1;
        long highest = lowest + (window.size() - invalidOffset) / LogRecord.HEADER_BYTES;
        for (long offset = invalidOffset + 1; offset + LogRecord.HEADER_BYTES <= window.size(); offset++) {
            ByteBuffer buffer = window.seek(offset, LogRecord.HEADER_BYTES);
            long index = LogRecord.indexAt(buffer, buffer.position());
            int group = LogRecord.groupAt(buffer, buffer.position());
            boolean candidate = index > lowest && index <= highest && group > invalidOffset && group <= offset;
            if (candidate && recordSizeAt(offset) > 0) {
                return offset;
            }
        }
        return -1;
    }
}
