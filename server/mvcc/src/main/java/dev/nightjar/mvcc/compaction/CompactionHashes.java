/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.compaction;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.mvcc.read.PublishedState;
import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.storage.RecordStore;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The hashes of the last ten compactions, like etcd's {@code HashStorage}. Each covers the history as it was just
 * before that compaction. They are kept in memory only, as in etcd.
 *
 * <pre>
 *   compact(10)     hash of everything up to 10                        revision 10, compacted revision -1
 *   compact(25)     hash of what compact(10) kept, and of 11 to 25     revision 25, compacted revision 10
 * </pre>
 *
 * <p>The apply thread queues each compaction, the maintenance thread hashes it as part of that compaction, and any
 * thread reads the results.
 *
 * <p>A compaction gets no hash if the index is not compacted to exactly the previous compaction's revision at that
 * point, if the store is too large to read on every compaction, or if its space is needed urgently.
 */
public final class CompactionHashes {

    /** As in etcd. */
    static final int MAX_HASHES = 10;

    /** When more compactions are pending, the oldest gets no hash. */
    public static final int MAX_PENDING = 64;

    /** Larger stores are not hashed on compaction. This is etcd's default backend quota. */
    public static final long MAX_STORE_BYTES = 2L << 30;

    /** Lower bound on a step, so that a small compaction batch limit does not slow down hashing. */
    static final long MIN_STEP_RECORDS = 1000;

    private record Pending(long previousRevision, long revision) {}

    private record ActiveHash(Pending compaction, ReadScope scope, KvHash.Hasher hasher, long visibleAt) {}

    private final ReadScope.Factory scopes;
    private final PublishedState published;
    private final RecordStore records;
    private final long maxBytes;

    @GuardedBy("this")
    private final ArrayDeque<Pending> pending = new ArrayDeque<>();

    @GuardedBy("this")
    private final ArrayDeque<KvHash> hashes = new ArrayDeque<>();

    /** The hash in progress. Maintenance thread only. */
    private @Nullable ActiveHash active;

    public CompactionHashes(ReadScope.Factory scopes, PublishedState published, RecordStore records, long maxBytes) {
        this.scopes = scopes;
        this.published = published;
        this.records = records;
        this.maxBytes = maxBytes;
    }

    /** Queues a compaction that has been accepted but not yet published. */
    public synchronized void onCompact(long previousRevision, long revision) {
        if (pending.size() == MAX_PENDING) {
            pending.removeFirst();
        }
        pending.addLast(new Pending(previousRevision, revision));
    }

    /** Returns the hash of a compaction, or null if it is not stored. */
    public synchronized @Nullable KvHash find(long revision) {
        for (KvHash hash : hashes) {
            if (hash.revision() == revision) {
                return hash;
            }
        }
        return null;
    }

    /** Returns the stored hashes, newest first. */
    synchronized List<KvHash> all() {
        return List.copyOf(hashes).reversed();
    }

    /**
     * Starts the hash of the next compaction, if it gets one. Maintenance thread only, before the index is compacted
     * further.
     *
     * @param indexCompactedRevision the revision up to which the index has been compacted
     */
    public void startNext(long indexCompactedRevision) {
        if (active == null) {
            Pending next = poll(indexCompactedRevision);
            if (next != null && records.sizeBytes() <= maxBytes) {
                active = start(next);
            }
        }
    }

    /** Returns the revision up to which the index may be compacted before the hash in progress is complete. */
    long compactionLimit() {
        return active == null ? Long.MAX_VALUE : active.visibleAt;
    }

    /** Returns the revision that the hash in progress reads next, or {@link Long#MAX_VALUE} if there is none. */
    long nextRevision() {
        return active == null ? Long.MAX_VALUE : active.hasher.nextRevision();
    }

    /**
     * Advances the hash in progress, if any. Maintenance thread only.
     *
     * @param maxRecords soft limit on the records hashed, raised to {@link #MIN_STEP_RECORDS} if lower
     * @return whether the hash is incomplete
     */
    public boolean step(long maxRecords) {
        if (active == null) {
            return false;
        }
        KvHash.Hasher hasher = active.hasher;
        if (hasher.step(Math.max(MIN_STEP_RECORDS, maxRecords))) {
            return true;
        }
        add(new KvHash(hasher.value(), active.compaction.previousRevision, active.compaction.revision));
        endHash();
        return false;
    }

    /** Ends the hash in progress, if any, and releases its files. Must not run concurrently with {@link #step}. */
    void endHash() {
        if (active != null) {
            active.scope.close();
            active = null;
        }
    }

    /** Like {@link #endHash}, and also forgets the queued compactions. */
    void skipPending() {
        endHash();
        synchronized (this) {
            pending.clear();
        }
    }

    /** Dequeues the published compaction that directly follows the given revision; returns null if there is none. */
    private synchronized @Nullable Pending poll(long indexCompactedRevision) {
        long compacted = published.compactedRevision();
        for (Iterator<Pending> iterator = pending.iterator(); iterator.hasNext(); ) {
            Pending next = iterator.next();
            if (next.revision() > compacted || next.previousRevision() > indexCompactedRevision) {
                return null;
            }
            iterator.remove();
            if (next.previousRevision() == indexCompactedRevision) {
                return next;
            }
        }
        return null;
    }

    private ActiveHash start(Pending compaction) {
        long revision = compaction.revision;
        long previous = compaction.previousRevision;
        try (ReadScope scope = scopes.open()) {
            RecordStore.Snapshot log = scope.log();
            // As in etcd: if this compaction keeps nothing, the records that the previous one kept are still hashed.
            boolean keepsAny = log.cursor(revision, revision).next() != null || KvHash.anyKeyExists(scope, revision);
            long visibleAt = keepsAny ? revision : previous;
            var hasher = new KvHash.Hasher(scope, log.cursor(0, revision), previous, visibleAt);
            return new ActiveHash(compaction, Objects.requireNonNull(scope.tryShare()), hasher, visibleAt);
        }
    }

    private synchronized void add(KvHash hash) {
        if (hashes.size() == MAX_HASHES) {
            hashes.removeFirst();
        }
        hashes.addLast(hash);
    }
}
