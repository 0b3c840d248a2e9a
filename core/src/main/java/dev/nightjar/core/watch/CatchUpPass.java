/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.watch;

import dev.nightjar.core.mvcc.Change;
import dev.nightjar.core.mvcc.Change.RetainedChanges;
import dev.nightjar.core.mvcc.ChangeSource;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One bounded look into history for a group of unsynced watchers. Made on the loop, run once on the loop or a history
 * reader, and handed back to the loop; whoever runs it looks at nothing of a watcher but what never changes.
 */
abstract sealed class CatchUpPass permits HistoryScan, KeyLookup {
    /** What a history reader looks at before it gives way: some ten microseconds' work. */
    private static final int CHANGES_AT_A_STRETCH = 16;

    private final List<Member> members = new ArrayList<>();
    private final RetainedChanges retained = new RetainedChanges();
    private final KeyHash keyHash;
    private final int changesLimit;
    private final long bytesLimit;
    private long previousFrom = Long.MAX_VALUE;
    private boolean isOnReader;
    private long readNanos;
    private int changes;
    private long bytes;
    private @Nullable Throwable failure;

    final ChangeSource source;
    final Gathering<Member> found;

    /** Groups the members by their ranges. */
    RangeIndex<Member> index;

    /** A watcher as it was when the pass was made. */
    static final class Member extends RangeMember<Member> {
        final Watcher watcher;
        final long nextRevision;

        Member(Watcher watcher) {
            super(new RangeSet<>(watcher.set));
            this.watcher = watcher;
            nextRevision = watcher.nextRevision();
        }
    }

    /** @param changesLimit after so many the pass ends with the revision that it has reached */
    CatchUpPass(WatchShard shard, int changesLimit) {
        this.changesLimit = changesLimit;
        bytesLimit = shard.limits().catchUp().bytes();
        source = shard.source();
        found = new Gathering<>(shard.limits().revision());
        keyHash = shard.keyHash();
        index = new RangeIndex<>(keyHash);
    }

    /** Adds a watcher; before the pass is run. */
    final void add(Watcher watcher) {
        members.add(new Member(watcher));
        if (watcher.has(Watcher.PREVIOUS)) {
            previousFrom = Math.min(previousFrom, watcher.nextRevision());
        }
    }

    /** Smallest revision of which a watcher wants previous values, {@link Long#MAX_VALUE} if nobody does. */
    final long previousFrom() {
        return previousFrom;
    }

    final List<Member> members() {
        return members;
    }

    /** Looks, and keeps what the members are to get. */
    final void run(EventHistory history) {
        try {
            members.forEach(this::enter);
            read(history, source.publishedRevision());
        } catch (RuntimeException | Error e) {
            failure = e;
        }
        index = new RangeIndex<>(keyHash);
    }

    /** Does that on a history reader, and notes how long it took. */
    final void runTimed(EventHistory history, LongSupplier nanoClock) {
        isOnReader = true;
        long begun = nanoClock.getAsLong();
        run(history);
        readNanos = nanoClock.getAsLong() - begun;
    }

    /** How long a history reader took. */
    final long readNanos() {
        return readNanos;
    }

    private void enter(Member member) {
        index.add(member);
        long before = member.set.wantedFrom;
        member.set.wantedFrom = before == 0 ? member.nextRevision : Math.min(before, member.nextRevision);
    }

    abstract void read(EventHistory history, long publishedRevision);

    /** First revision that was not read completely for a member. */
    abstract long end(Member member);

    /** Whether another revision is too much for this pass. */
    final boolean isFull() {
        return changes >= changesLimit || bytes >= bytesLimit || found.isFull();
    }

    /** Counts a change that was looked at. What somebody wants of it is read here, but for a large previous value. */
    final void looked(Change change, boolean wanted) {
        changes++;
        if (changes % CHANGES_AT_A_STRETCH == 0) {
            giveWay();
        }
        if (wanted) {
            retained.add(change);
            bytes += change.keyValueBytes();
            if (previousFrom != Long.MAX_VALUE) {
                bytes += preparePrevious(change);
            }
        }
    }

    /**
     * Lets others have the processor if this is a history reader's. Where processors are few, a put's thread that wakes
     * up may else have to wait for the scheduler's next tick, which can be milliseconds away.
     */
    @SuppressWarnings("ThreadPriorityCheck") // nothing depends on it but how soon others run
    final void giveWay() {
        if (isOnReader) {
            Thread.yield();
        }
    }

    /**
     * Reads a small previous value here rather than on the loop; returns its length, or that of one that is not kept.
     */
    private int preparePrevious(Change change) {
        int length = source.previousLength(change);
        if (length >= 0 && length <= EventHistory.previousAllowance(change)) {
            var _ = Matches.previousOf(change, source);
        }
        return Math.max(0, length);
    }

    /** Releases the files of the changes found, after they have been delivered. */
    final void release() {
        retained.close();
    }

    final int changes() {
        return changes;
    }

    final @Nullable Throwable failure() {
        return failure;
    }
}
