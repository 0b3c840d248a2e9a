/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.offline;

import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.core.mvcc.ChangeWord;
import dev.nightjar.core.mvcc.KeyIndex;
import dev.nightjar.core.storage.Frame;
import dev.nightjar.core.storage.Frame.RecordFields;
import dev.nightjar.core.storage.FrameInfo;
import dev.nightjar.core.storage.RecordStore;
import java.io.IOException;

/**
 * Writes the history of another store into a fresh one: changes that have their revisions already, in that order. One
 * thread; the store can be opened when this is closed.
 *
 * <p>Its index leads from a change to the record that it replaced, as in a store that has seen them all.
 */
public final class HistoryWriter implements AutoCloseable {

    /** As frames have it that a server writes in a hurry. */
    private static final int FRAME_BYTES = 1 << 20;

    private final RecordStore records;
    private final KeyIndex index = new KeyIndex();
    private final RecordFields fields = new RecordFields();
    private Frame frame;
    private FrameInfo last;

    /** @param records of a store without a frame; closed with this */
    public HistoryWriter(RecordStore records) {
        this.records = records;
        this.last = records.last();
        this.frame = records.begin();
        if (!last.equals(FrameInfo.FRESH)) {
            throw new IllegalStateException("the store is not empty");
        }
    }

    /** The newest revision written. */
    public long revision() {
        return last.revision();
    }

    /** Writes a put. */
    public void put(long revision, int sub, KeyValue change) {
        begin(revision, sub);
        byte[] key = change.getKey().toByteArray();
        fields.createRevision = change.getCreateRevision();
        fields.version = change.getVersion();
        fields.lease = change.getLease();
        long word = ChangeWord.put(revision, fields.lease != 0);
        int length = Frame.putLength(fields, key, change.getValue().size());
        index.restore(
                key, ChangeWord.withLength(word, length), frame.nextPlace(), fields.createRevision, fields.version);
        replaced();
        if (fields.previousRevision == 0 && fields.createRevision < revision) {
            // What it replaced has been compacted, but there was something: the change did not create the key.
            fields.previousRevision = fields.createRevision;
        }
        frame.put(fields, key, change.getValue().asReadOnlyByteBuffer());
    }

    /** Writes a delete. */
    public void delete(long revision, int sub, byte[] key) {
        begin(revision, sub);
        index.delete(key, revision, frame.nextPlace());
        replaced();
        frame.tombstone(fields, key);
    }

    /** A revision lies in one frame, however large it is. */
    private void begin(long revision, int sub) {
        if (revision < last.revision()) {
            throw new IllegalArgumentException("revision " + revision + " behind " + last.revision());
        }
        if (revision > last.revision() && frame.length() >= FRAME_BYTES) {
            records.append(frame, last);
            frame = records.begin();
        }
        last = new FrameInfo(0, 0, revision, -1);
        fields.revision = revision;
        fields.sub = sub;
    }

    private void replaced() {
        fields.previousRevision = ChangeWord.revision(index.previousWord);
        fields.previousPlace = index.previousPlace;
    }

    /** Writes what is left, and up to which revision the history is complete and compacted. */
    public void end(long revision, long compactedRevision) {
        records.append(frame, last);
        last = new FrameInfo(0, 0, revision, compactedRevision);
        frame = records.begin();
        records.append(frame, last);
    }

    /** Closes the store's files. */
    @Override
    public void close() throws IOException {
        index.close();
        records.close();
    }
}
