/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.backup.Catalog;
import dev.nightjar.consensus.jraft.RaftFiles.Origin;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.stamp.RevisionBump;
import dev.nightjar.state.cluster.Comparison;
import java.io.IOException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Decides the Raft position, term and revision with which a member begins, for every source of its data.
 *
 * <pre>
 *                                  index          term         revision
 *   new cluster                    1              1            1
 *   import of a stopped etcd       etcd's         etcd's       kept
 *   snapshot restore, by any tool  1              from clock   bumped at the first start
 *   backup restore, one member     bumped         from clock   bumped at the first start
 *   backup restore, a cluster      1              from clock   bumped at the first start
 *   restore at start               bumped         from clock   bumped
 *   forced cluster                 continues      from clock   bumped, if others may have had more
 * </pre>
 *
 * <p>{@link RevisionBump} decides how far the revision is bumped, unless the operator does.
 * No procedure changes an ID: as in etcd, they come from
 * the flags or from the existing directory. The peer handshake rejects members with a different history or initial
 * state. But clients such as Patroni treat a member as stale if it reports a lower term under the same cluster ID, and
 * no file records the last term of a lost cluster. Each procedure that may lose changes therefore takes its term from
 * the clock, and a restore does so again at its first start. If the clock is wrong, the new term still exceeds the
 * highest term that is known to have existed.
 *
 * @param origin the entry that stands for the initial state; the same on all members
 * @param minTerm the lower bound of this member's term; members need not agree on it
 * @param revision the revision that the source must be raised to, or 0
 * @param revisionBump the amount to add to the revision
 * @param deferredBump the bump that the member proposes before it serves clients, if there is one; see
 *     {@link #deferredBumpFor}
 */
public record StartingPoint(
        Origin origin,
        long minTerm,
        long revision,
        long revisionBump,
        @Nullable RevisionBump deferredBump) {

    static final StartingPoint NEW_CLUSTER = ofImport(Origin.FIRST);

    /**
     * The term from the clock grows by two per second, and stays below 2^31 from 2026 to 2059. A clock outside this
     * range is assumed to be wrong.
     */
    private static final Instant FIRST_TIME = Instant.parse("2026-01-01T00:00:00Z");

    private static final Instant END_TIME = Instant.parse("2060-01-01T00:00:00Z");
    private static final long MILLIS_PER_TERM = 500;

    /**
     * Added to the last known term of a lost cluster, to cover its later elections, if the clock is invalid or yields a
     * term that is more than this far behind.
     */
    private static final long TERM_MARGIN = 100;

    /**
     * Sets the entries of a restored store apart from those that its predecessor may still upload. The index that clients
     * see includes the revision, so a second bump of that size would only double it.
     */
    private static final long INDEX_MARGIN = 10_000_000;

    /** Continues after the last entry of a member that has lost nothing. */
    static StartingPoint ofImport(Origin last) {
        return new StartingPoint(last, 0, 0, 0, null);
    }

    /** Begins with a restored state whose revision the operator has chosen. */
    public static StartingPoint ofRestore(long revisionBump, long nowMillis) {
        return new StartingPoint(Origin.FIRST, termAt(nowMillis), 0, revisionBump, null);
    }

    /**
     * Begins with the state of a snapshot. The revision is bumped at the first start, as for {@link #ofBackup}.
     *
     * @param fileMillis when the file was written, which stands in for the time of its newest change if etcd has made that
     */
    public static StartingPoint ofSnapshot(long fileMillis, long nowMillis) {
        return new StartingPoint(Origin.FIRST, termAt(nowMillis), 0, 0, new RevisionBump(0, fileMillis));
    }

    /**
     * Begins with a state from an archive. The revision is bumped at the first start, because the members must agree on
     * the new revision, and because another restored store may serve clients until then.
     *
     * @param members the size of the new cluster
     */
    public static StartingPoint ofBackup(Catalog archive, int members, long nowMillis) throws IOException {
        StartingPoint sole = ofBackupNow(archive, nowMillis);
        // The bump by 1 compacts the history. Otherwise members that were restored from different bases would hold
        // different parts of it.
        return new StartingPoint(members == 1 ? sole.origin : Origin.FIRST, sole.minTerm, 0, 1, archive.revisionBump());
    }

    /**
     * Like {@link #ofBackup} for one member, but bumps the revision immediately. Used for a restore at startup, and to
     * write a snapshot.
     */
    public static StartingPoint ofBackupNow(Catalog archive, long nowMillis) throws IOException {
        long revision = archive.revisionBump().next(nowMillis);
        long index = archive.highestIndex() + INDEX_MARGIN;
        long term = termAfter(archive.highestTerm(), nowMillis);
        return new StartingPoint(new Origin(index, Origin.FIRST.term()), term, revision, 0, null);
    }

    /** Returns the deferred bump of a restored store. A snapshot's revision and time are not known before it is read. */
    @Nullable
    RevisionBump deferredBumpFor(StoreWriter restored) {
        if (deferredBump == null || deferredBump.highest() > 0) {
            return deferredBump;
        }
        long lastMillis = restored.times().lastMillis();
        return new RevisionBump(restored.currentRevision(), lastMillis == 0 ? deferredBump.millis() : lastMillis);
    }

    /** Returns the lower bound of the term after a restore or {@code --force-new-cluster}. */
    static long termAt(long nowMillis) {
        Instant now = Instant.ofEpochMilli(nowMillis);
        long term = now.isAfter(END_TIME) ? 0 : (nowMillis - FIRST_TIME.toEpochMilli()) / MILLIS_PER_TERM;
        return Math.max(term, Comparison.MIN_RESTORED_TERM);
    }

    static long termAfter(long known, long nowMillis) {
        long term = termAt(nowMillis);
        boolean isClockWrong = term == Comparison.MIN_RESTORED_TERM || known - term > TERM_MARGIN;
        return Math.max(term, known + (isClockWrong ? TERM_MARGIN : 1));
    }
}
