/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static dev.nightjar.mvcc.range.KeyText.bytes;

import com.google.protobuf.ByteString;
import dev.nightjar.fs.DiskReads;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.mvcc.changes.RevisionChanges;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** An in-memory store with fault injection: compacted history can be removed, and scans can stop early or fail. */
public class MemoryStore implements ChangeSource, ChangeSource.RetainedHistory {
    /** One operation of a transaction; a null value deletes. */
    public record Op(String key, @Nullable String value) {}

    /** The limit of a lookup by key; small, so that tests reach it. */
    static final int MAX_LOOKUP_CHANGES = 12;

    private final List<@Nullable Change> records = new ArrayList<>();
    private final List<Change> log = new ArrayList<>();
    private final NavigableMap<String, StoredValue> live = new TreeMap<>();
    private final NavigableMap<String, Integer> addresses = new TreeMap<>();

    private boolean raised;
    private boolean previousMoved;
    private @Nullable MemoryStore previousMovedTo;

    /** The records that are not in the page cache. */
    private final BitSet evicted = new BitSet();

    private int diskReads;
    private Runnable duringDiskRead = () -> {};
    private volatile long published = 1;
    private volatile long compacted = -1;
    private @Nullable RuntimeException scanFailure;
    private int scanLimit = Integer.MAX_VALUE;
    private Runnable duringScan = () -> {};
    private int scans;
    private int scannedChanges;
    private int keyScans;
    private int lookups;

    /** Counts the retained histories and revision readers that are open. Shared with the retained histories. */
    private AtomicInteger openReaders = new AtomicInteger();

    @Override
    public long publishedRevision() {
        return published;
    }

    @Override
    public long compactedRevision() {
        return compacted;
    }

    @Override
    public boolean isRaised() {
        return raised;
    }

    void markRaised() {
        raised = true;
    }

    /** Executes a transaction at the next revision without publishing it. Returns its changes. */
    public synchronized List<Change> write(List<Op> ops) {
        List<Change> changes = new ArrayList<>();
        long revision = published + 1;
        for (Op op : ops) {
            StoredValue before = live.get(op.key());
            String value = op.value();
            if (value == null && before == null) {
                continue;
            }
            StoredValue next = value == null
                    ? new StoredValue(bytes(op.key()), 0, revision, 0, ByteString.EMPTY)
                    : new StoredValue(
                            bytes(op.key()),
                            before == null ? revision : before.createRevision(),
                            revision,
                            before == null ? 1 : before.version() + 1,
                            bytes(value));
            int previousAddress = before == null ? 0 : addresses.getOrDefault(op.key(), 0);
            Change change = new Change(
                    revision, changes.size(), value == null, next.key().toByteArray(), next.encode(), previousAddress);
            changes.add(change);
            records.add(change);
            log.add(change);
            if (value == null) {
                live.remove(op.key());
                addresses.remove(op.key());
            } else {
                live.put(op.key(), next);
                addresses.put(op.key(), records.size());
            }
        }
        return changes;
    }

    public synchronized void publish() {
        published = published + 1;
    }

    synchronized List<String> keys(String from, String to) {
        return List.copyOf(live.subMap(from, to).keySet());
    }

    void compact(long revision) {
        if (revision <= compacted || revision > published) {
            throw new IllegalArgumentException("cannot compact " + revision);
        }
        compacted = revision;
    }

    /** Physically removes the records that the last compaction made obsolete. */
    synchronized void dropCompacted() {
        Map<String, Integer> latest = new TreeMap<>();
        for (int i = 0; i < records.size(); i++) {
            Change change = records.get(i);
            if (change == null || change.revision() > compacted) {
                continue;
            }
            String key = ByteString.copyFrom(change.key()).toStringUtf8();
            Integer superseded = latest.put(key, i);
            if (superseded != null) {
                records.set(superseded, null);
            }
            if (change.isDelete() && change.revision() < compacted) {
                records.set(i, null);
            }
        }
    }

    /** Returns all changes ever made, including compacted ones. */
    List<Change> log() {
        return log;
    }

    /** Returns a key's encoded key-value at a revision, or null. */
    byte @Nullable [] valueAt(byte[] key, long revision) {
        for (int i = log.size() - 1; i >= 0; i--) {
            Change change = log.get(i);
            if (change.revision() <= revision && Arrays.equals(change.key(), key)) {
                return change.isDelete() ? null : change.keyValue();
            }
        }
        return null;
    }

    void failScans(@Nullable RuntimeException failure) {
        scanFailure = failure;
    }

    /** Runs an action during the next scan. */
    void duringScan(Runnable action) {
        duringScan = action;
    }

    /** Makes scans stop at the first revision boundary after this many changes. */
    void limitScans(int changes) {
        scanLimit = changes;
    }

    /** Evicts all records. The action runs while a read waits for the disk. */
    synchronized void evict(Runnable action) {
        duringDiskRead = action;
        evicted.set(0, records.size());
    }

    int diskReads() {
        return diskReads;
    }

    int scans() {
        return scans;
    }

    int scannedChanges() {
        return scannedChanges;
    }

    @Override
    public long scan(long fromRevision, long toRevision, Visitor visitor) {
        if (toRevision > published) {
            throw new IllegalArgumentException(toRevision + " is not published");
        }
        if (scanFailure != null) {
            throw scanFailure;
        }
        scans++;
        if (fromRevision < compacted) {
            return -1;
        }
        int visited = 0;
        long last = 0;
        Runnable action = duringScan;
        duringScan = () -> {};
        action.run();
        for (Change change : copy(fromRevision, toRevision)) {
            if (visited >= scanLimit && change.revision() != last) {
                return change.revision();
            }
            if (!visitor.visit(change)) {
                return change.revision();
            }
            visited++;
            scannedChanges++;
            last = change.revision();
        }
        return toRevision + 1;
    }

    @Override
    public long scanKeys(List<Bounds> ranges, long fromRevision, long toRevision, Visitor visitor) {
        if (scanFailure != null) {
            throw scanFailure;
        }
        if (fromRevision < compacted) {
            return -1;
        }
        keyScans++;
        List<Change> changes = copy(fromRevision, toRevision).stream()
                .filter(change -> ranges.stream()
                        .anyMatch(range -> Arrays.compareUnsigned(range.from(), change.key()) <= 0
                                && (range.end() == null || Arrays.compareUnsigned(change.key(), range.end()) < 0)))
                .toList();
        if (changes.size() > MAX_LOOKUP_CHANGES) {
            return TOO_MANY_CHANGES;
        }
        lookups++;
        for (Change change : changes) {
            if (!visitor.visit(change)) {
                return change.revision();
            }
        }
        return toRevision + 1;
    }

    /** Returns the number of lookups by key that were attempted. */
    int keyScans() {
        return keyScans;
    }

    /** Returns the number of lookups by key that succeeded. */
    int lookups() {
        return lookups;
    }

    private synchronized List<Change> copy(long from, long to) {
        List<Change> copy = new ArrayList<>();
        for (Change change : records) {
            if (change != null && change.revision() >= from && change.revision() <= to) {
                copy.add(new Change(
                        change.revision(),
                        change.sub(),
                        change.isDelete(),
                        change.key(),
                        change.keyValue(),
                        change.previousAddress()));
            }
        }
        return copy;
    }

    @Override
    public int previousLength(Change change) {
        byte[] previous = previous(change);
        return previous == null ? -1 : previous.length;
    }

    @Override
    public synchronized byte @Nullable [] previous(Change change) {
        if (change.previousAddress() == 0) {
            return null;
        }
        if (previousMovedTo != null) {
            return previousMovedTo.previous(change);
        }
        int index = (int) change.previousAddress() - 1;
        if (evicted.get(index)) {
            DiskReads.beforeRead();
            evicted.clear(index);
            diskReads++;
            duringDiskRead.run();
        }
        Change record = records.get(index);
        return record == null ? null : record.keyValue();
    }

    @Override
    public synchronized MemoryStore retainHistory() {
        MemoryStore kept = new MemoryStore();
        kept.records.addAll(records);
        kept.openReaders = openReaders;
        openReaders.incrementAndGet();
        kept.published = published;
        kept.compacted = compacted;
        kept.previousMovedTo = previousMoved ? this : null;
        return kept;
    }

    /** Sets whether the histories that are retained from now on find previous values only in this store. */
    synchronized void setPreviousMoved(boolean moved) {
        previousMoved = moved;
    }

    @Override
    public synchronized @Nullable RevisionChanges revisions(long fromRevision, long toRevision) {
        if (scanFailure != null) {
            throw scanFailure;
        }
        scans++;
        if (fromRevision < compacted) {
            return null;
        }
        List<Change> changes = copy(fromRevision, toRevision);
        Map<Long, byte[]> before = new HashMap<>();
        for (Change change : changes) {
            byte[] previous = previous(change);
            if (previous != null) {
                before.put(change.previousAddress(), previous);
            }
        }
        openReaders.incrementAndGet();
        return new ListRevisionChanges(
                changes, change -> before.get(change.previousAddress()), openReaders::decrementAndGet);
    }

    /** Only called on a retained history. Each counts as one byte. */
    @Override
    public long deletedBytes() {
        return 1;
    }

    /** Only called on a retained history. */
    @Override
    public void close() {
        compacted = Long.MAX_VALUE;
        openReaders.decrementAndGet();
    }

    int openReaders() {
        return openReaders.get();
    }
}
