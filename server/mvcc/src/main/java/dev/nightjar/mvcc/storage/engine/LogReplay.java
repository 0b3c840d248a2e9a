/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.mvcc.storage.IndexSnapshotFormat.SnapshotHeader;
import dev.nightjar.mvcc.storage.RecordAddress;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.mvcc.storage.segment.Segment;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.mvcc.storage.segment.SegmentTable;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Replays the log into the index at startup. Not thread-safe.
 *
 * <p>Without an index snapshot every record is replayed. With a snapshot at position P:
 *
 * <pre>
 *   segment before P, known to the snapshot   skipped; its usage comes from the snapshot
 *   segment before P, merged since            its changes are reported as moved
 *   segment containing P, unchanged           the records after P are replayed
 *   segment containing P, merged since        changes up to P's revision are reported as moved, the others replayed
 *   segment after P                           all records are replayed
 * </pre>
 *
 * <p>The replayed rows are a gapless suffix of all rows, so the last one for each ID wins.
 */
final class LogReplay {

    private final SegmentTable table;
    private final @Nullable SnapshotHeader indexSnapshot;
    private final RecordStore.ReplayVisitor visitor;
    private final AtomicLong liveRowsAddress;
    private long rewriteStartAddress;

    LogReplay(
            SegmentTable table,
            @Nullable SnapshotHeader indexSnapshot,
            RecordStore.ReplayVisitor visitor,
            AtomicLong liveRowsAddress) {
        this.table = table;
        this.indexSnapshot = indexSnapshot;
        this.visitor = visitor;
        this.liveRowsAddress = liveRowsAddress;
    }

    void run() {
        if (indexSnapshot != null) {
            liveRowsAddress.set(indexSnapshot.liveRowsAddress());
        }
        for (int i = 0; i < table.count(); i++) {
            replaySegment(table.get(i));
        }
    }

    private void replaySegment(Segment segment) {
        SnapshotHeader snapshotHeader = indexSnapshot;
        SegmentHeader header = segment.header();
        if (snapshotHeader == null || header.firstSequence() > snapshotHeader.sequence()) {
            segment.replay(SegmentHeader.BYTES, (address, record) -> replayRecord(segment, address, record));
            return;
        }
        SnapshotHeader.Usage usage = snapshotHeader.usage().get(header.fileId());
        boolean isBefore = header.lastSequence() < snapshotHeader.sequence();
        if (usage != null) {
            segment.usage().restore(usage);
            if (!isBefore) {
                segment.replay(snapshotHeader.offset(), (address, record) -> replayRecord(segment, address, record));
            }
            return;
        }
        segment.replay(SegmentHeader.BYTES, (address, record) -> {
            if (record.type().isChange() && (isBefore || record.revision() <= snapshotHeader.revision())) {
                if (!visitor.onMoved(address, record)) {
                    segment.usage().release(record);
                }
            } else if (isBefore) {
                countRow(segment, address, record);
            } else {
                replayRecord(segment, address, record);
            }
        });
    }

    private void replayRecord(Segment segment, long address, StoredRecord record) {
        if (!record.type().isChange()) {
            countRow(segment, address, record);
        }
        visitor.record(address, record);
    }

    private void countRow(Segment segment, long address, StoredRecord record) {
        segment.usage().addRowBytes(record.totalBytes());
        if (record.type() == RecordType.ROWS_REWRITE_BEGIN && hasLiveRows(segment)) {
            rewriteStartAddress = address;
        } else if (record.type() == RecordType.ROWS_REWRITE_END && rewriteStartAddress != 0) {
            liveRowsAddress.set(rewriteStartAddress);
        }
    }

    /** Returns whether a segment is at or after the start of the last complete rewrite of the rows. */
    private boolean hasLiveRows(Segment segment) {
        Segment containing = table.find(RecordAddress.fileId(liveRowsAddress.get()));
        return containing == null
                || containing.header().firstSequence() <= segment.header().firstSequence();
    }
}
