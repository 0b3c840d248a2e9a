/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import dev.nightjar.core.storage.RecordStore;
import dev.nightjar.core.storage.StoredRecord;
import dev.nightjar.core.storage.Varint;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The answer to a range of any length, without a copy of it: first measured, so that its length is known before the
 * first byte, then copied piece by piece from the mapped files. One thread at a time, except for
 * {@link #holdsCompaction}.
 *
 * <p>Order of the steps: all keys of the range at the revision, count, filter, sort, cut. {@link RangeWalk} finds the
 * keys; without filter and sort it ends at the limit.
 *
 * <pre>
 *   measure                 one walk; keeps the places if they are few, or have to be sorted
 *   copy, copy, copy ...    from the kept places; or by a second walk, at the same revision, which stays pinned until a
 *                           compaction passes: then the places that are left are kept, if there is memory for them
 *   close                   in any case
 * </pre>
 *
 * So memory does not grow with the number of keys, but for sorted answers, which have a budget. What is pinned keeps
 * compaction from forgetting what was superseded after it: whoever holds a cursor for long asks
 * {@link #holdsCompaction}. Without a pin only the mapped files are held.
 */
public final class RangeCursor implements LongRead {

    /** Places that are kept instead of a second walk: 128 KiB, about what the buffers of a long answer take. */
    public static final int KEPT_PLACES = 16384;

    /** Tag and length before a key-value. */
    public static final int MAX_HEAD_BYTES = 6;

    private static final byte TAG_KV = 0x12;

    private byte tag = TAG_KV;

    private final ReadScope scope;
    private final StoreState store;
    private final RangeReader.Source reader;
    private final RangeQuery query;
    private final RangeWalk walk;
    private final PlaceTables tables = new PlaceTables();
    private long[] kept = new long[64];
    private int[] lengths = {};
    private boolean keepsAll = true;
    private @Nullable SortedPlaces sorted;
    private RecordSource records;
    private long keys;
    private long bytes;
    private boolean more;
    private volatile boolean open;
    private ResponseBudget budget = ResponseBudget.UNLIMITED;
    /** Taken of the budget for places that are kept since a compaction has passed. */
    private long restBytes;

    // The key-value that is being copied.
    private @Nullable StoredRecord part;
    private int partAt;
    private int partEnd;

    /** How many of the next records may have been read ahead, and so verified, before a wait for the client. */
    private int staleRecords;

    private long copiedBytes;

    /** @param scope closed with the cursor */
    RangeCursor(ReadScope scope, RangeReader.Source reader, RangeQuery query) {
        this.scope = scope;
        this.store = scope.state();
        this.reader = reader;
        this.query = query;
        this.walk = new RangeWalk(store, reader, query);
        this.records = new RecordSource.Kept(tables, kept, 0, false);
    }

    /** See {@link RangeWalk#lookingAtMost}. */
    RangeCursor lookingAtMost(long maxKeys) {
        walk.lookingAtMost(maxKeys);
        return this;
    }

    boolean gaveUp() {
        return walk.gaveUp();
    }

    /** Finds and measures the whole answer. */
    RangeCursor measure(ResponseBudget answers) {
        budget = answers;
        boolean measured = false;
        try {
            if (query.countOnly()) {
                walk.run(0, (scan, addresses) -> true);
            } else if (query.isInKeyOrder()) {
                measureInKeyOrder();
            } else {
                measureSorted();
            }
            measured = true;
            open = true;
            return this;
        } finally {
            if (!measured) {
                close();
            }
        }
    }

    private void measureInKeyOrder() {
        long most = query.limit() > 0 ? query.limit() : Long.MAX_VALUE;
        walk.keepingPin();
        if (query.isFiltered()) {
            walk.run(Long.MAX_VALUE, (scan, addresses) -> addAccepted(scan, addresses, most));
        } else {
            walk.run(most, this::addAll);
            more = query.limit() > 0 && walk.count() > keys;
        }
        if (keepsAll) {
            walk.unpin();
            records = kept();
        } else {
            records = new RecordSource.Walked(store, reader, query, walk, keys);
        }
    }

    private boolean addAccepted(KeyScan scan, RecordStore.Places addresses, long most) {
        measure(scan, addresses);
        for (int i = 0; i < scan.size(); i++) {
            if (!query.filter().accepts(RangeWalk.record(addresses, scan.address(i)))) {
                continue;
            }
            if (keys == most) {
                more = true;
                break;
            }
            keep(scan, i, 1, addresses);
            bytes += fieldBytes(lengths[i]);
        }
        return true;
    }

    private boolean addAll(KeyScan scan, RecordStore.Places addresses) {
        measure(scan, addresses);
        int size = scan.size();
        long added = 0;
        for (int i = 0; i < size; i++) {
            added += fieldBytes(lengths[i]);
        }
        keep(scan, 0, size, addresses);
        bytes += added;
        return true;
    }

    /** Finds out the lengths of what a chunk has collected. */
    private void measure(KeyScan scan, RecordStore.Places addresses) {
        if (lengths.length < scan.size()) {
            lengths = new int[scan.size()];
        }
        scan.lengths(addresses, query.keysOnly(), lengths);
    }

    /** Counts keys, and keeps their places as long as there are few. */
    private void keep(KeyScan scan, int from, int count, RecordStore.Places addresses) {
        keepsAll &= keys + count <= KEPT_PLACES;
        if (keepsAll) {
            if (keys + count > kept.length) {
                long all = query.limit() > 0 ? Math.min(query.limit(), walk.count()) : walk.count();
                long expected = Math.max(all, 2L * kept.length);
                kept = Arrays.copyOf(kept, (int) Math.clamp(expected, keys + count, KEPT_PLACES));
            }
            scan.copyPlaces(from, count, kept, (int) keys);
            tables.add(addresses);
        }
        keys += count;
    }

    private void measureSorted() {
        SortedPlaces sort = new SortedPlaces(query, budget);
        sorted = sort;
        walk.run(Long.MAX_VALUE, (scan, addresses) -> {
            sort.add(scan, addresses);
            return true;
        });
        RecordSource all = sort.finish();
        for (StoredRecord record = all.next(); record != null; record = all.next()) {
            bytes += fieldBytes(all.length());
        }
        keys = sort.size();
        more = sort.seen() > keys;
        records = sort.source();
    }

    /**
     * Finds the first keys of the range, in key order: at most the limit, and few enough to come to about so many
     * bytes.
     */
    RangeCursor measurePiece(long targetBytes, boolean counts) {
        boolean measured = false;
        try {
            measureFirstKeys(targetBytes, counts);
            measured = true;
            return this;
        } finally {
            if (!measured) {
                close();
            }
        }
    }

    private void measureFirstKeys(long targetBytes, boolean counts) {
        long most = query.limit();
        if (most <= 0 || most > KEPT_PLACES) {
            throw new IllegalArgumentException("a piece of " + most + " keys");
        }
        boolean[] full = {false};
        RangeWalk counting = counts ? walk : walk.withoutCount();
        counting.run(query.countOnly() ? 0 : most + 1, (scan, addresses) -> {
            if (!full[0]) {
                measure(scan, addresses);
            }
            for (int i = 0; i < scan.size() && !full[0]; i++) {
                if (keys == most || bytes >= targetBytes) {
                    full[0] = true;
                } else {
                    bytes += fieldBytes(lengths[i]);
                    keep(scan, i, 1, addresses);
                }
            }
            return counts || !full[0];
        });
        more = full[0];
        records = kept();
    }

    private RecordSource kept() {
        return new RecordSource.Kept(tables, kept, (int) keys, query.keysOnly());
    }

    private static long fieldBytes(int length) {
        return 1 + Varint.size(length) + (long) length;
    }

    /** Has the key-values copied as another field than the one with number 2. */
    public RangeCursor withTag(byte newTag) {
        tag = newTag;
        return this;
    }

    /** The revision that is read. */
    public long revision() {
        return walk.revision();
    }

    /** Number of keys in the range, before filters and limit. */
    public long count() {
        return walk.count();
    }

    /** Whether the limit cuts keys off. */
    public boolean more() {
        return more;
    }

    /** Number of key-values in the answer. */
    public long keys() {
        return keys;
    }

    /** Bytes of all key-values of the answer, each as a field of the message. */
    @Override
    public long bytes() {
        return bytes;
    }

    /** The last key that is found; of an answer whose places are kept. */
    public byte[] lastKey() {
        return tables.read(kept[(int) keys - 1]).key();
    }

    /** All key-values with their values, in place of {@link #copy}: for answers that are small. */
    List<KvView> views() {
        List<KvView> views = new ArrayList<>((int) keys);
        for (StoredRecord record = records.next(); record != null; record = records.next()) {
            views.add(new KvView(record));
        }
        return views;
    }

    @Override
    public boolean isDone() {
        return copiedBytes == bytes;
    }

    /** Copies key-values as fields with number 2, or another one. */
    @Override
    public void copy(ByteBuffer target) {
        letCompactionPass();
        MemorySegment out = MemorySegment.ofBuffer(target);
        long end = out.byteSize();
        long at = copyPart(out, end);
        while (partAt == partEnd && end - at >= MAX_HEAD_BYTES && copiedBytes + at < bytes) {
            at = copyNext(out, at, end);
        }
        copiedBytes += at;
        staleRecords = RecordSource.Kept.AHEAD;
        target.position(target.position() + (int) at);
    }

    /** Copies what is left of a record that had no room in the piece before. */
    private long copyPart(MemorySegment out, long end) {
        StoredRecord record = part;
        if (record == null) {
            return 0;
        }
        int count = (int) Math.min(end, partEnd - partAt);
        MemorySegment.copy(record.memory(), record.bodyOffset() + partAt, out, 0, count);
        record.verifyBody(partAt, count);
        partAt += count;
        if (partAt == partEnd) {
            part = null;
        }
        return count;
    }

    /** Copies a record as far as there is room; notes what is left of it. */
    private long copyNext(MemorySegment out, long start, long end) {
        StoredRecord record = records.next();
        if (record == null) {
            throw new IllegalStateException("an answer came to fewer bytes than were measured");
        }
        int length = records.length();
        out.set(ValueLayout.JAVA_BYTE, start, tag);
        long at = Varint.write(out, start + 1, length);
        int count = (int) Math.min(end - at, length);
        MemorySegment.copy(record.memory(), record.bodyOffset(), out, at, count);
        if (staleRecords > 0 || !record.isVerifiedOnRead()) {
            record.verifyBody(0, count);
            staleRecords--;
        }
        if (count < length) {
            part = record;
            partAt = count;
            partEnd = length;
        }
        return at + count;
    }

    /** A compaction that waits for the revision can go on if there is memory for the places that are left. */
    private void letCompactionPass() {
        if (records instanceof RecordSource.Walked walked && store.hasPassed(walk.revision())) {
            long needed = walked.left() * Long.BYTES;
            if (budget.tryAcquire(needed)) {
                restBytes = needed;
                records = walked.keepRest();
                walk.unpin();
            }
        }
    }

    @Override
    public boolean holdsCompaction() {
        return open && (store.hasPassed(walk.revision()) || scope.holdsDeletedFiles());
    }

    @Override
    public void close() {
        open = false;
        walk.unpin();
        scope.close();
        budget.release(restBytes);
        restBytes = 0;
        SortedPlaces sort = sorted;
        if (sort != null) {
            sort.close();
        }
    }

    /** A read would take more memory than its budget has left. */
    public static final class ReadTooLargeException extends RuntimeException {

        private static final long serialVersionUID = 1;

        ReadTooLargeException() {
            super("no memory for a sorted read of so many keys", null, false, false);
        }
    }
}
