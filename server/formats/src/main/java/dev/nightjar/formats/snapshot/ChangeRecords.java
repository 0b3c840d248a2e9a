/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import com.google.protobuf.CodedInputStream;
import dev.nightjar.formats.snapshot.BackupRecord.Kind;
import dev.nightjar.mvcc.RevisionTimes;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.Backlog;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The changes after a position as records, read from the store's {@link Backlog}. Lease renewals, members and alarms
 * are left out. Not thread-safe.
 *
 * <p>They consist of whole frames, because only a frame has a digest. The first records may thus repeat changes from
 * before the position.
 */
public final class ChangeRecords implements BackupRecord.Cursor, AutoCloseable {
    private final Backlog.Frames frames;
    private final RevisionTimes times;
    private final Range range;

    /** The frame that is being read; null before the first. */
    private @Nullable FrameInfo frame;

    private boolean closed;

    /**
     * @param end the state after the last record
     * @param firstMillis the time of the oldest change; 0 if there is none
     * @param lastMillis the time of the newest one
     */
    public record Range(FrameInfo end, long firstMillis, long lastMillis) {
        public boolean isEmpty() {
            return firstMillis == 0;
        }
    }

    private ChangeRecords(Backlog.Frames frames, RevisionTimes times, Range range) {
        this.frames = frames;
        this.times = times;
        this.range = range;
    }

    /**
     * Opens the published changes after a Raft index. The caller must close the result.
     *
     * @param revision the revision at that index, which must not precede the start of times
     * @param maxBytes the range ends with the frame in which the changes reach this size
     * @return null if the store no longer has all of these changes
     */
    public static @Nullable ChangeRecords open(StoreReader store, long index, long revision, long maxBytes) {
        Backlog.Frames frames = store.openFrames(index);
        if (frames == null) {
            return null;
        }
        Range range = null;
        try {
            RevisionTimes times = store.times();
            range = scan(frames, times, revision, maxBytes);
            frames.rewind();
            return range == null ? null : new ChangeRecords(frames, times, range);
        } finally {
            if (range == null) {
                frames.close();
            }
        }
    }

    /** Returns null if revisions are missing, as in the frames that a restore has written. */
    private static @Nullable Range scan(Backlog.Frames frames, RevisionTimes times, long afterRevision, long maxBytes) {
        long revision = afterRevision;
        long bytes = 0;
        StoredRecord first = null;
        StoredRecord last = null;
        FrameInfo end = frames.last();
        for (FrameInfo frame = frames.nextFrame(); frame != null; frame = frames.nextFrame()) {
            for (StoredRecord record = frames.nextRecord(); record != null; record = frames.nextRecord()) {
                if (kindOf(record) != null && (!record.type().isChange() || record.revision() > afterRevision)) {
                    first = first == null ? record : first;
                    last = record;
                    bytes += record.totalBytes();
                    revision += record.revision() == revision + 1 ? 1 : 0;
                    revision = kindOf(record) == Kind.RAISE ? Math.max(revision, raisedRevision(record)) : revision;
                }
            }
            if (bytes >= maxBytes) {
                end = frame;
                break;
            }
        }
        if (revision != end.revision()) {
            return null;
        }
        return first == null || last == null
                ? new Range(end, 0, 0)
                : new Range(
                        end,
                        stampOf(first, times).millis(),
                        stampOf(last, times).millis());
    }

    /** Returns null for a record that is not backed up. */
    private static @Nullable Kind kindOf(StoredRecord record) {
        if (record.type().isChange()) {
            return record.type() == RecordType.PUT ? Kind.PUT : Kind.DELETE;
        }
        if (record.encodedStamp().length == 0) {
            return null;
        }
        return switch (record.rowType()) {
            case RowTypes.LEASE -> Kind.LEASE;
            case RowTypes.USER -> Kind.USER;
            case RowTypes.ROLE -> Kind.ROLE;
            case RowTypes.AUTH_SETTINGS -> Kind.AUTH;
            case RowTypes.RAISED_REVISION -> Kind.RAISE;
            default -> null;
        };
    }

    private static long raisedRevision(StoredRecord record) {
        return ByteBuffer.wrap(record.content()).getLong();
    }

    private static Stamp stampOf(StoredRecord record, RevisionTimes times) {
        Stamp stored = Stamp.decode(record.encodedStamp());
        return record.revision() == 0 ? stored : times.correct(record.revision(), stored);
    }

    public Range range() {
        return range;
    }

    /** Returns the {@link HistoryDigest} before the first record. */
    public int startDigest() {
        return frames.before().digest();
    }

    /**
     * Returns false if the store provably had a different digest at the position. Must be called before {@link #next}.
     */
    public boolean continues(int digest) throws IOException {
        int reached = startDigest();
        if (digest == HistoryDigest.NONE || reached == HistoryDigest.NONE) {
            return true;
        }
        if (reached != digest && frames.nextFrame() != null) {
            for (StoredRecord stored = frames.nextRecord();
                    stored != null && reached != digest;
                    stored = frames.nextRecord()) {
                BackupRecord record = convert(stored);
                reached = record == null ? reached : record.addTo(reached);
            }
        }
        frames.rewind();
        return reached == digest;
    }

    @Override
    public @Nullable BackupRecord next() throws IOException {
        while (!closed) {
            StoredRecord record = frame == null ? null : frames.nextRecord();
            if (record == null) {
                frame = frames.nextFrame();
                if (frame == null || frame.appliedIndex() > range.end.appliedIndex()) {
                    close(); // so that an upload that hangs retains no files
                }
                continue;
            }
            BackupRecord converted = convert(record);
            if (converted != null) {
                return converted;
            }
        }
        return null;
    }

    private @Nullable BackupRecord convert(StoredRecord record) throws IOException {
        Kind kind = kindOf(record);
        if (kind == null) {
            return null;
        } else if (kind == Kind.RAISE) {
            return BackupRecord.raise(raisedRevision(record), stampOf(record, times));
        }
        byte[] key = record.type().isChange() ? BackupRecord.EMPTY : record.key();
        return new BackupRecord(
                kind, record.revision(), record.sub(), stampOf(record, times), key, valueOf(kind, record));
    }

    private static byte[] valueOf(Kind kind, StoredRecord record) throws IOException {
        if (record.type() == RecordType.ROW_REMOVED) {
            return BackupRecord.EMPTY;
        }
        return switch (kind) {
            case PUT, DELETE, RAISE -> record.body();
            case USER, ROLE -> record.content();
            case AUTH -> Arrays.copyOf(record.content(), HistoryDigest.AUTH_BYTES);
            case LEASE -> {
                long ttl = CodedInputStream.newInstance(record.content()).readUInt64();
                yield new StoredLease(ByteBuffer.wrap(record.key()).getLong(), ttl).encode();
            }
        };
    }

    /** Idempotent. */
    @Override
    public void close() {
        if (!closed) {
            closed = true;
            frames.close();
        }
    }
}
