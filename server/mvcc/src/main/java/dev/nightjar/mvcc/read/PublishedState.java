/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.read;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.mvcc.index.KeyBytes;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.storage.FrameInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What readers may see: the published and compacted revisions, and the revisions that reads have pinned against
 * compaction. Thread-safe.
 *
 * <p>The published state advances under the index's write lock, so it is stable while the read lock is held. A read
 * must check its revision and pin it within one acquisition of the read lock.
 */
public final class PublishedState {

    /** Returned instead of a key count that only a scan can determine. */
    public static final int UNKNOWN_COUNT = -1;

    /** Bounds the work of {@link #count} under the read lock to some hundred microseconds. */
    public static final int MAX_UNPUBLISHED_KEYS = 16 * 1024;

    private volatile FrameInfo frame;
    private volatile long keyCount;
    private volatile boolean replaced;

    /** Number of reads by pinned revision. */
    @GuardedBy("this")
    private final TreeMap<Long, Integer> pins = new TreeMap<>();

    // Keys created or deleted since the last publish, which the index already counts but readers must not. Guarded by
    // the index's lock. One command can delete millions of keys, so tracking stops at a limit.
    private final List<byte[]> createdKeys = new ArrayList<>();
    private final List<byte[]> deletedKeys = new ArrayList<>();
    private volatile boolean unpublishedOverflow;

    public PublishedState(FrameInfo frame) {
        this.frame = frame;
    }

    /** Returns the revisions and applied index of the last published batch. */
    public FrameInfo frame() {
        return frame;
    }

    public long revision() {
        return frame.revision();
    }

    public long compactedRevision() {
        return frame.compactedRevision();
    }

    public long keyCount() {
        return keyCount;
    }

    /** Makes everything in the index visible to readers. Apply thread only. */
    public void publish(KeyIndex index, FrameInfo committed) {
        long stamp = index.lock().writeLock();
        try {
            createdKeys.clear();
            deletedKeys.clear();
            unpublishedOverflow = false;
            keyCount = index.count();
            frame = committed;
        } finally {
            index.lock().unlockWrite(stamp);
        }
    }

    /** Records that an unpublished write created or deleted a key. Requires the index's write lock. */
    public void addUnpublished(byte[] key, int delta) {
        if (createdKeys.size() + deletedKeys.size() < MAX_UNPUBLISHED_KEYS) {
            (delta > 0 ? createdKeys : deletedKeys).add(key);
        } else if (!unpublishedOverflow) {
            unpublishedOverflow = true;
        }
    }

    public boolean canCountWithoutScan() {
        return !unpublishedOverflow;
    }

    /** Returns the number of keys that {@link #count} compares with its range. Requires the read lock. */
    public int unpublishedKeys() {
        return createdKeys.size() + deletedKeys.size();
    }

    /** Returns the number of published keys in [from, end), or {@link #UNKNOWN_COUNT}. Requires the read lock. */
    int count(KeyIndex index, byte[] from, byte @Nullable [] end) {
        if (unpublishedOverflow) {
            return UNKNOWN_COUNT;
        }
        return index.count(from, end) - countInRange(createdKeys, from, end) + countInRange(deletedKeys, from, end);
    }

    private static int countInRange(List<byte[]> keys, byte[] from, byte @Nullable [] end) {
        int count = 0;
        for (int i = 0; i < keys.size(); i++) {
            if (KeyBytes.isInRange(keys.get(i), from, end)) {
                count++;
            }
        }
        return count;
    }

    /** Keeps the index from dropping changes that are visible at or after a revision, until {@link #unpin}. */
    public synchronized void pin(long revision) {
        pins.merge(revision, 1, Integer::sum);
    }

    public synchronized void unpin(long revision) {
        pins.computeIfPresent(revision, (_, count) -> count == 1 ? null : count - 1);
    }

    public synchronized int pinnedRevisions() {
        return pins.size();
    }

    /** Returns the revision up to which the index may be compacted: the compacted revision, or a lower pinned one. */
    public synchronized long compactionLimit() {
        return pins.isEmpty() ? compactedRevision() : Math.min(pins.firstKey(), compactedRevision());
    }

    /** Records that an installed snapshot has replaced this state. */
    void markReplaced() {
        replaced = true;
    }

    boolean isReplaced() {
        return replaced;
    }

    /** Returns whether a read at the revision retains data that no new read can request. */
    public boolean isObsolete(long revision) {
        return replaced || compactedRevision() > revision;
    }
}
