/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static dev.nightjar.standby.policy.Millis.HOUR;
import static dev.nightjar.standby.policy.Millis.MINUTE;
import static dev.nightjar.standby.policy.Millis.SECOND;

import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.OperationResult.Verdict;
import dev.nightjar.standby.policy.StandbyAction.CompareHashes;
import dev.nightjar.standby.policy.StandbyAction.CopyLeases;
import dev.nightjar.standby.policy.StandbyAction.CopyPasswords;
import dev.nightjar.standby.policy.StandbyAction.CopyPermissions;
import dev.nightjar.standby.policy.StandbyAction.HashTarget;
import dev.nightjar.standby.policy.StandbyAction.LeaseScope;
import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.TaskTable.Started;
import org.jspecify.annotations.Nullable;

/** Schedules what a watch does not deliver: the copies of leases, permissions and passwords, and the hashes. */
final class SyncSchedule {

    private final TaskTable tasks;
    private final DownloadThrottle downloads;

    private long nextTtlsAt;
    private long nextLeaseListAt;
    private long nextPermissionsAt;
    private long nextPasswordsAt;
    private long nextHashAt;

    /** The source's auth revision; -1 until it has been read on this connection. */
    private long authRevision = -1;

    private boolean noFollower;

    SyncSchedule(TaskTable tasks, DownloadThrottle downloads, LocalState local) {
        this.tasks = tasks;
        this.downloads = downloads;
        // A leader that keeps restarting must not cause a hash each time.
        nextHashAt = local.now() + (local.status().getVerifiedRevision() == 0 ? 10 * SECOND : MINUTE);
    }

    /**
     * Starts the operations that are due while changes are streaming.
     *
     * @param requestRunning whether the steps of an operator's request take the place of the schedule
     */
    void plan(SourceStatus source, boolean etcd, boolean requestRunning, LocalState local) {
        long now = local.now();
        if (local.state() != State.PROMOTING && now >= nextPermissionsAt) {
            tasks.start(new CopyPermissions(), local);
        }
        if (requestRunning) {
            return;
        }
        if (now >= nextLeaseListAt) {
            tasks.start(new CopyLeases(LeaseScope.LIST, true), local);
        } else if (local.unknownTtls() > 0 && now >= nextTtlsAt) {
            tasks.start(new CopyLeases(LeaseScope.UNKNOWN_TTLS, true), local);
        }
        if (needsPasswords(local) && now >= nextPasswordsAt && downloads.remainingDelay(source, local) <= 0) {
            tasks.start(copyPasswords(source), local);
        } else if (now >= nextHashAt && !(hashPausesWrites(source, etcd) && hasOneVoter(source))) {
            tasks.start(harmlessComparison(source, etcd), local);
        }
    }

    /**
     * Schedules the next run of an operation, whether or not it has succeeded. If its cost grows with the data, the
     * delay is a multiple of its duration, so that it takes only a small share of the source's time.
     */
    void onEnded(Started started, boolean failed, LocalState local) {
        long now = local.now();
        long duration = now - started.at();
        switch (started.operation()) {
            case CopyLeases copy when copy.scope() == LeaseScope.UNKNOWN_TTLS -> nextTtlsAt = now + SECOND;
            case CopyLeases _ -> nextLeaseListAt = now + Math.clamp(50 * duration, 5 * SECOND, HOUR);
            // etcd logs an entry for each of these calls.
            case CopyPermissions _ -> nextPermissionsAt = now + Math.clamp(5 * duration, 2 * SECOND, MINUTE);
            case CopyPasswords _ -> {
                nextPasswordsAt = now + Math.clamp(60 * duration, 10 * SECOND, HOUR);
                downloads.onDownloadEnded(failed, local);
            }
            case Operation other when other.isHash() -> nextHashAt = now + Math.clamp(300 * duration, MINUTE, HOUR);
            default -> {}
        }
    }

    void onConnected() {
        authRevision = -1;
    }

    void onAuthRevision(long revision) {
        authRevision = revision;
    }

    void onVerdict(Verdict verdict) {
        noFollower = verdict == Verdict.NO_FOLLOWER;
    }

    void onSnapshotLoaded(@Nullable SourceStatus source, LocalState local) {
        if (source != null && SourceCosts.isSmall(source)) {
            nextHashAt = local.now();
        }
    }

    /**
     * Any change of the auth revision requires a copy of the passwords, because the API does not tell whether a
     * password was changed.
     */
    boolean needsPasswords(LocalState local) {
        return authRevision >= 0 && authRevision != local.logged().getPasswordRevision();
    }

    CopyPasswords copyPasswords(SourceStatus source) {
        return new CopyPasswords(downloads.timeout(source));
    }

    /** Returns a comparison that does not pause the source's writes. */
    static CompareHashes harmlessComparison(SourceStatus source, boolean etcd) {
        return new CompareHashes(
                hashPausesWrites(source, etcd) ? HashTarget.FOLLOWER_ONLY : HashTarget.FOLLOWER_IF_POSSIBLE);
    }

    /** See {@link LeaderStatus#verificationWaiting}. */
    boolean isHashWaiting(SourceStatus source, boolean etcd) {
        return hashPausesWrites(source, etcd) && (hasOneVoter(source) || noFollower);
    }

    private static boolean hashPausesWrites(SourceStatus source, boolean etcd) {
        return etcd && !SourceCosts.isSmall(source);
    }

    private static boolean hasOneVoter(SourceStatus source) {
        return source.members().stream()
                        .filter(member -> !member.getIsLearner())
                        .count()
                <= 1;
    }
}
