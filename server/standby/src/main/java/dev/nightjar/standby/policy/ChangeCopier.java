/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static dev.nightjar.standby.policy.Millis.SECOND;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.OperationResult.StreamEnd;
import dev.nightjar.standby.policy.OperationResult.Verdict;
import dev.nightjar.standby.policy.SourceCosts.Baseline;
import dev.nightjar.standby.policy.StandbyAction.Follow;
import dev.nightjar.standby.policy.StandbyAction.StopWatch;
import dev.nightjar.standby.policy.StandbyAction.Task;
import dev.nightjar.standby.policy.StandbyAction.Verify;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that copies the source's changes. Every watch follows a comparison or a snapshot, because the source
 * may have been restored since the previous watch ended.
 *
 * <pre>
 * From            To           When
 * (start)         Idle
 * Idle            Verifying    a watch can catch up, and the source's status is fresh
 * Verifying       Verified     the source continues the standby's data
 * Verified        Opening      a watch can still catch up
 * Verified        Idle         any other event comes first
 * Idle, Verified  Downloading  a snapshot is needed, and the throttle allows it
 * Opening         Streaming    the watch is open
 * Downloading     Streaming    the snapshot has been loaded
 * any other       Idle         its operation has ended in any other way
 * </pre>
 */
final class ChangeCopier {

    private sealed interface CopyState {}

    /** @param snapshotCause why an earlier operation has ruled out a watch from the standby's revision, or null */
    private record Idle(long resumeAt, @Nullable String snapshotCause) implements CopyState {}

    private record Verifying() implements CopyState {}

    private record Verified() implements CopyState {}

    private record Opening() implements CopyState {}

    private record Downloading(String snapshotCause) implements CopyState {}

    private record Streaming() implements CopyState {}

    private final TaskTable tasks;
    private final SourceHealth health;
    private final DownloadThrottle downloads;

    private CopyState state = new Idle(0, null);

    /** The last poll whose revision has been received. It is forgotten when a watch ends. */
    private @Nullable SourceStatus delivered;

    ChangeCopier(TaskTable tasks, SourceHealth health, DownloadThrottle downloads) {
        this.tasks = tasks;
        this.health = health;
        this.downloads = downloads;
    }

    boolean isStreaming() {
        return state instanceof Streaming;
    }

    boolean isDownloading() {
        return state instanceof Downloading;
    }

    // ---- Transitions

    /** A comparison holds only for the event that reports it. Any later, the source may have been restored again. */
    void expireVerification() {
        if (state instanceof Verified) {
            state = new Idle(0, null);
        }
    }

    /** Starts the next operation towards streaming, if one is due. */
    void plan(SourceStatus source, boolean etcd, LocalState local) {
        boolean due = state instanceof Verified || (state instanceof Idle idle && local.now() >= idle.resumeAt);
        // Unlike changes, a snapshot that replaces the data may need less space than the standby uses now.
        boolean replaces = local.state() == State.BOOTSTRAPPING || source.compactedRevision() > local.revision();
        if (!due || (local.shortage() != null && !replaces)) {
            return;
        }
        String cause = causeOfSnapshot(source, etcd, local);
        if (cause != null) {
            if (downloads.remainingDelay(source, local) <= 0) {
                tasks.start(new Follow(downloads.timeout(source)), local);
                state = new Downloading(cause);
            }
        } else if (state instanceof Verified) {
            tasks.start(new Follow(null), local);
            state = new Opening();
        } else if (health.hasFreshStatus(local)) {
            tasks.start(new Verify(SourceCosts.isSmall(source)), local);
            state = new Verifying();
        }
    }

    void onStreaming(LocalState local) {
        if (isDownloading()) {
            downloads.onDownloadEnded(false, local);
        }
        state = new Streaming();
    }

    /** Records the end of the operation. If its result counts, {@link #onVerdict} or {@link #onStreamEnd} follows. */
    void onEnded(boolean failed, LocalState local) {
        if (isDownloading()) {
            downloads.onDownloadEnded(failed, local);
        }
        if (!(state instanceof Verifying)) {
            delivered = null;
        }
        state = new Idle(0, knownCause());
    }

    void onVerdict(Verdict verdict) {
        state = verdict == Verdict.EQUAL
                ? new Verified()
                : new Idle(0, "the source has compacted the revisions that would be compared");
    }

    void onStreamEnd(StreamEnd end, long delay, LocalState local) {
        state = new Idle(
                local.now() + delay,
                end == StreamEnd.RESPONSE_TOO_LARGE ? "a revision is too large for a watch" : knownCause());
    }

    // ---- The backlog

    /** Stops a watch that has fallen so far behind that it slows down the source. */
    void onPolled(SourceStatus polled, @Nullable SourceStatus previous, boolean etcd, LocalState local) {
        long received = etcd ? local.receivedRevision() : local.revision();
        if (received >= polled.revision()) {
            delivered = polled;
        } else if (previous != null
                && received >= previous.revision()
                && polled.revision() - received <= SourceCosts.MAX_BACKLOG_REVISIONS) {
            delivered = previous;
        } else if (etcd && received > 0) {
            Baseline baseline = delivered == null
                    ? local.baseline()
                    : new Baseline(delivered.usedBytes(), delivered.compactedRevision());
            if (!SourceCosts.isBacklogSmall(polled, received, baseline)) {
                tasks.add(new StopWatch());
            }
        }
    }

    /**
     * Records the source's Raft index and size at a revision that the standby has, unless they are close to the last
     * recorded values.
     */
    void addPosition(StandbyState.Builder next, LocalState local) {
        SourceStatus at = delivered;
        if (isStreaming()
                && at != null
                && at.revision() <= local.revision()
                && at.raftIndex() >= next.getSourceIndex()
                && (Math.abs(at.usedBytes() - next.getSourceBytes()) >= SourceCosts.BASELINE_STEP_BYTES
                        || at.compactedRevision() != next.getSourceCompactedRevision()
                        || at.revision() - next.getSourceIndexRevision() >= SourceCosts.BATCH_REVISIONS)) {
            next.setSourceIndex(at.raftIndex())
                    .setSourceIndexRevision(at.revision())
                    .setSourceBytes(at.usedBytes())
                    .setSourceCompactedRevision(at.compactedRevision());
        }
    }

    /** Returns whether to repeat the source's last compaction now. */
    boolean mustCompact(SourceStatus source, LocalState local) {
        long compacted = source.compactedRevision();
        // A standby that is out of space does not follow, but it still compacts, because it needs the freed space.
        return (isStreaming() || (local.shortage() != null && !tasks.isBusy(Task.CHANGES)))
                && compacted > Math.max(0, local.compactedRevision())
                && compacted <= local.revision();
    }

    /** See {@link LeaderStatus#lagCause}. */
    String describeLag(SourceStatus source, boolean etcd, LocalState local) {
        if (isStreaming()) {
            return "";
        }
        String cause = causeOfSnapshot(source, etcd, local);
        if (cause == null) {
            return "checking that the source's history matches the standby's data";
        }
        long wait = downloads.remainingDelay(source, local);
        if (!tasks.isBusy(Task.CHANGES) && wait > 0) {
            return "waiting " + Math.ceilDiv(wait, SECOND)
                    + " s to limit the load on the source; a snapshot is needed because " + cause;
        }
        return local.state() == State.BOOTSTRAPPING ? "" : "catching up from a snapshot, because " + cause;
    }

    /** Returns why the standby cannot watch from its own revision, or null. */
    private @Nullable String causeOfSnapshot(SourceStatus source, boolean etcd, LocalState local) {
        if (local.state() == State.BOOTSTRAPPING) {
            return "the standby has no data yet";
        }
        String known = knownCause();
        if (known != null) {
            return known;
        }
        if (source.compactedRevision() > local.revision()) {
            return "the source has compacted revisions that the standby lacks";
        }
        return etcd && !SourceCosts.isBacklogSmall(source, local.revision(), local.baseline())
                ? "a watch of the " + (source.revision() - local.revision())
                        + " missing revisions would slow down the source"
                : null;
    }

    /** A snapshot that was found necessary stays so until one has been loaded. */
    private @Nullable String knownCause() {
        return switch (state) {
            case Idle idle -> idle.snapshotCause;
            case Downloading downloading -> downloading.snapshotCause;
            case Verifying _, Verified _, Opening _, Streaming _ -> null;
        };
    }
}
