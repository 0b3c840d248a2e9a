/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.datadir.NodeFiles;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.replication.proposal.Proposer;
import dev.nightjar.replication.proposal.ReadBarrier;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rejects writes that exceed the backend quota or the cluster's disks, and raises the {@code NOSPACE} alarm for these.
 * A full disk rejects nothing while a majority of the voters has free space; this member then falls
 * behind and the others continue.
 *
 * <p>Garbage does not raise the alarm: a write that only garbage keeps out waits for it; see {@link SpaceRequest}.
 *
 * <p>A read replica's own limits never raise the alarm. It ignores its quota, and the voters apply theirs to its writes
 * after the fact.
 *
 * <p>Thread-safe, except for the periodic checks, which are confined to the ticker.
 */
public final class StoreQuota implements Proposer.SpaceGuard {
    private static final Logger LOG = LoggerFactory.getLogger(StoreQuota.class);

    /** There is {@link Headroom} while at least this fraction (1/n) of a limit is unused. */
    private static final int HEADROOM_DIVISOR = 10;

    /** A defragmentation is worthwhile if at least this fraction (1/n) of the store is garbage. */
    private static final int GARBAGE_DIVISOR = 16;

    /** After this long, a write that the live data allows may exceed the quota instead of waiting for merges. */
    private static final long MAX_MERGE_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** A write that has waited this long for space fails with a retryable error. */
    private static final long MAX_WAIT_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** What readers may retain of a resource that is running out. */
    private static final long SCARCE_RETENTION_BYTES = 1 << 20;

    private final NodeFiles files;
    private final BooleanSupplier isMerging;
    private final Registries registries;
    private final ReadBarrier readBarrier;
    private final Consumer<PendingWrite> proposer;
    private final Supplier<CompletableFuture<Boolean>> isClusterOutOfSpace;
    private final Executor tasks;
    private final long quotaBytes;
    private final StateLimit state;
    private long lastAdditions;

    /** The unfinished check of the writes that read replicas have added. */
    private @Nullable SpaceRequest replicaWrites;

    /** Whether a write has waited for a compaction since the last {@link #checkReaders}. */
    private final AtomicBoolean compactionAwaited = new AtomicBoolean();

    /**
     * The size of the latest write that exceeded the quota, capped so that an oversized one cannot deny headroom
     * forever.
     */
    private volatile long rejectedBytes;

    /** The latest attempt to raise the alarm, shared by all callers while it is in flight. */
    @GuardedBy("this")
    private CompletableFuture<ApiError> alarmProposal = CompletableFuture.completedFuture(ApiError.NO_SPACE);

    /**
     * A reason to raise the alarm.
     *
     * @param persists measures again whether the reason holds; may block
     */
    private record Shortage(String reason, Supplier<Boolean> persists) {}

    /**
     * @param isClusterOutOfSpace completes with whether the voters that have free space are fewer than a majority
     * @param tasks runs checks that may block
     */
    public StoreQuota(
            NodeFiles files,
            BooleanSupplier isMerging,
            Registries registries,
            ReadBarrier readBarrier,
            Consumer<PendingWrite> proposer,
            Supplier<CompletableFuture<Boolean>> isClusterOutOfSpace,
            Executor tasks,
            long quotaBytes,
            StateLimit state) {
        this.files = files;
        this.isMerging = isMerging;
        this.registries = registries;
        this.readBarrier = readBarrier;
        this.proposer = proposer;
        this.isClusterOutOfSpace = isClusterOutOfSpace;
        this.tasks = tasks;
        this.quotaBytes = quotaBytes;
        this.state = state;
    }

    /** Returns null if a write of the given size can proceed at once; otherwise the request that decides on it. */
    public @Nullable SpaceRequest requestSpace(long costBytes) {
        return costBytes > 0 && ((exceedsQuota(costBytes) && !isReplica()) || isDiskFull())
                ? new SpaceRequest(costBytes)
                : null;
    }

    private boolean isDiskFull() {
        return files.reserve().isInUse() && isClusterPossiblyOutOfSpace();
    }

    @Override
    public long maxBytesInFlight() {
        return files.reserve().maxBytesInFlight();
    }

    @Override
    public boolean shouldReject(PendingWrite write) {
        return files.reserve().shouldReject(write.type(), write.submittedNanos()) && isClusterPossiblyOutOfSpace();
    }

    private boolean isClusterPossiblyOutOfSpace() {
        return isClusterOutOfSpace.get().getNow(true);
    }

    @Override
    public void onRejected(Executor eventLoop, Consumer<ApiError> callback) {
        Consumer<Boolean> respond = outOfSpace -> {
            if (outOfSpace) {
                ensureAlarm(diskShortage(), eventLoop, callback);
            } else {
                callback.accept(ApiError.TOO_MANY_REQUESTS); // a retry will be accepted
            }
        };
        Supervisor.observe(isClusterOutOfSpace.get().thenAcceptAsync(respond, eventLoop));
    }

    /**
     * Raises the alarm if other members keep adding data that this member would reject: the cluster is out of disk
     * space, or read replicas, which check no quota, have filled a voter's. If the proposal fails, the next addition
     * triggers another.
     *
     * @param additions a count of the applied commands that added data
     */
    public void checkAdditions(long additions, Executor ticker) {
        if (registries.members().all().size() <= 1) {
            return;
        }
        if (additions != lastAdditions) {
            if (isClusterOutOfSpace.get().getNow(false)) {
                ensureAlarm(diskShortage(), ticker, _ -> {});
            } else if (replicaWrites == null
                    && exceedsQuota(0)
                    && registries.members().hasReplicas()
                    && isVoter()) {
                replicaWrites = new SpaceRequest(0);
            }
        }
        lastAdditions = additions;
        if (replicaWrites != null
                && (replicaWrites.isAllowedByLiveData() || replicaWrites.tryComplete(ticker, _ -> {}))) {
            replicaWrites = null;
        }
    }

    /** Evicts the readers that retain more than the quota, the disk and the memory for the index can spare. */
    public void checkReaders(RetentionLimiter readers) {
        StoreReader store = files.store();
        Retention limit = usage().retentionLimit();
        boolean diskFull = files.reserve().isInUse();
        long historyBytes = limit.historyBytes();
        if (compactionAwaited.getAndSet(false) || isAlarmRaised()) {
            historyBytes = 0;
        } else if (diskFull || state.isScarce()) {
            historyBytes = Math.min(historyBytes, SCARCE_RETENTION_BYTES);
        }
        long maxDeletedBytes = diskFull ? SCARCE_RETENTION_BYTES : limit.deletedBytes();
        long deletedBytes = store.deletedBytes();
        if (deletedBytes > maxDeletedBytes || store.compaction().indexCompactedRevision() < store.compactedRevision()) {
            long maxResponseBytes = diskFull ? SCARCE_RETENTION_BYTES : usage().responseRetentionBytes();
            readers.enforce(new Retention(historyBytes, maxDeletedBytes), maxResponseBytes, deletedBytes);
        }
    }

    /** Records that a write is waiting for a compaction. Readers must then not delay that compaction. */
    public void onCompactionAwaited() {
        compactionAwaited.set(true);
    }

    private boolean isAlarmRaised() {
        return registries.alarms().isRaised(AlarmType.NOSPACE);
    }

    private boolean isReplica() {
        return registries.members().isReplica(files.identity().memberId().value());
    }

    private boolean isVoter() {
        Member self = registries.members().find(files.identity().memberId().value());
        return self != null && !self.getIsLearner();
    }

    /**
     * Returns the size of the latest write that this member rejected for exceeding the quota, at most half of the
     * quota.
     */
    long rejectedBytes() {
        return rejectedBytes;
    }

    /** Returns whether this member could accept a write of the given size, and would then still have a margin. */
    Headroom headroom(long writeBytes) {
        boolean belowQuotas = isWellBelow(files.store().sizeBytes() + writeBytes, quotaBytes);
        return new Headroom(belowQuotas, !files.reserve().isFull());
    }

    /** Returns whether a defragmentation would shrink the store noticeably. */
    boolean needsDefragmentation() {
        long bytes = files.store().sizeBytes();
        return bytes - files.store().sizeInUseBytes() >= bytes / GARBAGE_DIVISOR;
    }

    private static boolean isWellBelow(long bytes, long limitBytes) {
        return bytes <= limitBytes - limitBytes / HEADROOM_DIVISOR;
    }

    private boolean exceedsQuota(long costBytes) {
        return files.store().sizeBytes() + costBytes >= quotaBytes;
    }

    private QuotaUsage usage() {
        return QuotaUsage.of(files.store(), quotaBytes, isReplica());
    }

    private Shortage quotaShortage(long costBytes) {
        return new Shortage(
                "exceeded backend quota", () -> usage().isFilledBy(files.store().sizeInUseBytes() + costBytes));
    }

    private Shortage diskShortage() {
        return new Shortage("the disk is full", files.reserve()::isStillFull);
    }

    /** Calls back with {@link ApiError#NO_SPACE} once the alarm is committed, or with the error that prevented it. */
    private void ensureAlarm(Shortage shortage, Executor eventLoop, Consumer<ApiError> callback) {
        // Without the barrier this member could still see an alarm whose disarming has been acknowledged.
        readBarrier.await(eventLoop, error -> {
            if (error != null) {
                callback.accept(error);
            } else if (isAlarmRaised()) {
                callback.accept(ApiError.NO_SPACE);
            } else {
                Supervisor.observe(proposeAlarm(shortage, eventLoop).thenAcceptAsync(callback, eventLoop));
            }
        });
    }

    /**
     * Confirms the shortage first, because an operator may have freed space and disarmed the alarm since it was seen.
     */
    private CompletableFuture<ApiError> proposeAlarm(Shortage shortage, Executor eventLoop) {
        CompletableFuture<ApiError> attempt = new CompletableFuture<>();
        synchronized (this) {
            if (!alarmProposal.isDone()) {
                return alarmProposal;
            }
            alarmProposal = attempt;
        }
        BiConsumer<@Nullable Boolean, @Nullable Throwable> decide = (persists, failure) -> {
            if (Boolean.FALSE.equals(persists)) {
                attempt.complete(ApiError.TOO_MANY_REQUESTS); // a retry will be accepted
                return;
            }
            LOG.atWarn()
                    .setCause(failure)
                    .addKeyValue("current-db-size-bytes", files.store().sizeBytes())
                    .addKeyValue("quota-size-bytes", quotaBytes)
                    .log(shortage.reason() + "; raising alarm");
            submitAlarm(eventLoop, attempt::complete);
        };
        Supervisor.observe(
                CompletableFuture.supplyAsync(shortage.persists(), tasks).whenCompleteAsync(decide, eventLoop));
        return attempt;
    }

    private void submitAlarm(Executor eventLoop, Consumer<ApiError> callback) {
        AlarmRequest request = AlarmRequest.newBuilder()
                .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                .setMemberID(files.identity().memberId().value())
                .setAlarm(AlarmType.NOSPACE)
                .build();
        Consumer<Result> onResult =
                result -> callback.accept(result instanceof Result.Failed failed ? failed.error() : ApiError.NO_SPACE);
        proposer.accept(PendingWrite.of(CommandType.ALARM, request.toByteArray(), eventLoop, onResult));
    }

    /**
     * A write that did not fit when it arrived. It is judged by the data of that moment, less what the compactions
     * requested until then drop, so later writes and compactions cannot postpone the decision. Not thread-safe.
     */
    public final class SpaceRequest {
        private final long costBytes;
        private final long startNanos = System.nanoTime();
        private final long droppedBytes = files.store().compaction().droppedBytes();
        private final long inUseBytes = files.store().sizeInUseBytes();
        private final long compactedRevision = files.store().compactedRevision();

        private SpaceRequest(long costBytes) {
            this.costBytes = costBytes;
        }

        /**
         * Admits or rejects the write, unless it has to wait for a compaction or merge. Call on the event loop.
         *
         * @param callback receives null or the error there, which is {@link ApiError#NO_SPACE} only once the alarm is
         *     committed
         * @return false if the caller must try again later
         */
        public boolean tryComplete(Executor eventLoop, Consumer<@Nullable ApiError> callback) {
            boolean compacted = files.store().compaction().indexCompactedRevision() >= compactedRevision;
            boolean allowed = isAllowedByLiveData();
            long waitedNanos = System.nanoTime() - startNanos;
            if (isDiskFull()) {
                onRejected(eventLoop, error -> callback.accept(error));
            } else if (!exceedsQuota(costBytes) || isReplica() || (allowed && mayExceedQuota(waitedNanos))) {
                callback.accept(null);
            } else if (!allowed && (compacted || isAlarmRaised())) {
                if (costBytes > 0) {
                    rejectedBytes = Math.min(costBytes, quotaBytes / 2);
                }
                ensureAlarm(quotaShortage(costBytes), eventLoop, error -> callback.accept(error));
            } else if (waitedNanos > MAX_WAIT_NANOS) {
                callback.accept(ApiError.TOO_MANY_REQUESTS);
            } else {
                if (!allowed) {
                    onCompactionAwaited();
                }
                return false;
            }
            return true;
        }

        private boolean isAllowedByLiveData() {
            long droppedSinceBytes = files.store().compaction().droppedBytes() - droppedBytes;
            return !usage().isFilledBy(inUseBytes - droppedSinceBytes + costBytes);
        }

        /** Some garbage can be merged only after further writes: the active segment and obsolete rows. */
        private boolean mayExceedQuota(long waitedNanos) {
            return !isMerging.getAsBoolean() || (waitedNanos > MAX_MERGE_WAIT_NANOS && !usage().isOverrun());
        }
    }
}
