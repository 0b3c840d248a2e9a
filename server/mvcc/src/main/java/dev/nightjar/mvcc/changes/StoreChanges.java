/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.changes;

import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.read.PublishedState;
import dev.nightjar.mvcc.read.RangeReader;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The store's {@link ChangeSource}. Each call reads the state that is published at that time. */
public final class StoreChanges implements ChangeSource {

    /** Limit of {@link #scanKeys}, which bounds the time that it holds the index's read lock. */
    public static final int MAX_KEY_CHANGES = 2000;

    private final Supplier<ReadScope> scopes;
    private final Supplier<PublishedState> published;
    private final LongSupplier committedRevision;

    public StoreChanges(
            Supplier<ReadScope> scopes, Supplier<PublishedState> published, LongSupplier committedRevision) {
        this.scopes = scopes;
        this.published = published;
        this.committedRevision = committedRevision;
    }

    @Override
    public long publishedRevision() {
        return published.get().revision();
    }

    @Override
    public long compactedRevision() {
        return published.get().compactedRevision();
    }

    @Override
    public long scan(long fromRevision, long toRevision, Visitor visitor) {
        try (ReadScope scope = scopes.get()) {
            // Take the snapshot before the check, so that it retains everything that a later compaction removes.
            RecordStore.Snapshot log = scope.log();
            if (fromRevision < scope.published().compactedRevision()) {
                return COMPACTED;
            }
            return log.scan(fromRevision, toRevision, record -> visitor.visit(new Change(record, scope)));
        }
    }

    @Override
    public boolean isRaised() {
        try (ReadScope scope = scopes.get()) {
            return scope.raisedRevision() != 0;
        }
    }

    @Override
    public long scanKeys(List<Bounds> ranges, long fromRevision, long toRevision, Visitor visitor) {
        try (ReadScope scope = scopes.get()) {
            KeyIndex index = scope.index();
            ChangeLookup changes = new ChangeLookup(fromRevision, toRevision);
            RecordStore.Snapshot log;
            long stamp = index.lock().readLock();
            try {
                if (fromRevision < scope.published().compactedRevision()) {
                    return COMPACTED;
                }
                if (!changes.find(index, ranges)) {
                    return TOO_MANY_CHANGES;
                }
                log = scope.log();
            } finally {
                index.lock().unlockRead(stamp);
            }
            return changes.deliver(log, record -> visitor.visit(new Change(record, scope)));
        }
    }

    @Override
    public @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
        try (ReadScope scope = scopes.get()) {
            RecordStore.Snapshot log = scope.log();
            return fromRevision < scope.published().compactedRevision()
                    ? null
                    : LogIterator.tryOpen(scope, log, fromRevision, toRevision);
        }
    }

    @Override
    public RetainedHistory retainHistory() {
        ReadScope scope = scopes.get();
        scope.releaseIndex();
        return new RetainedLog(
                scope, scope.log(), scope.published().compactedRevision(), committedRevision.getAsLong());
    }

    @Override
    public byte @Nullable [] previous(Change change) {
        byte[] cached = change.cachedPrevious();
        return cached != null ? cached : readPrevious(change, record -> record == null ? null : record.body());
    }

    @Override
    public int previousLength(Change change) {
        return readPrevious(change, record -> record == null ? -1 : record.bodyLength());
    }

    private <T extends @Nullable Object> T readPrevious(Change change, Function<@Nullable StoredRecord, T> read) {
        if (change.previousAddress() == 0) {
            return read.apply(null);
        }
        // A change can outlive its files. The snapshot that replaced them has the same history.
        ReadScope origin = change.tryOpenOrigin();
        try (ReadScope scope = origin == null ? scopes.get() : origin) {
            return read.apply(change.findPrevious(scope));
        }
    }

    /**
     * Finds the changes of key ranges in the index. The index has every change from the compacted revision on, because
     * a transaction changes each key at most once.
     */
    private static final class ChangeLookup {

        private record Location(long revision, long address) {}

        private final long fromRevision;
        private final long toRevision;
        private final List<Location> found = new ArrayList<>();
        private final IndexScan.ChangeVisitor collector = this::collect;

        ChangeLookup(long fromRevision, long toRevision) {
            this.fromRevision = fromRevision;
            this.toRevision = toRevision;
        }

        /** Returns false if there are too many keys or changes. The caller holds the index's lock. */
        boolean find(KeyIndex index, List<Bounds> ranges) {
            long entries = 0;
            for (Bounds range : ranges) {
                IndexScan scan = new IndexScan(index, range.from(), range.end()) {
                    @Override
                    protected void visit(Entry entry) {
                        if (found.size() <= MAX_KEY_CHANGES) {
                            entry.forEachChange(fromRevision, toRevision, collector);
                        }
                    }
                };
                scan.readChunk();
                entries += scan.visitedEntries();
                if (!scan.isDone() || entries > IndexScan.CHUNK_ENTRIES || found.size() > MAX_KEY_CHANGES) {
                    return false;
                }
            }
            return true;
        }

        private boolean collect(long word, long address) {
            found.add(new Location(ChangeWord.revision(word), address));
            return found.size() <= MAX_KEY_CHANGES;
        }

        /**
         * Visits the records in order, reading one revision at a time. Returns the same as {@link ChangeHistory#scan}.
         */
        long deliver(RecordStore.RecordReader records, Predicate<StoredRecord> visitor) {
            found.sort(Comparator.comparingLong(Location::revision));
            int next = 0;
            while (next < found.size()) {
                long revision = found.get(next).revision;
                List<StoredRecord> transaction = new ArrayList<>();
                for (; next < found.size() && found.get(next).revision == revision; next++) {
                    transaction.add(RangeReader.read(records, found.get(next).address));
                }
                transaction.sort(Comparator.comparingInt(StoredRecord::sub));
                for (StoredRecord record : transaction) {
                    if (!visitor.test(record)) {
                        return revision;
                    }
                }
            }
            return toRevision + 1;
        }
    }

    /** Each read takes its own references, so the history can be closed while another thread scans it. */
    private record RetainedLog(ReadScope scope, RecordStore.Snapshot log, long firstRevision, long publishedRevision)
            implements RetainedHistory {

        @Override
        public long compactedRevision() {
            return scope.isClosed() ? Long.MAX_VALUE : firstRevision;
        }

        @Override
        public long scan(long fromRevision, long toRevision, Visitor visitor) {
            try (ReadScope shared = scope.tryShare()) {
                if (shared == null || fromRevision < firstRevision) {
                    return COMPACTED;
                }
                return log.scan(fromRevision, toRevision, record -> visitor.visit(new Change(record, shared)));
            }
        }

        @Override
        public @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
            return fromRevision < firstRevision ? null : LogIterator.tryOpen(scope, log, fromRevision, toRevision);
        }

        @Override
        public byte @Nullable [] previous(Change change) {
            return readPrevious(change, record -> record == null ? null : record.body());
        }

        @Override
        public int previousLength(Change change) {
            return readPrevious(change, record -> record == null ? -1 : record.bodyLength());
        }

        private <T extends @Nullable Object> T readPrevious(Change change, Function<@Nullable StoredRecord, T> read) {
            try (ReadScope shared = scope.tryShare()) {
                long address = shared == null ? 0 : change.previousAddressIn(shared);
                return read.apply(address == 0 ? null : log.read(address));
            }
        }

        @Override
        public long deletedBytes() {
            return scope.retention(ReadScope.NO_PIN, publishedRevision).deletedBytes();
        }

        @Override
        public void close() {
            scope.close();
        }
    }

    /** Iterates over one snapshot of the log. */
    public static final class LogIterator implements RevisionChanges {
        private static final int PAGE_ADDRESSES = 1024;

        private final RecordStore.Snapshot snapshot;
        private final ReadScope scope;
        private final long fromRevision;
        private final long toRevision;
        private RecordStore.Cursor cursor;
        private long position;

        /**
         * The addresses of moved previous values, in pages by position; null once dropped. Only the index has these
         * addresses, and pinning the index instead of copying them would let a slow client delay compactions.
         */
        private @Nullable Map<Long, long[]> movedAddresses = new HashMap<>();

        private LogIterator(ReadScope scope, RecordStore.Snapshot snapshot, long fromRevision, long toRevision) {
            this.snapshot = snapshot;
            this.scope = scope;
            this.fromRevision = fromRevision;
            this.toRevision = toRevision;
            cursor = snapshot.cursor(fromRevision, toRevision);
        }

        /** Takes its own references to a snapshot of the scope; returns null if the scope is closed. */
        public static @Nullable LogIterator tryOpen(
                ReadScope scope, RecordStore.Snapshot snapshot, long fromRevision, long toRevision) {
            ReadScope shared = scope.tryShare();
            return shared == null ? null : new LogIterator(shared, snapshot, fromRevision, toRevision);
        }

        @Override
        public @Nullable Change next() {
            StoredRecord record = cursor.next();
            position++;
            return record == null ? null : new Change(record, scope);
        }

        @Override
        public Retention retention() {
            return scope.retention(ReadScope.NO_PIN, toRevision);
        }

        @Override
        public long addressBytes() {
            return movedAddresses == null ? 0 : (long) movedAddresses.size() * PAGE_ADDRESSES * Long.BYTES;
        }

        @Override
        public void dropAddresses() {
            movedAddresses = null;
        }

        @Override
        public void restart() {
            if (movedAddresses != null && movedAddresses.isEmpty()) {
                scope.releaseIndex(); // the first pass has not needed it
            }
            position = 0;
            cursor = snapshot.cursor(fromRevision, toRevision);
        }

        @Override
        public int previousLength(Change change) {
            return readPrevious(change, record -> record == null ? -1 : record.bodyLength());
        }

        @Override
        public byte @Nullable [] previous(Change change) {
            return readPrevious(change, record -> record == null ? null : record.body());
        }

        private <T extends @Nullable Object> T readPrevious(Change change, Function<@Nullable StoredRecord, T> read) {
            if (change.previousAddress() == 0) {
                return read.apply(null);
            }
            StoredRecord record = snapshot.read(change.previousAddress());
            if (record != null) {
                return read.apply(record);
            }
            if (movedAddresses != null) {
                long[] page = movedAddresses.computeIfAbsent(position / PAGE_ADDRESSES, _ -> new long[PAGE_ADDRESSES]);
                int slot = (int) (position % PAGE_ADDRESSES);
                if (page[slot] == 0) {
                    page[slot] = scope.locate(change.key(), change.revision() - 1);
                }
                return read.apply(scope.read(page[slot]));
            }
            // Use a separate scope, so that a long response does not accumulate newer snapshots.
            try (ReadScope lookup = scope.factory().tryOpen()) {
                return read.apply(lookup == null ? null : change.findPrevious(lookup));
            }
        }

        @Override
        public void close() {
            scope.close();
        }
    }
}
