/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.rows;

import dev.nightjar.mvcc.storage.Frame;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * All rows of a store: the latest body for each type and id. Modified by the apply thread; any thread may read.
 *
 * <p>The log keeps every row record ever written. When obsolete records outweigh live ones, all live rows are rewritten
 * between a BEGIN and an END marker, after which the records before BEGIN can be dropped. There may be millions of
 * rows, so the rewrite is spread over many frames:
 *
 * <pre>
 *   frames    … | old records | BEGIN a b | c' d | e END | …     c was updated during the rewrite
 * </pre>
 */
public final class Rows {

    public static final int MAX_TYPE = 0xffff;

    /** Fewer obsolete bytes are not worth a rewrite. */
    public static final long MIN_OBSOLETE_BYTES = 1 << 20;

    /**
     * Bounds on the bytes rewritten per frame. Within them a rewrite doubles the frame, so that it outpaces updates.
     */
    static final int MIN_CHUNK_BYTES = 16 << 10;

    static final int MAX_CHUNK_BYTES = 1 << 20;

    private static final byte[] EMPTY = {};

    private final ConcurrentSkipListMap<Integer, RowTable> types = new ConcurrentSkipListMap<>();
    private long minObsoleteBytes = MIN_OBSOLETE_BYTES;
    private int minChunkBytes = MIN_CHUNK_BYTES;
    private volatile long liveBytes;
    private long obsoleteBytes;

    /** The rows that remain to be rewritten; null if no rewrite is in progress. Apply thread only. */
    private @Nullable Iterator<Row> pendingRewrite;

    /**
     * Creates an empty set of rows.
     *
     * @param tables empty tables for the types that have a representation of their own
     */
    public Rows(RowTable... tables) {
        for (RowTable table : tables) {
            types.put(table.type(), table);
        }
    }

    public void put(int type, byte[] id, byte[] body) {
        byte[] before = types.computeIfAbsent(type, SortedRows::new).put(id, body);
        updateSizes(before == null ? 0 : bytes(id, before), bytes(id, body));
    }

    public void remove(int type, byte[] id) {
        RowTable rows = types.get(type);
        byte[] before = rows == null ? null : rows.remove(id);
        if (before != null) {
            updateSizes(bytes(id, before), 0);
            obsoleteBytes += bytes(id, EMPTY);
        }
    }

    private void updateSizes(long removedBytes, long addedBytes) {
        long live = liveBytes;
        liveBytes = live - removedBytes + addedBytes;
        obsoleteBytes += removedBytes;
    }

    public byte @Nullable [] get(int type, byte[] id) {
        RowTable rows = types.get(type);
        return rows == null ? null : rows.get(id);
    }

    public List<Row> all(int type) {
        RowTable rows = types.get(type);
        List<Row> all = new ArrayList<>();
        if (rows != null) {
            rows.rows().forEachRemaining(all::add);
        }
        return all;
    }

    /** Iterates over the rows of all types; see {@link RowTable#rows}. */
    public Iterator<Row> all() {
        Iterator<RowTable> tables = types.values().iterator();
        return new Iterator<>() {
            private Iterator<Row> rows = Collections.emptyIterator();

            @Override
            public boolean hasNext() {
                while (!rows.hasNext() && tables.hasNext()) {
                    rows = tables.next().rows();
                }
                return rows.hasNext();
            }

            @Override
            public Row next() {
                if (!hasNext()) {
                    throw new NoSuchElementException();
                }
                return rows.next();
            }
        };
    }

    /** Returns the on-disk size of the live rows. */
    public long liveBytes() {
        return liveBytes;
    }

    /**
     * Returns the revision that a restore raised the store to (etcd's {@code --bump-revision}), or 0. No change has
     * this revision, but etcd writes a record for it, so hashes and backups must include one.
     */
    public long raisedRevision() {
        byte[] row = get(RowTypes.RAISED_REVISION, EMPTY);
        return row == null ? 0 : ByteBuffer.wrap(row).getLong();
    }

    /** Drops all tables except that of {@link #raisedRevision}, which reads of a replaced state may still need. */
    public void releaseTables() {
        types.keySet().removeIf(type -> type != RowTypes.RAISED_REVISION);
        pendingRewrite = null;
    }

    /** Lowers the rewrite thresholds, for tests with little data. */
    public void setRewriteThresholds(long obsoleteThreshold, int chunkBytes) {
        minObsoleteBytes = obsoleteThreshold;
        minChunkBytes = chunkBytes;
    }

    /** Adds the next chunk of the rewrite to a frame, starting a rewrite if one is due. */
    public void rewrite(Frame frame) {
        Iterator<Row> remaining = pendingRewrite;
        if (remaining == null) {
            if (obsoleteBytes <= Math.max(minObsoleteBytes, liveBytes)) {
                return;
            }
            remaining = all();
            frame.beginRowRewrite();
        }
        long end = frame.length() + (long) Math.clamp(frame.length(), minChunkBytes, MAX_CHUNK_BYTES);
        while (frame.length() < end && remaining.hasNext()) {
            Row row = remaining.next();
            byte[] body = get(row.type(), row.id()); // the iterator's copy may be stale
            if (body != null) {
                frame.row(row.type(), row.id(), body);
            }
        }
        pendingRewrite = remaining;
        if (!remaining.hasNext()) {
            frame.endRowRewrite();
            obsoleteBytes = 0;
            pendingRewrite = null;
        }
    }

    /** Removes the rows that do not match, and resets the count of obsolete bytes. */
    public void retain(Predicate<Row> filter) {
        all().forEachRemaining(row -> {
            if (!filter.test(row)) {
                remove(row.type(), row.id());
            }
        });
        obsoleteBytes = 0;
    }

    private static long bytes(byte[] id, byte[] body) {
        return (long) StoredRecord.HEADER_BYTES + id.length + body.length;
    }

    /** The default table: raw bodies, ordered by id as unsigned bytes. */
    private static final class SortedRows implements RowTable {
        private final int type;
        private final ConcurrentSkipListMap<byte[], byte[]> bodies =
                new ConcurrentSkipListMap<>(Arrays::compareUnsigned);

        SortedRows(int type) {
            this.type = type;
        }

        @Override
        public int type() {
            return type;
        }

        @Override
        public byte @Nullable [] get(byte[] id) {
            return bodies.get(id);
        }

        @Override
        public byte @Nullable [] put(byte[] id, byte[] body) {
            return bodies.put(id, body);
        }

        @Override
        public byte @Nullable [] remove(byte[] id) {
            return bodies.remove(id);
        }

        @Override
        public Iterator<Row> rows() {
            return bodies.entrySet().stream()
                    .map(entry -> new Row(type, entry.getKey(), entry.getValue()))
                    .iterator();
        }
    }
}
