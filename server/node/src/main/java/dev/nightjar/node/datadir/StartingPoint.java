/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.datadir;

import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.Upload;
import dev.nightjar.consensus.jraft.RaftFiles.Origin;
import dev.nightjar.mvcc.stamp.RevisionClock;
import org.jspecify.annotations.Nullable;

/**
 * Decides the Raft position, term and revision with which a member begins, for every source of its data.
 *
 * <pre>
 *                                  index          term         revision
 *   new cluster                    1              1            1
 *   import of a stopped etcd       etcd's         etcd's       kept
 *   snapshot restore, by any tool  1              from clock   kept, or raised by --bump-revision
 *   backup restore, one member     from clock     from clock   from the clock at the first start
 *   backup restore, a cluster      1              from clock   from the first leader's clock
 *   restore at start               from clock     from clock   from clock
 *   forced cluster                 continues      from clock   kept
 * </pre>
 *
 * <p>No procedure changes an ID: as in etcd, they come from the flags or from the existing directory. The peer
 * handshake rejects members with a different history or initial state. But clients such as Patroni take a
 * lower term under the same cluster ID for a stale member, and no file knows the last term of a lost cluster. Each
 * procedure that may lose changes therefore takes its term from the {@link RevisionClock}, and a restore does so again
 * at its first start.
 *
 * @param origin the entry that stands for the initial state; the same on all members
 * @param minTerm the lower bound of this member's term; members need not agree on it
 * @param revision the revision that the source must be raised to, or 0
 * @param revisionBump the amount to add to the revision
 * @param deferredRaise the clock with which the first log entry raises the revision, if it does
 */
public record StartingPoint(
        Origin origin,
        long minTerm,
        long revision,
        long revisionBump,
        @Nullable RevisionClock deferredRaise) {
    static final StartingPoint NEW_CLUSTER = ofImport(Origin.FIRST);

    /** Allows for one election per millisecond. */
    private static final long REVISIONS_PER_TERM = 100;

    /** Continues after the last entry of a member that has lost nothing. */
    static StartingPoint ofImport(Origin last) {
        return new StartingPoint(last, 0, 0, 0, null);
    }

    /** Begins with a restored state whose revision the operator has chosen. */
    public static StartingPoint ofRestore(long revisionBump, long nowMillis) {
        return new StartingPoint(Origin.FIRST, termAt(nowMillis), 0, revisionBump, null);
    }

    /**
     * Begins with a state from an archive. The revision is raised at the first start, because the members must agree on
     * it, and because another restored store may serve until then.
     *
     * @param members the size of the new cluster
     */
    public static StartingPoint ofBackup(Catalog archive, int members, long nowMillis) {
        StartingPoint sole = ofBackupNow(archive, nowMillis);
        // The bump compacts the history, of which members that have read different bases have different parts.
        RevisionClock clock = archive.clock(Upload::revision);
        return members == 1
                ? new StartingPoint(sole.origin, sole.minTerm, 0, 1, clock)
                : new StartingPoint(Origin.FIRST, sole.minTerm, 0, 1, clock.rounded());
    }

    /** Like {@link #ofBackup} for one member, but raises the revision at once: at start, or to write a snapshot. */
    public static StartingPoint ofBackupNow(Catalog archive, long nowMillis) {
        long revision = archive.clock(Upload::revision).next(nowMillis);
        // The archive records no terms. But each stems from an earlier time or from an index, as this one does.
        long index = archive.clock(upload -> Math.max(upload.to(), RevisionClock.at(upload.millis() - 1)))
                .next(nowMillis);
        return new StartingPoint(new Origin(index, Origin.FIRST.term()), index / REVISIONS_PER_TERM, revision, 0, null);
    }

    /** Returns the lower bound of the term after a restore or {@code --force-new-cluster}. */
    static long termAt(long nowMillis) {
        return RevisionClock.at(nowMillis) / REVISIONS_PER_TERM;
    }
}
