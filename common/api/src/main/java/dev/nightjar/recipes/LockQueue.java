/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.KeyValue;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The contenders for a name at one revision, the oldest first.
 *
 * <p>Each has a limit on the number of holders: 1 for a lock, a writer or a leader, the number of permits for a
 * semaphore, and none for a reader. A contender holds the name if it and those ahead of it are within all their limits.
 * So nobody overtakes, and nobody loses the name to a later contender.
 */
record LockQueue(long revision, List<Entry> entries) {
    /** How many waiters follow every release. Those behind them are woken when they come this close. */
    static final int NEAR = 8;

    record Entry(KeyValue stored, int limit) {
        Bytes key() {
            return stored.key();
        }

        long token() {
            return stored.createRevision();
        }
    }

    /** Returns the position of a key, or -1. */
    int indexOf(Bytes key) {
        return entries.stream().map(Entry::key).toList().indexOf(key);
    }

    /** Returns the queue up to a position, exclusive. */
    LockQueue ahead(int position) {
        return new LockQueue(revision, entries.subList(0, position));
    }

    LockQueue without(Set<Bytes> keys) {
        return new LockQueue(
                revision,
                entries.stream().filter(entry -> !keys.contains(entry.key())).toList());
    }

    /** Returns whether a contender with this limit would hold the name at the end of this queue. */
    boolean admits(int limit) {
        return entries.size() < limit && entries.stream().allMatch(entry -> entries.size() < entry.limit());
    }

    List<Entry> holders() {
        int count = 0;
        for (int limit = QueueLayout.UNLIMITED; count < entries.size(); count++) {
            limit = Math.min(limit, entries.get(count).limit());
            if (count >= limit) {
                break;
            }
        }
        return entries.subList(0, count);
    }

    /** Returns the token of the newest holder, or 0. */
    long newestHolder() {
        List<Entry> holders = holders();
        return holders.isEmpty() ? 0 : holders.get(holders.size() - 1).token();
    }

    /**
     * Returns a few keys of which one has to be deleted before a contender at the end of this queue is admitted. Returns
     * none if that contender is near the front, or if it would take many keys.
     */
    List<Bytes> blockers(int limit) {
        LockQueue far = ahead(Math.max(0, entries.size() - NEAR));
        if (far.admits(limit)) {
            return List.of();
        }
        Entry strictest = far.entries.stream()
                .reduce((first, later) -> later.limit() <= first.limit() ? later : first)
                .orElseThrow();
        int count = Math.min(limit, strictest.limit());
        if (count > NEAR) {
            return List.of();
        }
        Stream<Entry> last = far.entries.stream().skip(far.entries.size() - count);
        return (strictest.limit() < limit ? Stream.concat(last, Stream.of(strictest)) : last)
                .map(Entry::key)
                .distinct()
                .toList();
    }
}
