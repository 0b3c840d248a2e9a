/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.storage.FrameInfo;
import dev.nightjar.proto.v1.BackupStatus;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * All that the threads of an {@link Uploader} share. Each method is one atomic transition or query, and none reads a
 * clock or makes a request. Thread-safe.
 *
 * <p>The state can change during a request. A task therefore starts with a snapshot, and hands it back with its result.
 */
final class UploadState {
    static final String LOST = "the archive has lost files, or a CORRUPT alarm has ended, so the latest changes"
            + " cannot be restored without a new base";

    private static final long MAX_LISTING_INTERVAL_NANOS = TimeUnit.HOURS.toNanos(1);

    private Role role = new Inactive();
    private Coverage coverage;
    private int handovers;

    /** Null until the archive has been listed, or a peer or a restore has told where it ends. */
    private @Nullable Cursor cursor;

    /**
     * A delta must reach this index, even if the delta is empty. The index is either the end of the newest base, so
     * that a restore can tell an idle period from a gap, or the start of a fork, so that a restore sees both branches.
     */
    private long requiredIndex;

    /** Null until the archive has been listed. */
    private @Nullable ArchiveClock clock;

    private Budget budget;
    private long checks;
    private @Nullable Check lastPassed;

    private sealed interface Role {}

    private record Inactive() implements Role {}

    /** @param sinceNanos the last activation or handover */
    private record Active(long sinceNanos) implements Role {}

    /** @param peer what another active member has last reported during the flush */
    private record Flushing(long sinceNanos, BackupStatus peer) implements Role {}

    /** Whether the archive can restore the position. */
    private sealed interface Coverage {
        /** Returns the newest revision that was known to be restorable when this state began. */
        long revision();
    }

    /** No chain is known to reach the position, as before the first listing or base, or after a gap. */
    private record Incomplete(long revision, long sinceMillis) implements Coverage {}

    /** A peer or a restore has vouched for the archive up to an index. */
    private record Inherited(long revision, long index) implements Coverage {}

    /** A listing has found a chain from a base to the position, or further. */
    private record Listed(long revision, long baseIndex, long endIndex) implements Coverage {}

    /** A chain has reached the position, but files of it are gone. */
    private record Lost(long revision, long sinceMillis) implements Coverage {}

    /**
     * Where the next delta starts.
     *
     * @param index the end of the last upload
     * @param checkedIndex at least {@code index}; the entries between them change nothing that is backed up
     * @param digest the history digest, which is the same at both indexes; 0 if it is not known
     */
    record Position(long history, long index, long revision, long checkedIndex, int digest) {
        static Position at(long history, FrameInfo state) {
            return new Position(history, state.appliedIndex(), state.revision(), state.appliedIndex(), state.digest());
        }

        static Position after(Upload upload, int digest) {
            return new Position(upload.history(), upload.to(), upload.revision(), upload.to(), digest);
        }
    }

    /**
     * @param pendingMillis the time of the oldest change after the position; {@link Long#MAX_VALUE} if there is none
     * @param atGap whether the store lacks the next changes
     */
    private record Cursor(Position position, long pendingMillis, boolean atGap) {}

    /** What may be uploaded until the next listing. */
    private record Budget(long deltas, long bytes, long listedNanos) {}

    /** The state before a listing. */
    record Snapshot(
            @Nullable Position position,
            boolean atGap,
            boolean lost,
            @Nullable ArchiveClock clock) {}

    /**
     * A claim to be checked: the archive has a complete chain between two indexes.
     *
     * @param needsBase whether the chain starts with a base, or else with any upload that ends at {@code fromIndex}
     */
    record Check(long number, Position position, long fromIndex, long toIndex, boolean needsBase) {}

    UploadState(long nowMillis, long nowNanos) {
        coverage = new Incomplete(0, nowMillis);
        budget = new Budget(0, 0, nowNanos);
    }

    // ---- The role

    synchronized boolean isActive() {
        return !(role instanceof Inactive);
    }

    synchronized boolean isFlushing() {
        return role instanceof Flushing;
    }

    synchronized long activeNanos(long nowNanos) {
        return switch (role) {
            case Inactive _ -> 0;
            case Active active -> nowNanos - active.sinceNanos;
            case Flushing flushing -> nowNanos - flushing.sinceNanos;
        };
    }

    /**
     * Returns whether this member has become active. If it was already, its rank is updated.
     *
     * @param failingNanos how long its attempts have been failing
     * @param handoverNanos how long they may fail before the rank grows
     */
    synchronized boolean activate(long failingNanos, long handoverNanos, long nowNanos) {
        if (role instanceof Inactive) {
            role = new Active(nowNanos);
            return true;
        } else if (role instanceof Active && Math.min(failingNanos, activeNanos(nowNanos)) > handoverNanos) {
            role = new Active(nowNanos);
            handovers++;
        } else if (failingNanos == 0 && isBackedUp(0)) {
            handovers = 0;
        }
        return false;
    }

    /** Does nothing during a flush. */
    synchronized void deactivate() {
        role = role instanceof Active ? new Inactive() : role;
    }

    /** Returns whether this member is active, and so has something to flush. */
    synchronized boolean beginFlush() {
        if (role instanceof Active(long sinceNanos)) {
            role = new Flushing(sinceNanos, BackupStatus.getDefaultInstance());
        }
        return isActive();
    }

    synchronized void close() {
        role = new Inactive();
    }

    /** An inactive member takes over the uploader's progress. Its lag counts until this member has listed the archive. */
    synchronized void follow(BackupStatus uploader, long nowMillis) {
        if (role instanceof Flushing flushing) {
            role = new Flushing(flushing.sinceNanos, uploader);
        } else if (role instanceof Inactive) {
            if (uploader.getHistory() != 0) {
                advance(new Position(
                        uploader.getHistory(),
                        uploader.getUploadedIndex(),
                        uploader.getUploadedRevision(),
                        uploader.getCheckedIndex(),
                        uploader.getUploadedDigest()));
            }
            cursor = cursor == null ? null : new Cursor(cursor.position, Long.MAX_VALUE, cursor.atGap);
            coverage = uploader.getLagMs() == 0
                    ? new Inherited(uploader.getRevision(), uploader.getUploadedIndex())
                    : new Incomplete(uploader.getRevision(), nowMillis - uploader.getLagMs());
        }
    }

    synchronized void onRestored(Upload end) {
        advance(Position.after(end, HistoryDigest.NONE));
        coverage = new Inherited(end.revision(), end.to());
    }

    // ---- Deltas

    synchronized @Nullable Position position() {
        return cursor == null ? null : cursor.position;
    }

    /** Does nothing unless the position is later than the current one. */
    synchronized void advance(Position next) {
        Position last = position();
        if (last == null
                || next.checkedIndex > last.checkedIndex
                || (next.checkedIndex == last.checkedIndex && next.index > last.index)) {
            cursor = new Cursor(next, Long.MAX_VALUE, false);
        }
    }

    /**
     * Records that an upload is needed after a position, unless that is no longer the current one. Returns the earliest
     * time that was given for it.
     */
    synchronized long markPending(Position after, long millis, boolean atGap) {
        if (cursor == null || !cursor.position.equals(after)) {
            return millis;
        }
        cursor = new Cursor(after, Math.min(cursor.pendingMillis, millis), atGap);
        return cursor.pendingMillis;
    }

    /** Continues at a later position, unless the gap has been passed meanwhile. Returns whether changes were skipped. */
    synchronized boolean skip(Position gap, Position next, long nowMillis) {
        if (cursor == null || !cursor.position.equals(gap)) {
            return false;
        }
        if (!(coverage instanceof Lost)) {
            coverage = new Incomplete(restorableRevision(), Math.min(oldestMissingMillis(), nowMillis));
        }
        advance(next);
        return true;
    }

    synchronized long requiredIndex() {
        return requiredIndex;
    }

    synchronized void require(long index) {
        requiredIndex = Math.max(requiredIndex, index);
    }

    /** Counts a delta with changes, and returns whether a listing is due. */
    synchronized boolean spend(long bytes) {
        budget = new Budget(budget.deltas - 1, budget.bytes - bytes, budget.listedNanos);
        return budget.deltas <= 0 || budget.bytes <= 0;
    }

    synchronized boolean isListingOld(long nowNanos) {
        return nowNanos - budget.listedNanos > MAX_LISTING_INTERVAL_NANOS;
    }

    // ---- Listings

    synchronized Snapshot snapshot() {
        return new Snapshot(position(), cursor != null && cursor.atGap, coverage instanceof Lost, clock);
    }

    synchronized void setBudget(long deltas, long bytes, long nowNanos) {
        budget = new Budget(deltas, bytes, nowNanos);
    }

    /** If a check has failed since a listing began, only the next listing counts. */
    private boolean isOutdated(Snapshot before) {
        return coverage instanceof Lost && !before.lost;
    }

    /** Takes a chain that reaches the position. */
    synchronized void onUnbroken(Snapshot before, Upload base, Upload end) {
        if (!isOutdated(before)) {
            coverage = new Listed(end.revision(), base.to(), end.to());
        }
    }

    /** Takes the revision at the end of a chain that does not reach the position; 0 if there is no chain. */
    synchronized void onBroken(Snapshot before, long revision, long nowMillis) {
        coverage = switch (coverage) {
            case Incomplete incomplete -> new Incomplete(revision, incomplete.sinceMillis);
            case Inherited _ -> new Incomplete(revision, nowMillis); // the peer may have another key
            case Listed _ -> new Lost(revision, nowMillis);
            case Lost lost -> isOutdated(before) ? lost : new Lost(revision, lost.sinceMillis);
        };
    }

    synchronized @Nullable ArchiveClock clock() {
        return clock;
    }

    /** Takes the listed cluster records. The clock starts again if the archive has lost the record that it counts from. */
    synchronized ArchiveClock onRecords(Snapshot before, List<ClusterRecord> records, long nowNanos) {
        if (clock == null || (clock.equals(before.clock) && clock.last() != null && !records.contains(clock.last()))) {
            clock = new ArchiveClock(null, nowNanos);
        }
        clock = records.isEmpty() ? clock : clock.after(records.getLast(), nowNanos);
        return clock;
    }

    synchronized void onRecorded(ClusterRecord record, long nowNanos) {
        clock = clock == null ? null : clock.after(record, nowNanos);
    }

    // ---- Checks

    /** Returns null if this member claims nothing. */
    synchronized @Nullable Check beginCheck() {
        Position position = position();
        if (position == null || !isActive()) {
            return null;
        }
        return switch (coverage) {
            case Incomplete _, Lost _ -> null;
            case Inherited inherited -> new Check(++checks, position, inherited.index, position.index, false);
            case Listed listed ->
                new Check(++checks, position, listed.baseIndex, Math.max(listed.endIndex, position.index), true);
        };
    }

    synchronized void onChecked(Check check, boolean passed, long nowMillis) {
        lastPassed = passed ? check : null;
        if (!passed && isComplete()) {
            coverage = new Lost(0, nowMillis);
        }
    }

    /** Returns the number of the last check that has begun. */
    synchronized long checks() {
        return checks;
    }

    // ---- What is reported

    synchronized boolean isComplete() {
        return coverage instanceof Listed || coverage instanceof Inherited;
    }

    synchronized boolean isBackedUp(long index) {
        return isComplete() && cursor != null && cursor.position.checkedIndex >= index;
    }

    /** Like {@link #isBackedUp}, but a check with a higher number must have confirmed it. */
    synchronized boolean isConfirmed(long index, long afterCheck) {
        return isComplete()
                && lastPassed != null
                && lastPassed.number > afterCheck
                && lastPassed.position.checkedIndex >= index;
    }

    /** Returns whether a peer has reported during the flush that it has backed up a state, and nothing contradicts it. */
    synchronized boolean isBackedUpByPeer(FrameInfo state) {
        return role instanceof Flushing flushing
                && !(coverage instanceof Lost)
                && flushing.peer.getError().isEmpty()
                && flushing.peer.getCheckedIndex() >= state.appliedIndex()
                && flushing.peer.getRevision() >= state.revision();
    }

    private long restorableRevision() {
        // A base may be ahead of the deltas.
        return Math.max(coverage.revision(), isComplete() && cursor != null ? cursor.position.revision : 0);
    }

    private long oldestMissingMillis() {
        long brokenMillis = switch (coverage) {
            case Incomplete incomplete -> incomplete.sinceMillis;
            case Lost lost -> lost.sinceMillis;
            case Inherited _, Listed _ -> Long.MAX_VALUE;
        };
        return Math.min(brokenMillis, cursor == null ? Long.MAX_VALUE : cursor.pendingMillis);
    }

    synchronized BackupStatus.Builder status(long nowMillis) {
        long missingMillis = oldestMissingMillis();
        BackupStatus.Builder status = BackupStatus.newBuilder()
                .setUploading(isActive())
                .setRank(handovers)
                .setRevision(restorableRevision())
                .setLagMs(missingMillis == Long.MAX_VALUE ? 0 : Math.max(1, nowMillis - missingMillis))
                .setError(coverage instanceof Lost ? LOST : "");
        Position position = position();
        return position == null
                ? status
                : status.setHistory(position.history)
                        .setUploadedIndex(position.index)
                        .setUploadedRevision(position.revision)
                        .setCheckedIndex(position.checkedIndex)
                        .setUploadedDigest(position.digest);
    }
}
