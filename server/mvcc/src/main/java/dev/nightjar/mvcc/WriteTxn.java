/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyBytes;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.index.KeyScan;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.PublishedState;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeReader;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.Frame;
import dev.nightjar.mvcc.storage.Frame.RecordFields;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A write transaction. All its changes share one main revision and have consecutive sub-revisions from 0. Confined to
 * the apply thread, which must {@link #end} it before beginning another.
 *
 * <p>There is no rollback, so callers validate a request before they write. Key-values read through the transaction are
 * valid until it ends.
 */
public final class WriteTxn {

    private final WriteBatch batch;
    private final KeyIndex index;
    private final PublishedState published;
    private final RevisionTimes times;
    private final long baseRevision;
    private final long millis;
    private final RecordFields fields = new RecordFields();
    private int nextSub;
    private byte[] previousKey = {};
    private long previousWord;
    private long previousAddress;
    private boolean ended;

    WriteTxn(WriteBatch batch, KeyIndex index, PublishedState published, RevisionTimes times, Stamp proposed) {
        this.batch = batch;
        this.index = index;
        this.published = published;
        this.times = times;
        this.baseRevision = batch.beginTransaction();
        Stamp stamp = times.next(proposed);
        this.millis = stamp.millis();
        fields.stamp = stamp.encode();
    }

    /** Returns the revision before this transaction. */
    public long baseRevision() {
        return baseRevision;
    }

    /** Returns whether the transaction has changed any key. */
    public boolean hasChanges() {
        return nextSub > 0;
    }

    /** Returns the revision that this transaction sees: the base revision, plus one once it has changed a key. */
    public long revision() {
        return hasChanges() ? baseRevision + 1 : baseRevision;
    }

    /** Returns the newest value of a key, including this transaction's writes, or null if the key does not exist. */
    public @Nullable KvView get(byte[] key) {
        List<KvView> found = range(RangeQuery.of(key)).kvs();
        return found.isEmpty() ? null : found.getFirst();
    }

    /**
     * Reads a range. A query without a revision sees this transaction's writes.
     *
     * @throws RevisionCompactedException if the revision has been compacted
     * @throws FutureRevisionException if the revision is above {@link #revision}
     */
    public RangeResult range(RangeQuery query) {
        return RangeCursor.readAll(new RangeReader(index, published, new TxnSource(), query));
    }

    /** Visits the keys of a range in key order, in constant memory, until the visitor returns false. */
    public void forEach(RangeQuery query, Predicate<KvView> visitor) {
        new RangeReader(index, published, new TxnSource(), query).forEach(visitor);
    }

    /** Like {@link #forEach} at the newest revision, but from the index, so that it does not wait for the disk. */
    public void forEachVersion(RangeQuery query, Predicate<KeyVersion> visitor) {
        List<Supplier<KeyVersion>> chunk = new ArrayList<>();
        IndexScan scan = new IndexScan(index, query.key(), KeyBytes.upperBound(query.key(), query.end())) {
            @Override
            protected void visit(Entry entry) {
                if (!ChangeWord.isTombstone(entry.word())) {
                    chunk.add(versionOf(entry));
                }
            }
        };
        while (!scan.isDone()) {
            scan.lockAndReadChunk();
            for (Supplier<KeyVersion> version : chunk) {
                if (!visitor.test(version.get())) {
                    return;
                }
            }
            chunk.clear();
        }
    }

    /** A saturated version is only in the record, which must be read after the index lock is released. */
    private Supplier<KeyVersion> versionOf(IndexScan.Entry entry) {
        if (entry.version() == KeyIndex.SATURATED_VERSION) {
            byte[] key = entry.key();
            return () -> KeyVersion.of(Objects.requireNonNull(get(key)));
        }
        var version = new KeyVersion(
                entry.createRevision(), ChangeWord.revision(entry.word()), Integer.toUnsignedLong(entry.version()));
        return () -> version;
    }

    /**
     * Writes a key. Its old state is available from {@link #previous} and {@link #previousLease} until the next write.
     *
     * @param key not empty; retained, so it must not be modified afterwards
     * @param value the bytes from position to limit, which are copied without moving the position
     * @param lease 0 for none
     */
    public void put(byte[] key, ByteBuffer value, long lease) {
        Frame frame = beginWrite(key);
        long revision = baseRevision + 1;
        long stamp = index.lock().writeLock();
        try {
            index.put(key, ChangeWord.put(revision, lease != 0), frame.nextAddress());
            onIndexUpdated(key);
            fields.createRevision = index.createRevision();
            fields.version = Integer.toUnsignedLong(index.version());
            fields.lease = lease;
            index.setLength(Frame.putLength(fields, key, value.remaining()));
        } finally {
            index.lock().unlockWrite(stamp);
        }
        if (index.version() == KeyIndex.SATURATED_VERSION) {
            fields.version = batch.readPrevious(key, revision, previousAddress).version() + 1;
        }
        long address = frame.nextAddress();
        frame.put(fields, key, value);
        batch.addChange(fields, false, key, address, previousAddress);
        nextSub++;
    }

    /** Returns the key-value that the last {@link #put} replaced, or null if it created the key. */
    public @Nullable KvView previous() {
        return previousAddress == 0 ? null : batch.readPrevious(previousKey, baseRevision + 1, previousAddress);
    }

    /** Returns whether the key of the last {@link #put} had a lease before. */
    public boolean hadLease() {
        return ChangeWord.isLeased(previousWord);
    }

    /** Returns the lease that the key of the last {@link #put} had before, or 0. Reads a record only if it had one. */
    public long previousLease() {
        return ChangeWord.isLeased(previousWord)
                ? batch.readPrevious(previousKey, baseRevision + 1, previousAddress)
                        .lease()
                : 0;
    }

    /**
     * Returns an upper bound on the bytes that deleting a range would write.
     *
     * @param end as in {@link RangeQuery}
     * @param maxBytes counting stops once the total exceeds this
     */
    public long deleteBytes(byte[] key, byte[] end, long maxBytes) {
        if (end.length == 0) {
            return tombstoneBytes(key);
        }
        KeyScan scan = scanKeys(key, end, revision());
        long bytes = 0;
        while (!scan.isDone() && bytes <= maxBytes) {
            scan.clear();
            scan.lockAndReadChunk();
            for (int i = 0; i < scan.size(); i++) {
                bytes += tombstoneBytes(scan.key(i));
            }
        }
        return bytes;
    }

    /** Returns the bytes that deleting one key writes. */
    public long tombstoneBytes(byte[] key) {
        return (long) Frame.TOMBSTONE_BYTES + fields.stamp.length + key.length;
    }

    /** Deletes all keys in a range; {@code end} is as in {@link RangeQuery}. */
    public DeleteResult delete(byte[] key, byte[] end) {
        DeleteResult result = new DeleteResult(batch);
        KeyScan scan = scanKeys(key, end, baseRevision + 1);
        while (!scan.isDone()) {
            scan.lockAndReadChunk();
            for (int i = 0; i < scan.size(); i++) {
                long address = deleteOne(scan.key(i));
                result.add(batch.frame(), address, previousWord);
            }
            scan.clear();
        }
        previousWord = 0;
        previousAddress = 0;
        return result;
    }

    /** Deletes a key that is known to exist. */
    public void deleteExisting(byte[] key) {
        var _ = deleteOne(key);
    }

    private KeyScan scanKeys(byte[] key, byte[] end, long revision) {
        return new KeyScan(index, key, KeyBytes.upperBound(key, end), revision, Long.MAX_VALUE).withKeys();
    }

    /** Deletes one key and returns the address of its tombstone. */
    private long deleteOne(byte[] key) {
        Frame frame = beginWrite(key);
        long revision = baseRevision + 1;
        long stamp = index.lock().writeLock();
        try {
            index.delete(key, revision, frame.nextAddress());
            onIndexUpdated(key);
        } finally {
            index.lock().unlockWrite(stamp);
        }
        long address = frame.nextAddress();
        frame.tombstone(fields, key);
        batch.addChange(fields, true, key, address, previousAddress);
        nextSub++;
        return address;
    }

    private Frame beginWrite(byte[] key) {
        if (ended || key.length == 0) {
            throw new IllegalStateException(ended ? "the transaction has ended" : "the key is empty");
        }
        return batch.frame();
    }

    /** Captures the result of an index update. Requires the write lock. */
    private void onIndexUpdated(byte[] key) {
        previousKey = key;
        previousWord = index.previousWord();
        previousAddress = index.previousAddress();
        if (index.liveDelta() != 0) {
            published.addUnpublished(key, index.liveDelta());
        }
        fields.revision = baseRevision + 1;
        fields.sub = nextSub;
        fields.previousRevision = ChangeWord.revision(previousWord);
        fields.previousAddress = previousAddress;
    }

    /** Ends the transaction. Its changes are written by the next {@link StoreWriter#commit}. */
    public void end() {
        if (!ended) {
            ended = true;
            if (hasChanges()) {
                times.onRevision(batch, revision(), millis);
            }
            batch.endTransaction(revision());
        }
    }

    /** The state that the transaction's reads see, including its own writes. */
    private final class TxnSource implements RangeReader.Source {
        @Override
        public RecordStore.RecordReader records() {
            return batch.records();
        }

        @Override
        public long newestRevision() {
            return revision();
        }

        @Override
        public int countNewest(byte[] from, byte @Nullable [] end) {
            return index.count(from, end);
        }

        @Override
        public RecordStore.@Nullable Snapshot log() {
            return null;
        }
    }

    /**
     * The keys that one delete removed, in key order. Usable on the apply thread until the commit; views obtained from
     * it are valid until the transaction ends.
     *
     * <p>A delete can remove millions of keys. Their tombstones are contiguous in the pending frame, so this class
     * stores only the first address and which keys had leases.
     */
    public static final class DeleteResult implements Iterable<DeleteResult.DeletedKey> {

        private final WriteBatch batch;
        private final BitSet leased = new BitSet();
        private @Nullable Frame frame;
        private long firstAddress;
        private int count;

        private DeleteResult(WriteBatch batch) {
            this.batch = batch;
        }

        /** Adds the next key, given its tombstone's address and its previous change word. */
        private void add(Frame pending, long address, long previousWord) {
            if (count == 0) {
                frame = pending;
                firstAddress = address;
            }
            if (ChangeWord.isLeased(previousWord)) {
                leased.set(count);
            }
            count++;
        }

        /** Returns the number of deleted keys. */
        public int count() {
            return count;
        }

        /** Returns whether any deleted key was attached to a lease. */
        public boolean hadLeases() {
            return !leased.isEmpty();
        }

        @Override
        public Iterator<DeletedKey> iterator() {
            return new Tombstones();
        }

        /** A deleted key. */
        public final class DeletedKey {
            private final StoredRecord tombstone;
            private final boolean hadLease;

            private DeletedKey(StoredRecord tombstone, boolean hadLease) {
                this.tombstone = tombstone;
                this.hadLease = hadLease;
            }

            public byte[] key() {
                return tombstone.key();
            }

            /** Returns the lease that the key was attached to, or 0. Reads a record only if it had one. */
            public long lease() {
                return hadLease ? previous().lease() : 0;
            }

            /** Returns the key-value that was deleted. */
            public KvView previous() {
                return batch.readPrevious(tombstone.key(), tombstone.revision(), tombstone.previousAddress());
            }
        }

        private final class Tombstones implements Iterator<DeletedKey> {
            private long address = firstAddress;
            private int index;

            @Override
            public boolean hasNext() {
                return index < count;
            }

            @Override
            public DeletedKey next() {
                Frame tombstones = frame;
                if (tombstones == null || !hasNext()) {
                    throw new NoSuchElementException();
                }
                StoredRecord tombstone = tombstones.read(address);
                address += tombstone.totalBytes();
                return new DeletedKey(tombstone, leased.get(index++));
            }
        }
    }

    /** The fields of a key-value that the index has in memory. */
    public record KeyVersion(long createRevision, long modRevision, long version) {
        public static KeyVersion of(KvView kv) {
            return new KeyVersion(kv.createRevision(), kv.modRevision(), kv.version());
        }
    }
}
