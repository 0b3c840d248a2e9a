/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.log;

import dev.nightjar.common.fs.FileHandle;
import dev.nightjar.consensus.LogCorruptException;
import java.io.IOException;
import java.nio.ByteBuffer;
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
    private final Segment segment;
    private final String fileName;
    private final Consumer<LogRecord> listener;
    private final Window window;
    private long previousTerm;
    private int previousGroup = SegmentHeader.BYTES;

    SegmentRecovery(Segment segment, String fileName, long previousTerm, Consumer<LogRecord> listener)
            throws IOException {
        this.segment = segment;
        this.fileName = fileName;
        this.previousTerm = previousTerm;
        this.listener = listener;
        this.window = new Window(segment.file);
    }

    /** Scans the segment and truncates a torn tail. Returns the term of the last record seen so far. */
    long recover(boolean isLast) throws IOException {
        long offset = SegmentHeader.BYTES;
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
        ByteBuffer buffer = window.buffer();
        int indexOf = window.indexOf(offset);
        long expected = segment.lastIndex() + 1;
        long index = LogRecord.indexAt(buffer, indexOf);
        long term = LogRecord.termAt(buffer, indexOf);
        int group = LogRecord.groupAt(buffer, indexOf);
        if (index != expected || term < previousTerm || (group != offset && group != previousGroup)) {
            throw new LogCorruptException(
                    fileName, offset, "expected entry " + expected + ", found entry " + index + " of term " + term);
        }
        previousTerm = term;
        previousGroup = group;
        if (LogRecord.typeAt(buffer, indexOf) != LogRecord.COMMAND) {
            listener.accept(LogRecord.decode(buffer, indexOf));
        }
        segment.addRecord((int) offset, size);
    }

    /** Returns the size of the valid record at {@code offset}, or 0 if there is none. */
    private int recordSizeAt(long offset) throws IOException {
        if (!window.ensureAvailable(offset, LogRecord.HEADER_BYTES)) {
            return 0;
        }
        int length = window.buffer().getInt(window.indexOf(offset));
        if (!LogRecord.isValidLength(length) || !window.ensureAvailable(offset, LogRecord.PREFIX_BYTES + length)) {
            return 0;
        }
        return LogRecord.hasValidChecksum(window.buffer(), window.indexOf(offset))
                ? LogRecord.PREFIX_BYTES + length
                : 0;
    }

    /** Returns the offset of a valid record whose group starts after {@code invalidOffset}, or -1. */
    private long findLaterGroup(long invalidOffset) throws IOException {
        long lowest = segment.lastIndex() + 1;
        long highest = lowest + (window.fileSize() - invalidOffset) / LogRecord.HEADER_BYTES;
        for (long indexOf = invalidOffset + 1; window.ensureAvailable(indexOf, LogRecord.HEADER_BYTES); indexOf++) {
            ByteBuffer buffer = window.buffer();
            int i = window.indexOf(indexOf);
            long index = LogRecord.indexAt(buffer, i);
            boolean candidate = index > lowest
                    && index <= highest
                    && LogRecord.groupAt(buffer, i) > invalidOffset
                    && LogRecord.groupAt(buffer, i) <= indexOf;
            if (candidate && recordSizeAt(indexOf) > 0) {
                return indexOf;
            }
        }
        return -1;
    }

    /** A sliding window over a file, filled by large sequential reads. */
    private static final class Window {
        private static final int READ_BYTES = 1 << 20;
        private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(4096);

        private final FileHandle file;
        private final long fileSize;
        private ByteBuffer buffer;

        /** File offset of the buffer's first byte. */
        private long start;

        Window(FileHandle file) throws IOException {
            this.file = file;
            this.fileSize = file.size();
            this.buffer = ByteBuffer.allocateDirect(READ_BYTES).limit(0);
        }

        long fileSize() {
            return fileSize;
        }

        /** Loads {@code [offset, offset + bytes)} into the buffer. Returns false if the file is too short. */
        boolean ensureAvailable(long offset, int bytes) throws IOException {
            if (offset + bytes > fileSize) {
                return false;
            }
            if (offset < start || offset + bytes > start + buffer.limit()) {
                load(offset, bytes);
            }
            return true;
        }

        ByteBuffer buffer() {
            return buffer;
        }

        /** Converts a file offset to an index into {@link #buffer}. */
        int indexOf(long offset) {
            return (int) (offset - start);
        }

        boolean isZeroFrom(long offset) throws IOException {
            for (long indexOf = offset; indexOf < fileSize; ) {
                ensureAvailable(indexOf, 1);
                int i = indexOf(indexOf);
                int bytes = Math.min(ZEROS.limit(), buffer.limit() - i);
                if (buffer.slice(i, bytes).mismatch(ZEROS.slice(0, bytes)) >= 0) {
                    return false;
                }
                indexOf += bytes;
            }
            return true;
        }

        private void load(long offset, int bytes) throws IOException {
            if (bytes > buffer.capacity()) {
                buffer = ByteBuffer.allocateDirect(bytes + READ_BYTES);
            }
            buffer.clear();
            int expected = (int) Math.min(buffer.capacity(), fileSize - offset);
            buffer.limit(expected);
            int read = file.readFully(buffer, offset);
            if (read < expected) {
                throw new IOException("file shrank while it was read");
            }
            buffer.flip();
            start = offset;
        }
    }
}
