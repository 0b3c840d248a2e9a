/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The records of an answer, in its order. One thread at a time.
 *
 * <p>Either the places are kept, or the index is walked once more at the pinned revision: then memory does not grow
 * with the number of keys.
 */
sealed interface RecordSource {

    /** The next record, null at the end. */
    @Nullable
    StoredRecord next();

    /**
     * What the record that came last takes in the answer, in bytes: its body, without the value if only keys are
     * wanted.
     */
    int length();

    /** Records at places that are kept. */
    final class Kept implements RecordSource {
        /**
         * Records that are looked up and measured together, before the first is copied: so the processor fetches them
         * side by side, and none waits for another to come into the cache. That halves what a long range costs.
         */
        static final int AHEAD = 16;

        private final PlaceTables tables;
        private final long[] addresses;
        private final int size;
        private final boolean keysOnly;
        private final StoredRecord[] records = new StoredRecord[AHEAD];
        private final int[] lengths = new int[AHEAD];
        /** Places that have been looked up. */
        private int seen;

        private int count;
        private int next;

        Kept(PlaceTables tables, long[] addresses, int size, boolean keysOnly) {
            this.tables = tables;
            this.addresses = addresses;
            this.size = size;
            this.keysOnly = keysOnly;
        }

        @Override
        public @Nullable StoredRecord next() {
            if (next == count && !readAhead()) {
                return null;
            }
            return records[next++];
        }

        private boolean readAhead() {
            next = 0;
            count = Math.min(AHEAD, size - seen);
            for (int i = 0; i < count; i++) {
                records[i] = tables.read(addresses[seen + i]);
            }
            for (int i = 0; i < count; i++) {
                lengths[i] = keysOnly ? records[i].prefixLength() : records[i].bodyLength();
            }
            seen += count;
            return count > 0;
        }

        @Override
        public int length() {
            return lengths[next - 1];
        }
    }

    /** Records that are found by a walk in the order of keys; the revision stays pinned meanwhile. */
    final class Walked implements RecordSource {
        private final StoreState store;
        private final RangeReader.Source source;
        private final RangeQuery query;
        private final KeyScan scan;
        private long left;
        private int length;
        private int at;
        private RecordStore.@Nullable Places addresses;

        /** @param keys what the answer has */
        Walked(StoreState store, RangeReader.Source source, RangeQuery query, RangeWalk first, long keys) {
            this.store = store;
            this.source = source;
            this.query = query;
            this.scan = KeyScan.addresses(query.key(), first.end(), first.revision(), Long.MAX_VALUE, source.changed());
            this.left = keys;
        }

        @Override
        public @Nullable StoredRecord next() {
            while (left > 0) {
                RecordStore.Places current = addresses;
                if (current == null || at == scan.size()) {
                    if (scan.isDone()) {
                        throw new IllegalStateException("a pinned range has become shorter by " + left + " keys");
                    }
                    readChunk();
                    continue;
                }
                StoredRecord record = RangeWalk.record(current, scan.address(at++));
                if (query.filter().accepts(record)) {
                    left--;
                    length = query.keysOnly() ? record.prefixLength() : record.bodyLength();
                    return record;
                }
            }

            return null;
        }

        @Override
        public int length() {
            return length;
        }

        /** Records that have not come yet. */
        long left() {
            return left;
        }

        /** Walks to the end now, and keeps the places that are left: then the revision need not stay pinned. */
        Kept keepRest() {
            PlaceTables tables = new PlaceTables();
            long[] rest = new long[Math.toIntExact(left)];
            for (int i = 0; next() != null; i++) {
                rest[i] = scan.address(at - 1);
                tables.add(Objects.requireNonNull(addresses));
            }
            return new Kept(tables, rest, rest.length, query.keysOnly());
        }

        private void readChunk() {
            scan.clear();
            at = 0;
            RecordStore.Places current;
            long stamp = store.lock().readLock();
            try {
                current = source.addresses();
                scan.readChunk(store.index());
            } finally {
                store.lock().unlockRead(stamp);
            }
            addresses = current;
        }
    }
}
