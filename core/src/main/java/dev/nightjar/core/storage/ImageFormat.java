/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.Map;
import java.util.zip.CRC32C;

/**
 * The layout of an image file; stateless.
 *
 * <pre>
 *   0  magic (8)   8  format version (4)   12  zero (4)
 *  16  chunks, each:  0  payload length (4)   4  CRC32C of what follows and of the store id (4)
 *                     8  kind (4)            12  number of the chunk, from 0 (4)             16  payload
 * </pre>
 *
 * The first chunk is the log's ({@link ImageHead}), the last says that the file is complete ({@link ImageEnd}); those
 * between are the owner's. All numbers are little-endian.
 */
public final class ImageFormat {

    static final long MAGIC = 0x1a0a0d5844494a4eL; // NJIDX, CR, LF, SUB
    static final int VERSION = 7;
    static final int FILE_HEADER_BYTES = 16;
    static final int CHUNK_HEADER_BYTES = 16;

    /** Kinds below zero are the log's own. */
    static final int HEAD = -1;

    static final int END = -2;

    static final int LENGTH = 0;
    static final int CRC = 4;
    static final int KIND = 8;
    static final int NUMBER = 12;

    private ImageFormat() {}

    static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocateDirect(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    static ByteBuffer fileHeader() {
        return allocate(FILE_HEADER_BYTES).putLong(0, MAGIC).putInt(8, VERSION);
    }

    /** The checksum of a chunk that lies in a buffer from 0 to the limit. */
    static int crc(ByteBuffer chunk, long storeId) {
        CRC32C crc = new CRC32C();
        for (int shift = 0; shift < Long.SIZE; shift += Byte.SIZE) {
            crc.update((int) (storeId >>> shift) & 0xff);
        }
        crc.update(chunk.duplicate().position(KIND));
        return (int) crc.getValue();
    }

    /**
     * The first chunk of an image: which part of the log the owner need not read again. Immutable.
     *
     * @param storeId the log's name
     * @param checksum of the log's bytes just before the position: copies of a log that have grown apart have the same
     *     name
     * @param position everything in the log before it is in the image; some of what follows may be, too
     * @param revision newest main revision before the position
     * @param forgottenRevision the image holds nothing that a change at or below it has superseded
     * @param resetPlace place of the newest reset of the rows at that time, 0 if there was none
     * @param accounts of the files before the position, by file id
     * @param sealed those files that are complete, by file id
     */
    public record ImageHead(
            long storeId,
            int checksum,
            long position,
            long revision,
            long forgottenRevision,
            long resetPlace,
            Map<Integer, Account> accounts,
            Map<Integer, SealedSegment> sealed) {

        private static final int FIXED_BYTES = 52;
        private static final int ACCOUNT_BYTES = 28;

        /** What a segment counts besides what a look at its frames tells. */
        public record Account(long rowBytes, long releasedPuts, long releasedTombstones) {}

        public ImageHead {
            accounts = Map.copyOf(accounts);
            sealed = Map.copyOf(sealed);
        }

        public int sequence() {
            return Place.sequence(position);
        }

        /** Offset of the position in the segment that it lies in. */
        public long offset() {
            return Place.offset(position);
        }

        ByteBuffer encode() {
            int sealedBytes = 0;
            for (SealedSegment segment : sealed.values()) {
                sealedBytes += Integer.BYTES + segment.encodedBytes();
            }
            ByteBuffer bytes = ImageFormat.allocate(FIXED_BYTES + accounts.size() * ACCOUNT_BYTES + sealedBytes);
            bytes.putLong(storeId)
                    .putInt(checksum)
                    .putLong(position)
                    .putLong(revision)
                    .putLong(forgottenRevision)
                    .putLong(resetPlace);
            bytes.putInt(accounts.size());
            accounts.forEach((fileId, account) -> bytes.putInt(fileId)
                    .putLong(account.rowBytes)
                    .putLong(account.releasedPuts)
                    .putLong(account.releasedTombstones));
            bytes.putInt(sealed.size());
            sealed.forEach((fileId, segment) -> segment.encode(bytes.putInt(fileId)));
            return bytes.flip();
        }

        /** Reads what {@link #encode} wrote; throws a runtime exception if it is something else. */
        static ImageHead decode(ByteBuffer bytes) {
            long storeId = bytes.getLong();
            int checksum = bytes.getInt();
            long position = bytes.getLong();
            long revision = bytes.getLong();
            long forgottenRevision = bytes.getLong();
            long resetPlace = bytes.getLong();
            int count = bytes.getInt();
            Map<Integer, Account> accounts = new HashMap<>();
            for (int i = 0; i < count; i++) {
                accounts.put(bytes.getInt(), new Account(bytes.getLong(), bytes.getLong(), bytes.getLong()));
            }
            Map<Integer, SealedSegment> sealed = new HashMap<>();
            for (int i = bytes.getInt(); i > 0; i--) {
                sealed.put(bytes.getInt(), SealedSegment.decode(bytes));
            }
            return new ImageHead(
                    storeId, checksum, position, revision, forgottenRevision, resetPlace, accounts, sealed);
        }
    }

    /**
     * The last chunk of an image.
     *
     * @param syncedPosition how far the log was durable when the image was completed: nothing in the image comes from
     *     behind
     * @param last what the newest frame said then
     */
    public record ImageEnd(long syncedPosition, FrameInfo last) {

        static final int BYTES = 5 * Long.BYTES;

        ByteBuffer encode() {
            return last.encode(ImageFormat.allocate(BYTES).putLong(syncedPosition))
                    .flip();
        }

        static ImageEnd decode(ByteBuffer bytes) {
            return new ImageEnd(bytes.getLong(), FrameInfo.decode(bytes));
        }
    }

    /**
     * What a scan of a sealed segment would find, stored in the image so that a start need not read the segment.
     * Immutable.
     *
     * @param end offset behind the last frame
     * @param recordBytes of all records
     * @param last what the last frame says
     * @param frames where they are
     */
    public record SealedSegment(long end, long recordBytes, FrameInfo last, FrameTable frames) {

        private static final int FIXED_BYTES = 7 * Long.BYTES;

        /** Earlier versions store a fingerprint of the file here, and read the file if it differs. */
        private static final long RESERVED = -1;

        int encodedBytes() {
            return FIXED_BYTES + frames.encodedBytes();
        }

        void encode(ByteBuffer target) {
            last.encode(target.putLong(RESERVED).putLong(end).putLong(recordBytes));
            frames.encode(target);
        }

        static SealedSegment decode(ByteBuffer source) {
            source.getLong(); // RESERVED
            return new SealedSegment(
                    source.getLong(), source.getLong(), FrameInfo.decode(source), FrameTable.decode(source));
        }
    }
}
