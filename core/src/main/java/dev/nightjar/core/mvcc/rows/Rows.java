/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc.rows;

import dev.nightjar.core.storage.Frame;
import dev.nightjar.core.storage.StoredRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The small state beside the keys: for every type and id the latest body. The apply thread changes it; any thread
 * reads.
 *
 * <p>The log keeps every row ever written until it is told that none of them counts. When the void ones take more room
 * than the others, all that exist are written anew, some in each frame, as there may be a million:
 *
 * <pre>
 *   frames    … | rows | BEGUN a b | c' d | e RESET | …     c was changed meanwhile
 *                  void, once it is complete
 * </pre>
 */
public final class Rows {

    public static final int MAX_TYPE = 0xffff;

    /** Below it they are not worth the write. */
    public static final long MIN_VOID_BYTES = 1 << 20;

    /** What is written anew with one frame: as much again as it has, so that there is an end, but within limits. */
    static final int MIN_PIECE_BYTES = 16 << 10;

    static final int MAX_PIECE_BYTES = 1 << 20;

    private static final byte[] NOTHING = {};

    private final ConcurrentSkipListMap<Integer, RowTable> types = new ConcurrentSkipListMap<>();
    private long minVoidBytes = MIN_VOID_BYTES;
    private int minPieceBytes = MIN_PIECE_BYTES;
    private volatile long liveBytes;
    private long voidBytes;

    /** The rows that are still to be written anew; null while none are. Apply thread. */
    private @Nullable Iterator<Row> old;

    /** @param tables empty ones for types that are not to be kept just as they are */
    public Rows(RowTable... tables) {
        for (RowTable table : tables) {
            types.put(table.type(), table);
        }
    }

    public void put(int type, byte[] id, byte[] body) {
        byte[] before = types.computeIfAbsent(type, SortedRows::new).put(id, body);
        exchange(before == null ? 0 : bytes(id, before), bytes(id, body));
    }

    public void remove(int type, byte[] id) {
        RowTable rows = types.get(type);
        byte[] before = rows == null ? null : rows.remove(id);
        if (before != null) {
            exchange(bytes(id, before), 0);
            voidBytes += bytes(id, NOTHING);
        }
    }

    private void exchange(long gone, long come) {
        long live = liveBytes;
        liveBytes = live - gone + come;
        voidBytes += gone;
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

    /** Walks over all rows of all types, see {@link RowTable#rows}. */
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

    /** Bytes of the records of all rows that exist. */
    public long liveBytes() {
        return liveBytes;
    }

    /**
     * Returns the revision that a restore raised the store to (etcd's {@code --bump-revision}), or 0. No change has
     * this revision, but etcd writes a record for it, so hashes and backups must include one.
     */
    public long raisedRevision() {
        byte[] row = get(RowTypes.RAISED_REVISION, NOTHING);
        return row == null ? 0 : ByteBuffer.wrap(row).getLong();
    }

    /** Other limits than a server has: for tests, which have little data. */
    public void limits(long leastVoidBytes, int leastPieceBytes) {
        minVoidBytes = leastVoidBytes;
        minPieceBytes = leastPieceBytes;
    }

    /** Adds to a frame what is due of writing all rows anew. */
    public void rewrite(Frame frame) {
        Iterator<Row> rest = old;
        if (rest == null) {
            if (voidBytes <= Math.max(minVoidBytes, liveBytes)) {
                return;
            }
            rest = all();
            frame.rowsBegun();
        }
        long end = frame.length() + (long) Math.clamp(frame.length(), minPieceBytes, MAX_PIECE_BYTES);
        while (frame.length() < end && rest.hasNext()) {
            Row row = rest.next();
            byte[] body = get(row.type(), row.id()); // it may have changed since the walk came to it
            if (body != null) {
                frame.row(row.type(), row.id(), body);
            }
        }
        old = rest;
        if (!rest.hasNext()) {
            frame.rowsReset();
            voidBytes = 0;
            old = null;
        }
    }

    /** All rows have been read that were written anew: any other is void. */
    public void retain(Predicate<Row> writtenAnew) {
        all().forEachRemaining(row -> {
            if (!writtenAnew.test(row)) {
                remove(row.type(), row.id());
            }
        });
        voidBytes = 0;
    }

    private static long bytes(byte[] id, byte[] body) {
        return (long) StoredRecord.HEADER_BYTES + id.length + body.length;
    }

    /** Rows as they are, ascending by id (unsigned bytes). */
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
            Iterator<Map.Entry<byte[], byte[]>> entries = bodies.entrySet().iterator();
            return new Iterator<>() {
                @Override
                public boolean hasNext() {
                    return entries.hasNext();
                }

                @Override
                public Row next() {
                    Map.Entry<byte[], byte[]> entry = entries.next();
                    return new Row(type, entry.getKey(), entry.getValue());
                }
            };
        }
    }
}
