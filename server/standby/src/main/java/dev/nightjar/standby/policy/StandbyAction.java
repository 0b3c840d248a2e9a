/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.internal.StandbyState;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** What {@link StandbyPolicy} wants done. An {@link Operation} takes time; the other actions take effect at once. */
public sealed interface StandbyAction {

    /** Fails all calls to the source. Changes that have been received are still copied. */
    record Disconnect(String cause) implements StandbyAction {}

    /** Cancels the watch of the running {@link Follow}, which ends when it has copied what it has received. */
    record StopWatch() implements StandbyAction {}

    /**
     * Completes the operator's request.
     *
     * @param refusal null if it has succeeded
     * @param pause for how long neither cluster accepted writes
     */
    record Respond(@Nullable String refusal, Duration pause) implements StandbyAction {
        public static final String NOT_A_COPY = "this cluster has been promoted, and no longer follows its source";
    }

    /**
     * One operation of each task can run at a time, and different tasks run concurrently, so that hashing delays
     * neither the copying of changes nor the revocation of a permission.
     */
    enum Task {
        CONTROL,
        CHANGES,
        LEASES,
        PERMISSIONS,
        CHECKS
    }

    /** An action that ends with a {@link OperationResult}: the one that it names, {@link OperationResult.Done} or {@link OperationResult.Failed}. */
    sealed interface Operation extends StandbyAction {
        default Task task() {
            return switch (this) {
                case Verify _, Follow _ -> Task.CHANGES;
                case CopyLeases _ -> Task.LEASES;
                case CopyPermissions _ -> Task.PERMISSIONS;
                case CompareHashes _, CopyPasswords _ -> Task.CHECKS;
                default -> Task.CONTROL;
            };
        }

        /** Returns whether a member of the source computes a hash. */
        default boolean isHash() {
            return this instanceof CompareHashes || (this instanceof Verify verify && verify.byHash());
        }
    }

    /** An operation that only proposes commands. If it fails, they may still take effect. */
    sealed interface Command extends Operation {}

    /** Waits for the outcome of all earlier commands. */
    record Settle() implements Command {}

    /**
     * Replaces the replicated state. The operation ends as incomplete, and has no effect, if the state is no longer
     * {@code expected}.
     */
    record Save(StandbyState expected, StandbyState next) implements Command {}

    record Compact(long revision) implements Command {}

    /** Replaces the replicated state, and bumps the revision above any that the source may have reached. */
    record Force(StandbyState next) implements Command {}

    /** Starts the TTL of all leases that came from the source. */
    record ReleaseLeases() implements Command {}

    /** Ends with {@link OperationResult.Connected} or {@link OperationResult.Unreachable}. */
    record Connect() implements Operation {}

    /**
     * Ends with a {@link OperationResult.SourceStatus}.
     *
     * @param testFence whether to try a write that changes nothing
     */
    record Poll(boolean testFence) implements Operation {}

    record RaiseFence(long id) implements Operation {}

    record LiftFence(long id) implements Operation {}

    /**
     * Ends with {@link OperationResult.ChangedKeys}, for the revisions between the promotion and {@code lastRevision}.
     *
     * @param mayScan whether all keys may be read if those revisions have been compacted
     */
    record ReadChangedKeys(long afterRevision, long lastRevision, boolean mayScan) implements Operation {}

    /**
     * Checks that the connected member continues the standby's data, and ends with a {@link OperationResult.Verdict}.
     *
     * @param byHash false to compare only the Raft position and the last changes, which costs the source nothing
     */
    record Verify(boolean byHash) implements Operation {}

    /**
     * Copies changes from a watch, and ends with a {@link OperationResult.StreamEnd}. It reports {@link StandbyEvent.Streaming}
     * when it begins to copy.
     *
     * @param snapshotTimeout null to watch from the standby's revision. Otherwise the watch starts at the source's revision,
     *     and the changes up to there come from a snapshot.
     */
    record Follow(@Nullable Duration snapshotTimeout) implements Operation {}

    /** Ends with a {@link OperationResult.Verdict}. */
    record CompareHashes(HashTarget target) implements Operation {}

    enum HashTarget {
        CONNECTED_MEMBER,
        FOLLOWER_IF_POSSIBLE,
        FOLLOWER_ONLY
    }

    /** The operation ends as incomplete if a lease has ended between its listing and the request for its TTL. */
    record CopyLeases(LeaseScope scope, boolean throttled) implements Operation {}

    enum LeaseScope {
        /** Reads the TTLs of the leases that events have named. */
        UNKNOWN_TTLS,
        /** Also lists the leases. */
        LIST,
        /** Also reads the known TTLs again, because an ID may have been reused. */
        LIST_AND_ALL_TTLS
    }

    /** Ends with a {@link OperationResult.AuthRevision}. */
    record CopyPermissions() implements Operation {}

    /** Downloads a snapshot, and ends with a {@link OperationResult.AuthRevision}. */
    record CopyPasswords(Duration snapshotTimeout) implements Operation {}
}
