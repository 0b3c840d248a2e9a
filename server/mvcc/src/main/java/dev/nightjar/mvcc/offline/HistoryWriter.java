/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.offline;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.index.ReplayCompaction;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.Frame;
import dev.nightjar.mvcc.storage.Frame.RecordFields;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.util.function.LongSupplier;

/**
 * Writes the history of another store into an empty one, preserving revisions. Changes must be supplied in revision
 * order. The store can be opened once the writer is closed. Not thread-safe.
 *
 * <p>The writer maintains an index of its own in order to link each change to the record it replaced.
 */
public final class HistoryWriter implements AutoCloseable {

    /** Target frame size; similar to that of a server under heavy write load. */
    private static final int FRAME_BYTES = 1 << 20;

    private final RecordStore records;
    private final KeyIndex index = new KeyIndex();
    private final ReplayCompaction compaction = new ReplayCompaction(index, _ -> {});
    private final LongSupplier compactedRevision;
    private final RecordFields fields = new RecordFields();
    private Frame frame;
    private FrameInfo last;

    /**
     * Creates a writer that takes ownership of an empty record store.
     *
     * @param compactedRevision how far the other store is known to be compacted so far, or -1
     */
    public HistoryWriter(RecordStore records, LongSupplier compactedRevision) {
        this.compactedRevision = compactedRevision;
        this.records = records;
        this.last = records.last();
        this.frame = records.begin();
        if (!last.equals(FrameInfo.INITIAL)) {
            throw new IllegalStateException("the store is not empty");
        }
    }

    /** Returns the newest revision written. */
    public long revision() {
        return last.revision();
    }

    /** Sets the stamp of the changes that follow. */
    public void setStamp(Stamp stamp) {
        fields.stamp = stamp.encode();
    }

    public void put(long revision, int sub, KeyValue change) {
        beginChange(revision, sub);
        byte[] key = change.getKey().toByteArray();
        fields.createRevision = change.getCreateRevision();
        fields.version = change.getVersion();
        fields.lease = change.getLease();
        long word = ChangeWord.put(revision, fields.lease != 0);
        int length = Frame.putLength(fields, key, change.getValue().size());
        index.restore(
                key, ChangeWord.withLength(word, length), frame.nextAddress(), fields.createRevision, fields.version);
        linkPrevious();
        if (fields.previousRevision == 0 && fields.createRevision < revision) {
            // The key existed before, but its previous record has been compacted.
            fields.previousRevision = fields.createRevision;
        }
        frame.put(fields, key, change.getValue().asReadOnlyByteBuffer());
    }

    public void delete(long revision, int sub, byte[] key) {
        beginChange(revision, sub);
        index.delete(key, revision, frame.nextAddress());
        linkPrevious();
        frame.tombstone(fields, key);
    }

    /** Starts a change. A revision never spans frames, however large it is. */
    private void beginChange(long revision, int sub) {
        if (revision < last.revision()) {
            throw new IllegalArgumentException("revision " + revision + " is lower than " + last.revision());
        }
        if (revision > last.revision() && frame.length() >= FRAME_BYTES) {
            records.append(frame, last);
            frame = records.begin();
        }
        compaction.beforeChange(revision, compactedRevision.getAsLong());
        last = last.withRevisions(revision, -1);
        fields.revision = revision;
        fields.sub = sub;
    }

    private void linkPrevious() {
        fields.previousRevision = ChangeWord.revision(index.previousWord());
        fields.previousAddress = index.previousAddress();
    }

    /** Flushes the remaining changes and records the store's final revision and compacted revision. */
    public void end(long revision, long compactedRevision) {
        records.append(frame, last);
        last = last.withRevisions(revision, compactedRevision);
        frame = records.begin();
        records.append(frame, last);
    }

    @Override
    public void close() throws IOException {
        index.close();
        records.close();
    }
}
