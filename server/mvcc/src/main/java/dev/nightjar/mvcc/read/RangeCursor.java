/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import dev.nightjar.mvcc.index.KeyScan;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import dev.nightjar.mvcc.storage.Varint;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Streams the key-values of a range of any size from the mapped segments, without materializing them on the heap. Must
 * be closed. Not thread-safe, except for {@link #retention}.
 *
 * <p>A gRPC message starts with its length, so a cursor works in two passes. Opening it scans the index to count,
 * filter, sort and limit the keys and to compute the response size. {@link #copy} then produces the bytes, in one of
 * two ways:
 *
 * <ul>
 *   <li>From the addresses buffered by the first pass, if they are few or had to be sorted. Such a cursor holds only
 *       the mapped segments.
 *   <li>By scanning the index again at the pinned revision, in constant memory. If compaction reaches that revision,
 *       the cursor buffers its remaining addresses and releases the pin, provided that the budget allows it.
 * </ul>
 */
public final class RangeCursor implements ChunkedRead {

    /** Up to this many addresses (128 KiB) are buffered to avoid a second scan. */
    public static final int MAX_BUFFERED_KEYS = 16384;

    /** Maximum size of the protobuf tag and length that precede a key-value. */
    public static final int MAX_FIELD_HEADER_BYTES = 6;

    /** Peak memory per sorted key: sort key, address, two merge sort indices and a share of the output arrays. */
    public static final int SORT_ENTRY_BYTES = 8 + 8 + 4 + 4 + 4;

    /** Buffered records are looked up in groups of this size, so that their cache misses overlap. */
    private static final int READ_AHEAD = 16;

    /** The tag of {@code RangeResponse.kvs}. */
    private static final byte TAG_KVS = 0x12;

    private final RangeReader reader;
    private final RangeQuery query;
    private final ResponseBudget budget;

    /** Closed with the cursor; null if the records belong to a scope of the caller. */
    private final @Nullable ReadScope scope;

    /**
     * The snapshots of the log that buffered addresses were collected from, newest first; usually just one. Segments
     * can be merged between chunks, so no single snapshot has every address. Addresses are never reused, so any
     * snapshot that has one is correct.
     */
    private final List<RecordStore.RecordReader> logs = new ArrayList<>(1);

    private long chargedBytes;
    private byte tag = TAG_KVS;

    // Results of the first pass.
    private long[] addresses = new long[64];
    private int[] chunkLengths = {};
    private boolean allBuffered = true;
    private long keys;
    private long bytes;
    private boolean more;

    // Progress of the second pass.
    private RecordIterator records;
    private long copiedBytes;
    private @Nullable StoredRecord partial;
    private int partialOffset;
    private int partialLength;

    /** How many of the next records may have been verified before the last pause, and must be verified again. */
    private int staleRecords;

    private RangeCursor(RangeReader reader, @Nullable ReadScope scope, ResponseBudget budget) {
        this.reader = reader;
        this.query = reader.query();
        this.scope = scope;
        this.budget = budget;
        this.records = new BufferedRecords(addresses, 0);
    }

    /** Opens a cursor over the whole result. Takes ownership of the scope, even if it fails. */
    public static RangeCursor open(RangeReader reader, @Nullable ReadScope scope, ResponseBudget budget) {
        RangeCursor cursor = new RangeCursor(reader, scope, budget);
        cursor.runOrClose(cursor::measure);
        return cursor;
    }

    /** Opens a cursor as described at {@code StoreReader.chunkCursor}. Takes ownership of the scope, even if it fails. */
    public static RangeCursor openChunk(RangeReader reader, ReadScope scope, long targetBytes, boolean withCount) {
        RangeCursor cursor = new RangeCursor(reader, scope, ResponseBudget.UNLIMITED);
        cursor.runOrClose(() -> cursor.measureChunk(targetBytes, withCount));
        return cursor;
    }

    /** Materializes a small result, which is valid as long as the reader's source. */
    public static RangeResult readAll(RangeReader reader) {
        if (reader.query().isSingleKey()) {
            return reader.readKey();
        }
        try (RangeCursor cursor = open(reader, null, ResponseBudget.UNLIMITED)) {
            List<KvView> kvs = new ArrayList<>((int) cursor.keys);
            for (StoredRecord record = cursor.records.next(); record != null; record = cursor.records.next()) {
                kvs.add(new KvView(record));
            }
            return new RangeResult(cursor.revision(), cursor.count(), cursor.more, kvs);
        }
    }

    /** Sets the protobuf tag that precedes each key-value. The default is that of {@code RangeResponse.kvs}. */
    public RangeCursor withTag(byte newTag) {
        tag = newTag;
        return this;
    }

    /** Returns the revision that is read. */
    public long revision() {
        return reader.revision();
    }

    /** Returns the number of keys in the range, before filters and limit. */
    public long count() {
        return reader.count();
    }

    /** Returns whether the limit truncated the result. */
    public boolean more() {
        return more;
    }

    /** Returns the number of key-values in the result. */
    public long keys() {
        return keys;
    }

    /** Returns the encoded size of all key-values, including their tags and lengths. */
    @Override
    public long bytes() {
        return bytes;
    }

    /** Returns the last key of a non-empty cursor opened by {@code StoreReader.chunkCursor}. */
    public byte[] lastKey() {
        return read(addresses[(int) keys - 1]).key();
    }

    /**
     * Returns the encoded size of the next key-values of a sorted result, up to and including the one that reaches
     * {@code targetBytes}. A {@link #copy} into a buffer of exactly that size transfers those key-values.
     *
     * @throws IllegalStateException if the addresses are not buffered, or the previous copy ended inside a key-value
     */
    public long nextChunkBytes(long targetBytes) {
        if (partial != null || !(records instanceof BufferedRecords buffered)) {
            throw new IllegalStateException("the cursor is not at a buffered key-value");
        }
        return buffered.peekBytes(targetBytes);
    }

    @Override
    public boolean isDone() {
        return copiedBytes == bytes;
    }

    @Override
    public Retention retention() {
        long pinned = reader.pinnedRevision();
        return scope == null ? Retention.NONE : scope.retention(pinned, pinned);
    }

    @Override
    public void close() {
        reader.unpin();
        if (scope != null) {
            scope.close();
        }
        budget.release(chargedBytes);
        chargedBytes = 0;
    }

    // ---- first pass

    private void runOrClose(Runnable pass) {
        boolean completed = false;
        try {
            pass.run();
            completed = true;
        } finally {
            if (!completed) {
                close();
            }
        }
    }

    private void measure() {
        long limit = query.limit() > 0 ? query.limit() : Long.MAX_VALUE;
        if (query.countOnly()) {
            reader.scan(0, (_, _) -> true);
        } else if (query.isInKeyOrder()) {
            measureInKeyOrder(limit);
        } else {
            measureSorted(limit);
        }
    }

    private void measureInKeyOrder(long limit) {
        if (query.isFiltered()) {
            reader.keepingPin().scan(Long.MAX_VALUE, (chunk, log) -> addMatching(chunk, log, limit));
        } else {
            reader.keepingPin().scan(limit, this::addAll);
            more = query.limit() > 0 && reader.count() > keys;
        }
        if (allBuffered) {
            reader.unpin();
            records = new BufferedRecords(addresses, (int) keys);
        } else {
            records = new ScannedRecords();
        }
    }

    private void measureSorted(long limit) {
        Sorter sorter = new Sorter(limit);
        reader.scan(Long.MAX_VALUE, sorter::add);
        long[] sorted = sorter.finish();
        RecordIterator all = new BufferedRecords(sorted, sorted.length);
        while (all.next() != null) {
            bytes += fieldBytes(all.length());
        }
        keys = sorted.length;
        more = sorter.matched > keys;
        records = new BufferedRecords(sorted, sorted.length);
    }

    private void measureChunk(long targetBytes, boolean withCount) {
        long limit = query.limit();
        if (limit <= 0 || limit > MAX_BUFFERED_KEYS) {
            throw new IllegalArgumentException("invalid chunk limit " + limit);
        }
        (withCount ? reader : reader.withoutCount()).scan(query.countOnly() ? 0 : limit + 1, (chunk, log) -> {
            if (!more) {
                loadLengths(chunk, log);
            }
            for (int i = 0; i < chunk.size() && !more; i++) {
                if (keys == limit || bytes >= targetBytes) {
                    more = true;
                } else {
                    add(chunk, i, 1, log);
                }
            }
            return withCount || !more;
        });
        records = new BufferedRecords(addresses, (int) keys);
    }

    private boolean addAll(KeyScan chunk, RecordStore.RecordReader log) {
        loadLengths(chunk, log);
        add(chunk, 0, chunk.size(), log);
        return true;
    }

    private boolean addMatching(KeyScan chunk, RecordStore.RecordReader log, long limit) {
        loadLengths(chunk, log);
        for (int i = 0; i < chunk.size(); i++) {
            if (query.filter().accepts(RangeReader.read(log, chunk.address(i)))) {
                if (keys == limit) {
                    more = true;
                    break;
                }
                add(chunk, i, 1, log);
            }
        }
        return true;
    }

    private void loadLengths(KeyScan chunk, RecordStore.RecordReader log) {
        if (chunkLengths.length < chunk.size()) {
            chunkLengths = new int[chunk.size()];
        }
        chunk.lengths(log, query.keysOnly(), chunkLengths);
    }

    /** Adds keys of a chunk to the result, buffering their addresses while all of them fit. */
    private void add(KeyScan chunk, int from, int count, RecordStore.RecordReader log) {
        long addedBytes = 0;
        for (int i = from; i < from + count; i++) {
            addedBytes += fieldBytes(chunkLengths[i]);
        }
        allBuffered &= keys + count <= MAX_BUFFERED_KEYS;
        if (allBuffered) {
            if (keys + count > addresses.length) {
                long total = query.limit() > 0 ? Math.min(query.limit(), reader.count()) : reader.count();
                long expected = Math.max(total, 2L * addresses.length);
                addresses = Arrays.copyOf(addresses, (int) Math.clamp(expected, keys + count, MAX_BUFFERED_KEYS));
            }
            chunk.copyAddresses(from, count, addresses, (int) keys);
            addLog(log);
        }
        keys += count;
        bytes += addedBytes;
    }

    @SuppressWarnings("ReferenceEquality") // an unchanged snapshot is the same object
    private void addLog(RecordStore.RecordReader log) {
        if (logs.isEmpty() || logs.getFirst() != log) {
            logs.addFirst(log);
        }
    }

    private StoredRecord read(long address) {
        for (RecordStore.RecordReader log : logs) {
            StoredRecord record = log.read(address);
            if (record != null) {
                return record;
            }
        }
        throw new IllegalStateException("no record at index address " + Long.toHexString(address));
    }

    private static long fieldBytes(int length) {
        return 1 + Varint.size(length) + (long) length;
    }

    private int encodedLength(StoredRecord record) {
        return query.keysOnly() ? record.prefixLength() : record.bodyLength();
    }

    private boolean tryCharge(long amount) {
        boolean acquired = budget.tryAcquire(amount);
        if (acquired) {
            chargedBytes += amount;
        }
        return acquired;
    }

    // ---- second pass

    @Override
    public void copy(ByteBuffer target) {
        unblockCompaction();
        MemorySegment out = MemorySegment.ofBuffer(target);
        long end = out.byteSize();
        long offset = copyPartial(out, end);
        while (partial == null && end - offset >= MAX_FIELD_HEADER_BYTES && copiedBytes + offset < bytes) {
            offset = copyNext(out, offset, end);
        }
        copiedBytes += offset;
        staleRecords = READ_AHEAD;
        target.position(target.position() + (int) offset);
    }

    /** Continues with the record that did not fit in the previous chunk and returns the bytes copied. */
    private long copyPartial(MemorySegment out, long end) {
        StoredRecord record = partial;
        if (record == null) {
            return 0;
        }
        int count = (int) Math.min(end, partialLength - partialOffset);
        record.loadBody(partialOffset, count);
        MemorySegment.copy(record.memory(), record.bodyOffset() + partialOffset, out, 0, count);
        record.verifyBody(partialOffset, count);
        partialOffset += count;
        if (partialOffset == partialLength) {
            partial = null;
        }
        return count;
    }

    /** Copies as much of the next record as fits and returns the offset after it. */
    private long copyNext(MemorySegment out, long start, long end) {
        StoredRecord record = records.next();
        if (record == null) {
            throw new IllegalStateException("the result is shorter than measured");
        }
        int length = records.length();
        out.set(ValueLayout.JAVA_BYTE, start, tag);
        long offset = Varint.write(out, start + 1, length);
        int count = (int) Math.min(end - offset, length);
        record.loadBody(0, count);
        MemorySegment.copy(record.memory(), record.bodyOffset(), out, offset, count);
        if (staleRecords > 0 || !record.isVerifiedOnRead()) {
            record.verifyBody(0, count);
            staleRecords--;
        }
        if (count < length) {
            partial = record;
            partialOffset = count;
            partialLength = length;
        }
        return offset + count;
    }

    /** Trades the pin for a buffer of the remaining addresses if a compaction is waiting for it. */
    private void unblockCompaction() {
        if (records instanceof ScannedRecords scanned
                && reader.isObsolete()
                && budget.usedBytes() + scanned.remaining * Long.BYTES
                        <= budget.limitBytes() / 4 // the rest is for sorts
                && tryCharge(scanned.remaining * Long.BYTES)) {
            records = scanned.bufferRemaining();
            reader.unpin();
        }
    }

    /** Thrown when sorting a range needs more memory than its budget has available. */
    public static final class ReadTooLargeException extends RuntimeException {

        private static final long serialVersionUID = 1;

        private final boolean permanent;

        ReadTooLargeException(boolean permanent) {
            super("not enough memory to sort the range", null, false, false);
            this.permanent = permanent;
        }

        /** Returns whether the sort would fail even if nothing else used memory. */
        public boolean isPermanent() {
            return permanent;
        }
    }

    /** The records of the result, in order. */
    private interface RecordIterator {

        /** Returns the next record, or null at the end. */
        @Nullable
        StoredRecord next();

        /** Returns how many bytes of the last returned record belong in the response. */
        int length();
    }

    /** Iterates over buffered addresses. */
    private final class BufferedRecords implements RecordIterator {

        private final long[] buffer;
        private final int size;
        private final StoredRecord[] group = new StoredRecord[READ_AHEAD];
        private final int[] lengths = new int[READ_AHEAD];
        private int resolved;
        private int groupSize;
        private int next;

        BufferedRecords(long[] buffer, int size) {
            this.buffer = buffer;
            this.size = size;
        }

        @Override
        public @Nullable StoredRecord next() {
            return next == groupSize && !readAhead() ? null : group[next++];
        }

        private boolean readAhead() {
            next = 0;
            groupSize = Math.min(READ_AHEAD, size - resolved);
            for (int i = 0; i < groupSize; i++) {
                group[i] = read(buffer[resolved + i]);
            }
            for (int i = 0; i < groupSize; i++) {
                lengths[i] = encodedLength(group[i]);
            }
            resolved += groupSize;
            return groupSize > 0;
        }

        long peekBytes(long targetBytes) {
            long sum = 0;
            for (int i = resolved - groupSize + next; i < size && sum < targetBytes; i++) {
                sum += fieldBytes(encodedLength(read(buffer[i])));
            }
            return sum;
        }

        @Override
        public int length() {
            return lengths[next - 1];
        }
    }

    /** Scans the index a second time, at the pinned revision. */
    private final class ScannedRecords implements RecordIterator {

        private final KeyScan scan = reader.newScan(Long.MAX_VALUE);
        private RecordStore.@Nullable RecordReader log;
        private long remaining = keys;
        private int next;
        private int length;

        @Override
        public @Nullable StoredRecord next() {
            while (remaining > 0) {
                if (log == null || next == scan.size()) {
                    if (scan.isDone()) {
                        throw new IllegalStateException("a pinned range lost " + remaining + " keys");
                    }
                    scan.clear();
                    next = 0;
                    log = reader.readChunk(scan);
                    continue;
                }
                StoredRecord record = RangeReader.read(log, scan.address(next++));
                if (query.filter().accepts(record)) {
                    remaining--;
                    length = encodedLength(record);
                    return record;
                }
            }
            return null;
        }

        @Override
        public int length() {
            return length;
        }

        /** Finishes the scan now, so that the revision need not stay pinned. */
        BufferedRecords bufferRemaining() {
            long[] buffer = new long[Math.toIntExact(remaining)];
            for (int i = 0; next() != null; i++) {
                buffer[i] = scan.address(next - 1);
                addLog(Objects.requireNonNull(log));
            }
            return new BufferedRecords(buffer, buffer.length);
        }
    }

    /**
     * Sorts addresses by a 64-bit sort key, in memory charged to the cursor's budget. For a query with a limit, the
     * buffer is sorted and truncated whenever it fills up with twice that many entries.
     */
    private final class Sorter {

        private static final int INITIAL_CAPACITY = 1024;

        private final long limit;
        private long[] sortKeys = new long[INITIAL_CAPACITY];
        private long[] buffer = new long[INITIAL_CAPACITY];
        private int size;

        /** Keys that passed the filter, including truncated ones. */
        private long matched;

        Sorter(long limit) {
            this.limit = limit;
        }

        /** Adds a chunk. Chunks arrive in key order, which the stable sort uses to break ties. */
        boolean add(KeyScan chunk, RecordStore.RecordReader log) {
            addLog(log);
            for (int i = 0; i < chunk.size(); i++) {
                KvView view = new KvView(RangeReader.read(log, chunk.address(i)));
                if (query.filter().accepts(view)) {
                    if (size == buffer.length) {
                        truncateOrGrow();
                    }
                    sortKeys[size] = sortKey(view);
                    buffer[size++] = chunk.address(i);
                    matched++;
                }
            }
            return true;
        }

        /** Returns the sorted addresses up to the limit, and releases the memory that only sorting needed. */
        long[] finish() {
            int[] order = sortedIndices();
            sortKeys = new long[0];
            size = (int) Math.min(size, limit);
            buffer = permute(buffer, order, size);
            long excessBytes = Math.max(0, chargedBytes - (long) size * Long.BYTES);
            budget.release(excessBytes);
            chargedBytes -= excessBytes;
            return buffer;
        }

        private long sortKey(KvView view) {
            return switch (query.sort().target()) {
                case KEY -> matched;
                case VERSION -> view.version();
                case CREATE -> view.createRevision();
                case MOD -> view.modRevision();
                case VALUE -> view.valueHead();
            };
        }

        private void truncateOrGrow() {
            if (limit <= size / 2) {
                int[] order = sortedIndices();
                size = (int) limit;
                buffer = permute(buffer, order, buffer.length);
                sortKeys = permute(sortKeys, order, sortKeys.length);
                return;
            }
            int capacity = Math.addExact(size, size);
            long addedBytes = (long) size * SORT_ENTRY_BYTES;
            if (!tryCharge(addedBytes)) {
                throw new ReadTooLargeException(chargedBytes + addedBytes > budget.maxBytes());
            }
            sortKeys = Arrays.copyOf(sortKeys, capacity);
            buffer = Arrays.copyOf(buffer, capacity);
        }

        /** Returns a new array that holds the first {@link #size} values in the given order. */
        private long[] permute(long[] values, int[] order, int capacity) {
            long[] result = new long[capacity];
            for (int i = 0; i < size; i++) {
                result[i] = values[order[i]];
            }
            return result;
        }

        /** A stable bottom-up merge sort; the JDK cannot sort primitives with a comparator. */
        private int[] sortedIndices() {
            int[] from = new int[size];
            int[] to = new int[size];
            Arrays.setAll(from, i -> i);
            for (int run = 1; run > 0 && run < size; run *= 2) {
                for (long start = 0; start < size; start += 2L * run) {
                    merge(from, to, (int) start, run);
                }
                int[] swap = from;
                from = to;
                to = swap;
            }
            return from;
        }

        private void merge(int[] from, int[] to, int start, int run) {
            int middle = (int) Math.min(size, (long) start + run);
            int end = (int) Math.min(size, (long) start + 2L * run);
            int left = start;
            int right = middle;
            for (int i = start; i < end; i++) {
                boolean takeLeft = left < middle && (right == end || compare(from[left], from[right]) <= 0);
                to[i] = takeLeft ? from[left++] : from[right++];
            }
        }

        private int compare(int a, int b) {
            int order = Long.compare(sortKeys[a], sortKeys[b]);
            if (order == 0 && query.sort().target() == RangeQuery.SortTarget.VALUE) {
                order = new KvView(read(buffer[a])).compareValue(new KvView(read(buffer[b])));
            }
            return query.sort().order() == RangeQuery.SortOrder.DESCEND ? -order : order;
        }
    }
}
