/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage.log;

import dev.nightjar.core.storage.ImageFormat.ImageHead;
import dev.nightjar.core.storage.Place;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.RecordType;
import dev.nightjar.core.storage.StoredRecord;
import dev.nightjar.core.storage.segment.Segment;
import dev.nightjar.core.storage.segment.SegmentHeader;
import dev.nightjar.core.storage.segment.SegmentTable;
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
    private final @Nullable ImageHead image;
    private final RecordStore.Replay visitor;
    private final AtomicLong resetPlace;
    private long rowsBegunPlace;

    LogReplay(SegmentTable table, @Nullable ImageHead image, RecordStore.Replay visitor, AtomicLong resetPlace) {
        this.table = table;
        this.image = image;
        this.visitor = visitor;
        this.resetPlace = resetPlace;
    }

    void run() {
        if (image != null) {
            resetPlace.set(image.resetPlace());
        }
        for (int i = 0; i < table.count(); i++) {
            show(table.get(i));
        }
    }

    private void show(Segment segment) {
        ImageHead head = image;
        SegmentHeader header = segment.header();
        if (head == null || header.firstSequence() > head.sequence()) {
            segment.replay(SegmentHeader.BYTES, (place, record) -> shown(segment, place, record));
            return;
        }
        ImageHead.Account account = head.accounts().get(header.fileId());
        boolean isBefore = header.lastSequence() < head.sequence();
        if (account != null) {
            segment.usage().restore(account);
            if (!isBefore) {
                segment.replay(head.offset(), (place, record) -> shown(segment, place, record));
            }
            return;
        }
        segment.replay(SegmentHeader.BYTES, (place, record) -> {
            if (record.type().isChange() && (isBefore || record.revision() <= head.revision())) {
                if (!visitor.moved(place, record)) {
                    segment.usage().released(record);
                }
            } else if (isBefore) {
                row(segment, place, record);
            } else {
                shown(segment, place, record);
            }
        });
    }

    private void shown(Segment segment, long place, StoredRecord record) {
        if (!record.type().isChange()) {
            row(segment, place, record);
        }
        visitor.record(place, record);
    }

    private void row(Segment segment, long place, StoredRecord record) {
        segment.usage().rowsAdded(record.totalBytes());
        if (record.type() == RecordType.ROWS_BEGUN && isBehind(segment)) {
            rowsBegunPlace = place;
        } else if (record.type() == RecordType.ROWS_RESET && rowsBegunPlace != 0) {
            resetPlace.set(rowsBegunPlace);
        }
    }

    /** Returns whether a segment is at or after the start of the last complete rewrite of the rows. */
    private boolean isBehind(Segment segment) {
        Segment holder = table.find(Place.fileId(resetPlace.get()));
        return holder == null
                || holder.header().firstSequence() <= segment.header().firstSequence();
    }
}
