/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import dev.nightjar.mvcc.read.ReadScope;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.stamp.StampCorrection;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.StoredRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Assigns times to revisions, and finds the revision at a time. The apply thread assigns; any thread may read.
 *
 * <p>A revision gets the time in its log entry, or that of the previous revision if that is later. If this were the
 * only rule, a clock that was once a year ahead would stop the time for a year. So each step of more than {@link
 * #JUMP_MILLIS} is recorded in a row as a <i>jump</i>, and the time may return into the gap that an earlier jump has
 * skipped. Records are immutable, so that correction is applied when they are read:
 *
 * <pre>
 *   revision    7      8       9       10
 *   stored      Mon    2028    2028    Tue      jumps at 8 and 10
 *   read        Mon    Tue     Tue     Tue
 * </pre>
 *
 * <p>A clock that falls behind into a period with revisions changes no earlier time.
 */
public final class RevisionTimes implements StampCorrection {
    /** More than any confusion of time zones. A store that is idle for this long also records a jump. */
    static final long JUMP_MILLIS = TimeUnit.DAYS.toMillis(2);

    /** The first jump starts at 2026-01-01, so that a clock that was wrong from the start can be corrected. */
    private static final long EARLIEST_MILLIS = 1_767_225_600_000L;

    /** In revision order. The first one marks the start of times. Replaced as a whole. */
    private volatile List<Jump> jumps = List.of();

    private volatile List<Jump> corrections = List.of();
    private volatile long lastMillis;

    private record Jump(long revision, long fromMillis, long toMillis) {}

    /**
     * The result of {@link #find}, with the fields of {@code FindRevisionResponse}.
     *
     * @param revision 0 if the time is before {@code oldestMillis}
     */
    public record Lookup(long revision, long millis, long oldestRevision, long oldestMillis, boolean compacted) {}

    void load(List<Row> rows, ReadScope scope) {
        setJumps(rows.stream()
                .map(row -> {
                    ByteBuffer body = ByteBuffer.wrap(row.body());
                    return new Jump(ByteBuffer.wrap(row.id()).getLong(), body.getLong(), body.getLong());
                })
                .toList());
        if (isStarted()) {
            lastMillis = millisOf(scope.log(), scope.newestRevision());
        }
    }

    private void setJumps(List<Jump> all) {
        corrections = all.stream()
                .skip(1)
                .filter(jump -> jump.toMillis < jump.fromMillis)
                .toList();
        jumps = all;
    }

    // ---- any thread

    /** Returns whether new revisions get a time. */
    public boolean isStarted() {
        return !jumps.isEmpty();
    }

    /** Returns the time of the newest revision, or 0 if it has none. */
    public long lastMillis() {
        return lastMillis;
    }

    /**
     * Subtracts a duration from a time. Periods that a clock jump has skipped do not count toward the duration, because
     * that time may never have passed.
     */
    public long subtract(long millis, long durationMillis) {
        long result = millis - durationMillis;
        long end = millis;
        for (Jump jump : jumps.reversed()) {
            if (jump.fromMillis < jump.toMillis && jump.toMillis <= end && jump.toMillis > result) {
                result -= jump.toMillis - jump.fromMillis;
                end = jump.fromMillis;
            }
        }
        return result;
    }

    @Override
    public Stamp correct(long revision, Stamp stored) {
        long millis = correct(revision, stored.millis());
        return millis == stored.millis() ? stored : new Stamp(millis, stored.author());
    }

    private long correct(long revision, long storedMillis) {
        long millis = storedMillis;
        for (Jump correction : corrections) {
            if (correction.revision > revision) {
                millis = Math.min(millis, correction.toMillis);
            }
        }
        return millis;
    }

    /** Finds the newest published revision whose time is not after the given one. Reads some dozen records. */
    Lookup find(ReadScope scope, long millis) {
        long newest = scope.newestRevision();
        if (!isStarted() || jumps.getFirst().revision > newest) {
            return new Lookup(0, 0, 0, 0, false);
        }
        // Taken after the newest revision is read and before the compacted one, so it has all revisions between them.
        RecordStore.Snapshot log = scope.log();
        long compacted = scope.published().compactedRevision();
        long first = jumps.getFirst().revision;
        long oldest = Math.max(first, compacted);
        if (oldest > newest) {
            return find(scope, millis);
        }
        boolean isCompacted = compacted >= first && compacted > 1;
        long oldestMillis = millisOf(log, oldest);
        if (millis < oldestMillis) {
            return new Lookup(0, 0, oldest, oldestMillis, isCompacted);
        }
        long low = oldest;
        for (long high = newest; low < high; ) {
            long middle = (low + high + 1) >>> 1;
            if (millisOf(log, middle) <= millis) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return new Lookup(low, millisOf(log, low), oldest, oldestMillis, isCompacted);
    }

    /** The start revision and a raised revision have no stamped record, only a jump. */
    private long millisOf(RecordStore.Snapshot log, long revision) {
        for (Jump jump : jumps) {
            if (jump.revision == revision) {
                return correct(revision, jump.toMillis);
            }
        }
        StoredRecord record = log.cursor(revision, Long.MAX_VALUE).next();
        if (record == null) {
            throw new IllegalStateException("revision " + revision + " has no record");
        }
        return correct(revision, record.stamp().millis());
    }

    // ---- apply thread

    /** Starts times at the current revision, unless they have started. */
    void start(WriteBatch batch, long millis) {
        if (!isStarted()) {
            addJump(batch, new Jump(batch.current().revision(), EARLIEST_MILLIS, millis));
            lastMillis = millis;
        }
    }

    /** Returns the stamp for the next revision, given that of its log entry. */
    Stamp next(Stamp proposed) {
        if (!isStarted()) {
            return Stamp.NONE;
        }

        long millis = proposed.millis();
        boolean accepted = millis >= lastMillis || (lastMillis - millis > JUMP_MILLIS && wasSkipped(millis));
        return accepted ? proposed : new Stamp(lastMillis, proposed.author());
    }

    private boolean wasSkipped(long millis) {
        return jumps.stream()
                .anyMatch(jump -> jump.fromMillis <= millis && millis < correct(jump.revision, jump.toMillis));
    }

    /** Records the time that {@link #next} has returned for a new revision. */
    void onRevision(WriteBatch batch, long revision, long millis) {
        if (isStarted()) {
            if (Math.abs(millis - lastMillis) > JUMP_MILLIS) {
                addJump(batch, new Jump(revision, lastMillis, millis));
            }
            lastMillis = millis;
        }
    }

    /** Gives a bumped revision the time of the previous revision. */
    void onRaise(WriteBatch batch, long revision) {
        addJump(batch, new Jump(revision, lastMillis, lastMillis));
    }

    private void addJump(WriteBatch batch, Jump jump) {
        batch.putRow(
                RowTypes.TIME_JUMP,
                ByteBuffer.allocate(Long.BYTES).putLong(jump.revision).array(),
                ByteBuffer.allocate(2 * Long.BYTES)
                        .putLong(jump.fromMillis)
                        .putLong(jump.toMillis)
                        .array());
        setJumps(Stream.concat(jumps.stream(), Stream.of(jump)).toList());
    }

    /** Derives the jumps from the revisions of a backup, which it is given in order. Not thread-safe. */
    public static final class Restore {
        private final List<Jump> jumps = new ArrayList<>();
        private long lastRevision;
        private long lastMillis;

        /** Adds a change. Times start again after one without a time, which etcd has written in between. */
        public void add(long revision, long millis) {
            if (millis < lastMillis) {
                jumps.clear();
            }
            if (millis != 0 && (jumps.isEmpty() || millis - lastMillis > JUMP_MILLIS)) {
                jumps.add(new Jump(revision, jumps.isEmpty() ? EARLIEST_MILLIS : lastMillis, millis));
            }
            lastRevision = revision;
            lastMillis = millis;
        }

        /** Adds a revision without changes, such as one that was raised. */
        public void addEmpty(long revision) {
            if (!jumps.isEmpty() && revision > lastRevision) {
                jumps.add(new Jump(revision, lastMillis, lastMillis));
                lastRevision = revision;
            }
        }

        /** Writes the jumps into the current batch of the restored store. */
        public void writeTo(StoreWriter store) {
            StoreState state = store.state();
            jumps.forEach(jump -> state.times.addJump(state.batch, jump));
            state.times.lastMillis = lastMillis;
        }
    }
}
