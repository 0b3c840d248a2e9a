/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import static dev.nightjar.mvcc.read.PublishedState.UNKNOWN_COUNT;

import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyBytes;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.index.KeyScan;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.RecordType;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Executes one range query against the index: resolves its revision, counts its keys and finds their records. Not
 * thread-safe.
 *
 * <p>The index is scanned in chunks under its read lock, and records are read outside the lock. A scan of more than one
 * chunk pins its revision against compaction.
 *
 * <p>A scan stops at its limit if the count is available otherwise. At the newest revision the count comes from the
 * tree's counters. At a recent revision it is the newest count, corrected by the changes in the log since then.
 */
public final class RangeReader {

    /** Reading a change from the log costs about as much as visiting this many index entries. */
    private static final int ENTRIES_PER_LOG_READ = 2;

    /** The state that a query sees: the published one, or a write transaction's. Called with the read lock held. */
    public interface Source {

        /** Returns a lookup for all addresses that are currently in the index. */
        RecordStore.RecordReader records();

        long newestRevision();

        /** Returns the number of keys in a range at the newest revision, or {@link PublishedState#UNKNOWN_COUNT}. */
        int countNewest(byte[] from, byte @Nullable [] end);

        /** Returns the log up to the newest revision, or null if the newest changes are not in it yet. */
        RecordStore.@Nullable Snapshot log();
    }

    /** Receives the addresses that each chunk has collected. Called without the lock. */
    @FunctionalInterface
    interface ChunkHandler {
        /** Returns false to stop the scan. */
        boolean onChunk(KeyScan chunk, RecordStore.RecordReader records);
    }

    private final KeyIndex index;
    private final PublishedState published;
    private final Source source;
    private final RangeQuery query;

    // Options.
    private long viewRevision = Long.MAX_VALUE;
    private @Nullable Predicate<byte[]> changedKeys;
    private IndexScan.@Nullable KeyFilter keyFilter;
    private boolean needsCount = true;
    private long maxKeys = Long.MAX_VALUE;
    private boolean keepsPin;

    private byte @Nullable [] end;
    private long revision;
    private long count = UNKNOWN_COUNT;
    private boolean exceededMaxKeys;
    private volatile boolean pinned;

    /** Set while the count is still to be derived from the log. */
    private @Nullable NewestCount newestCount;

    private record NewestCount(RecordStore.Snapshot log, long revision, long count) {}

    public RangeReader(KeyIndex index, PublishedState published, Source source, RangeQuery query) {
        this.index = index;
        this.published = published;
        this.source = source;
        this.query = query;
    }

    /**
     * Reads through a {@code ReadView}.
     *
     * @param pinnedRevision this and later revisions are readable even if they have been compacted
     * @param changed keys to read at the revision after the query's; null for none
     */
    public RangeReader inView(long pinnedRevision, @Nullable Predicate<byte[]> changed) {
        viewRevision = pinnedRevision;
        changedKeys = changed;
        return this;
    }

    /** Filters the keys of a range in the index; null accepts all. A query for a single key is not filtered. */
    public RangeReader withKeyFilter(IndexScan.@Nullable KeyFilter filter) {
        keyFilter = filter;
        return this;
    }

    /** Skips counting the range. */
    RangeReader withoutCount() {
        needsCount = false;
        return this;
    }

    /** Makes {@link #scan} return immediately if it would, or might, visit more than this many keys. */
    public RangeReader withMaxKeys(long keys) {
        maxKeys = keys;
        return this;
    }

    /** Keeps the revision pinned after {@link #scan}, until {@link #unpin}. */
    RangeReader keepingPin() {
        keepsPin = true;
        return this;
    }

    RangeQuery query() {
        return query;
    }

    long revision() {
        return revision;
    }

    /** Returns the number of keys in the range, or {@link PublishedState#UNKNOWN_COUNT} if not yet counted. */
    long count() {
        return count;
    }

    public boolean exceededMaxKeys() {
        return exceededMaxKeys;
    }

    /** Returns whether the revision has been compacted or replaced since it was resolved. Thread-safe. */
    boolean isObsolete() {
        return published.isObsolete(revision);
    }

    /** Returns the pinned revision, or {@link ReadScope#NO_PIN}. Thread-safe. */
    long pinnedRevision() {
        return pinned ? revision : ReadScope.NO_PIN;
    }

    /** Executes a single-key query with a point lookup. */
    RangeResult readKey() {
        RecordStore.RecordReader records;
        long address;
        long stamp = index.lock().readLock();
        try {
            records = source.records();
            resolveRevision();
            address = index.find(query.key(), revision);
        } finally {
            index.lock().unlockRead(stamp);
        }
        if (address == 0 || query.countOnly()) {
            return new RangeResult(revision, address == 0 ? 0 : 1, false, List.of());
        }
        KvView view = new KvView(read(records, address));
        return new RangeResult(revision, 1, false, query.filter().accepts(view) ? List.of(view) : List.of());
    }

    /**
     * Visits the range in key order until the visitor returns false. The query should have no filter, sort or limit.
     */
    public void forEach(Predicate<KvView> visitor) {
        if (query.isSingleKey()) {
            for (KvView kv : readKey().kvs()) {
                var _ = visitor.test(kv);
            }
            return;
        }
        withoutCount().scan(Long.MAX_VALUE, (chunk, records) -> {
            for (int i = 0; i < chunk.size(); i++) {
                if (!visitor.test(new KvView(read(records, chunk.address(i))))) {
                    return false;
                }
            }
            return true;
        });
    }

    /** Scans the range and passes up to {@code limit} addresses to the handler. Counting continues beyond the limit. */
    void scan(long limit, ChunkHandler handler) {
        end = KeyBytes.upperBound(query.key(), query.end());
        boolean completed = false;
        try {
            KeyScan scan = scanChunks(limit, handler);
            if (isCountMissing()) {
                count = scan.count();
            }
            completed = true;
        } finally {
            if (!completed || !keepsPin) {
                unpin();
            }
        }
    }

    private KeyScan scanChunks(long limit, ChunkHandler handler) {
        KeyScan scan = null;
        boolean proceed;
        do {
            RecordStore.RecordReader records;
            long stamp = index.lock().readLock();
            try {
                records = source.records();
                if (scan == null) {
                    resolveRevision();
                    countFromTree();
                    scan = newScan(limit);
                    exceededMaxKeys = (count == UNKNOWN_COUNT ? Long.MAX_VALUE : Math.min(count, limit)) > maxKeys;
                    if (exceededMaxKeys) {
                        return scan;
                    }
                }
                if (!isFinished(scan)) {
                    scan.readChunk();
                }
                if (!pinned && (keepsPin || !isFinished(scan))) {
                    published.pin(revision);
                    pinned = true;
                }
            } finally {
                index.lock().unlockRead(stamp);
            }
            proceed = scan.size() == 0 || handler.onChunk(scan, records);
            scan.clear();
            countFromLog();
        } while (proceed && !isFinished(scan));
        return scan;
    }

    /** Returns a new scan of the range at the resolved revision. */
    KeyScan newScan(long limit) {
        KeyScan scan = new KeyScan(index, query.key(), end, revision, limit).withNextRevisionFor(changedKeys);
        scan.setFilter(keyFilter);
        return scan;
    }

    /** Reads the next chunk of a {@link #newScan} and returns the lookup for its addresses. */
    RecordStore.RecordReader readChunk(KeyScan scan) {
        long stamp = index.lock().readLock();
        try {
            RecordStore.RecordReader records = source.records();
            scan.readChunk();
            return records;
        } finally {
            index.lock().unlockRead(stamp);
        }
    }

    /** Releases the pinned revision, if any. */
    void unpin() {
        if (pinned) {
            pinned = false;
            published.unpin(revision);
        }
    }

    private void resolveRevision() {
        long newest = source.newestRevision();
        long compacted = published.compactedRevision();
        revision = query.revision() <= 0 ? newest : query.revision();
        if (revision > newest) {
            throw new FutureRevisionException();
        }
        if (revision < compacted && revision < viewRevision) {
            throw new RevisionCompactedException(compacted);
        }
    }

    /** Takes the count from the tree's counters, or prepares {@link #countFromLog} if that is cheaper than a scan. */
    private void countFromTree() {
        if (!needsCount || changedKeys != null) {
            return;
        }
        long newest = source.newestRevision();
        int keys = source.countNewest(query.key(), end);
        if (keys == UNKNOWN_COUNT) {
            return;
        }
        if (revision == newest) {
            count = keys;
        } else if (newest - revision < keys / ENTRIES_PER_LOG_READ) {
            RecordStore.Snapshot log = source.log();
            newestCount = log == null ? null : new NewestCount(log, newest, keys);
        }
    }

    /** Undoes the creates and deletes since the query's revision. Gives up once scanning the index is cheaper. */
    private void countFromLog() {
        NewestCount newest = newestCount;
        if (newest == null) {
            return;
        }
        newestCount = null;
        long[] delta = {0};
        long[] remainingReads = {newest.count / ENTRIES_PER_LOG_READ};
        long reached = newest.log.scan(revision + 1, newest.revision, change -> {
            boolean created = change.previousRevision() == 0;
            boolean deleted = change.type() == RecordType.TOMBSTONE;
            if ((created || deleted) && KeyBytes.isInRange(change.key(), query.key(), end)) {
                delta[0] += deleted ? -1 : 1;
            }
            return remainingReads[0]-- > 0;
        });
        if (reached > newest.revision) {
            count = newest.count - delta[0];
        }
    }

    private boolean isCountMissing() {
        return needsCount && count == UNKNOWN_COUNT;
    }

    private boolean isFinished(KeyScan scan) {
        return scan.isDone() || (scan.isFull() && !isCountMissing());
    }

    /** Returns the record at an address that was taken from the index together with {@code records}. */
    public static StoredRecord read(RecordStore.RecordReader records, long address) {
        StoredRecord record = records.read(address);
        if (record == null) {
            throw new IllegalStateException("no record at index address " + Long.toHexString(address));
        }
        return record;
    }
}
