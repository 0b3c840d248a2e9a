/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.maintenance;

import dev.nightjar.api.etcdserverpb.AlarmRequest;
import dev.nightjar.api.etcdserverpb.AlarmType;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.cluster.AlarmRegistry;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.node.proposal.ReadBarrier;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Raises the {@code NOSPACE} alarm before a write fails for lack of space. Thread-safe. */
public final class SpaceAlarm {
    private static final Logger LOG = LoggerFactory.getLogger(SpaceAlarm.class);

    private final MemberId self;
    private final AlarmRegistry alarms;
    private final ReadBarrier readBarrier;
    private final Consumer<PendingWrite> log;
    private final LongSupplier sizeBytes;
    private final long quotaBytes;

    /** The latest attempt, shared by all callers while it is in flight. Guarded by this. */
    private CompletableFuture<ApiError> raising = CompletableFuture.completedFuture(ApiError.NO_SPACE);

    public SpaceAlarm(
            MemberId self,
            AlarmRegistry alarms,
            ReadBarrier readBarrier,
            Consumer<PendingWrite> log,
            LongSupplier sizeBytes,
            long quotaBytes) {
        this.self = self;
        this.alarms = alarms;
        this.readBarrier = readBarrier;
        this.log = log;
        this.sizeBytes = sizeBytes;
        this.quotaBytes = quotaBytes;
    }

    /**
     * Calls back with {@link ApiError#NO_SPACE} once the alarm is committed, or with the error that prevented it. Must
     * be called on the loop, and calls back there.
     */
    public void ensureRaised(String reason, Executor loop, Consumer<ApiError> then) {
        // Without the barrier this member could still see an alarm whose disarming has been acknowledged.
        readBarrier.await(loop, error -> {
            if (error != null) {
                then.accept(error);
            } else if (alarms.isRaised(AlarmType.NOSPACE)) {
                then.accept(ApiError.NO_SPACE);
            } else {
                var _ = raise(reason, loop).thenAcceptAsync(then, loop);
            }
        });
    }

    private CompletableFuture<ApiError> raise(String reason, Executor loop) {
        CompletableFuture<ApiError> attempt = new CompletableFuture<>();
        synchronized (this) {
            if (!raising.isDone()) {
                return raising;
            }
            raising = attempt;
        }
        LOG.atWarn()
                .addKeyValue("current-db-size-bytes", sizeBytes.getAsLong())
                .addKeyValue("quota-size-bytes", quotaBytes)
                .log(reason + "; raising alarm");
        AlarmRequest request = AlarmRequest.newBuilder()
                .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                .setMemberID(self.value())
                .setAlarm(AlarmType.NOSPACE)
                .build();
        log.accept(PendingWrite.of(
                CommandType.ALARM,
                request.toByteArray(),
                loop,
                result ->
                        attempt.complete(result instanceof Result.Failed failed ? failed.error() : ApiError.NO_SPACE)));
        return attempt;
    }
}
