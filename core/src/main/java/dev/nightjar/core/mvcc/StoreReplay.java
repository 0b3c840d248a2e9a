/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.mvcc.rows.Rows;
import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Enters records of the log into index and rows at the start. One thread.
 *
 * <p>An index that comes from an image may have some of the changes already, and newer ones of the same keys.
 */
public final class StoreReplay implements RecordStore.Replay {

    private final KeyIndex index;
    private final Rows rows;

    /** The rows written since all began to be written anew; null if no such beginning was read. */
    private @Nullable Set<ByteBuffer> anew;

    public StoreReplay(KeyIndex index, Rows rows) {
        this.index = index;
        this.rows = rows;
    }

    @Override
    public void record(long place, StoredRecord record) {
        switch (record.type()) {
            case PUT -> put(place, record);
            case TOMBSTONE -> index.delete(record.key(), record.revision(), place);
            case ROW -> row(record.rowType(), record.key(), record.content());
            case ROW_REMOVED -> rows.remove(record.rowType(), record.key());
            case ROWS_BEGUN -> anew = new HashSet<>();
            case ROWS_RESET -> rowsReset();
        }
    }

    private void row(int type, byte[] id, byte[] body) {
        rows.put(type, id, body);
        if (anew != null) {
            anew.add(name(type, id));
        }
    }

    /** Type and id as one. */
    private static ByteBuffer name(int type, byte[] id) {
        return ByteBuffer.allocate(Short.BYTES + id.length)
                .putShort((short) type)
                .put(id)
                .flip();
    }

    /** An older file may still have a row that was removed, while the file that said so has been packed. */
    private void rowsReset() {
        Set<ByteBuffer> written = anew;
        if (written != null) { // else the image was made meanwhile, and has what there was
            rows.retain(row -> written.contains(name(row.type(), row.id())));
            anew = null;
        }
    }

    private void put(long place, StoredRecord record) {
        KvView view = new KvView(record);
        long word = ChangeWord.put(record.revision(), view.lease() != 0);
        index.restore(
                view.key(),
                ChangeWord.withLength(word, record.bodyLength()),
                place,
                view.createRevision(),
                view.version());
    }

    @Override
    public boolean moved(long place, StoredRecord change) {
        return index.note(change.key(), change.revision(), place);
    }
}
