/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.rows.Rows;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Applies log records to the index and rows at startup. Not thread-safe.
 *
 * <p>An index loaded from a snapshot may already contain some of the changes, or newer changes of the same keys.
 */
public final class StoreReplay implements RecordStore.ReplayVisitor {

    private final KeyIndex index;
    private final Rows rows;

    /** The rows seen since the start of a {@linkplain Rows rewrite}; null outside one. */
    private @Nullable Set<ByteBuffer> rewrittenRows;

    public StoreReplay(KeyIndex index, Rows rows) {
        this.index = index;
        this.rows = rows;
    }

    @Override
    public void record(long address, StoredRecord record) {
        switch (record.type()) {
            case PUT -> put(address, record);
            case TOMBSTONE -> index.delete(record.key(), record.revision(), address);
            case ROW -> putRow(record.rowType(), record.key(), record.content());
            case ROW_REMOVED -> rows.remove(record.rowType(), record.key());
            case ROWS_REWRITE_BEGIN -> rewrittenRows = new HashSet<>();
            case ROWS_REWRITE_END -> endRowRewrite();
        }
    }

    private void putRow(int type, byte[] id, byte[] body) {
        rows.put(type, id, body);
        if (rewrittenRows != null) {
            rewrittenRows.add(rowKey(type, id));
        }
    }

    private static ByteBuffer rowKey(int type, byte[] id) {
        return ByteBuffer.allocate(Short.BYTES + id.length)
                .putShort((short) type)
                .put(id)
                .flip();
    }

    /**
     * Drops the rows that the rewrite did not include. An old segment can still hold a removed row after a merge has
     * dropped the record of its removal.
     */
    private void endRowRewrite() {
        Set<ByteBuffer> rewritten = rewrittenRows;
        if (rewritten != null) { // otherwise the snapshot was taken during the rewrite and is already accurate
            rows.retain(row -> rewritten.contains(rowKey(row.type(), row.id())));
            rewrittenRows = null;
        }
    }

    private void put(long address, StoredRecord record) {
        KvView view = new KvView(record);
        long word = ChangeWord.put(record.revision(), view.lease() != 0);
        index.restore(
                view.key(),
                ChangeWord.withLength(word, record.bodyLength()),
                address,
                view.createRevision(),
                view.version());
    }

    @Override
    public boolean onMoved(long address, StoredRecord change) {
        return index.updateAddress(change.key(), change.revision(), address);
    }
}
