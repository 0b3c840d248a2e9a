/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.base.FenceIds;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.config.StandbyConfig;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.LeaderStatus;
import dev.nightjar.standby.policy.LocalState;
import dev.nightjar.standby.policy.SourceAddresses;
import dev.nightjar.standby.policy.StandbyAction;
import dev.nightjar.standby.policy.StandbyEvent;
import dev.nightjar.standby.policy.StandbyEvent.Request;
import dev.nightjar.standby.policy.StandbyPolicy;
import dev.nightjar.standby.policy.StandbyPolicy.Decision;
import dev.nightjar.state.cluster.StandbyRegistry;
import dev.nightjar.state.lease.Lessor;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Runs on every member of a cluster that is or was a standby, and acts while that member leads. Thread-safe.
 *
 * <p>One thread passes events to {@link StandbyPolicy}, and its decisions to an {@link OperationRunner}.
 */
public final class Standby implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Standby.class);

    private static final Duration POLL_INTERVAL = Duration.ofMillis(StandbyLog.POLL_MILLIS);
    private static final Duration FAILURE_DELAY = Duration.ofSeconds(1);

    private final @Nullable StandbyConfig config;
    private final HostCluster cluster;
    private final StandbyRegistry registry;
    private final Snapshots snapshots;
    private final SourceProgress progress = new SourceProgress();
    private final ThreadTracker threads = new ThreadTracker();
    private final AtomicReference<@Nullable PendingRequest> pending = new AtomicReference<>();

    private volatile boolean closed;

    /** Null unless this member leads. */
    private volatile @Nullable Leadership leadership;

    /** An operator's request. Its result is the duration for which writes were paused. */
    private record PendingRequest(Request request, CompletableFuture<Duration> result) {}

    private record Leadership(LeaderStatus status, OperationRunner runner) {}

    /** @param config null if this member has no {@code --standby-of} */
    public Standby(@Nullable StandbyConfig config, HostCluster cluster) {
        this.config = config;
        this.cluster = cluster;
        registry = cluster.registries().standby();
        snapshots = new Snapshots(cluster);
    }

    /** Starts the thread. Call it once, and only if the cluster is or was a standby. */
    public synchronized void start() {
        if (!closed) {
            threads.start("nightjar-standby", this::run);
        }
    }

    /** Returns the number of snapshots that this member has downloaded. */
    public long snapshotCount() {
        return snapshots.count();
    }

    /** Returns the status, whose contact, lag and addresses are exact only on the leader. Does not block. */
    public StandbyStatus status() {
        StandbyState state = registry.state();
        Lessor lessor = cluster.registries().lessor();
        long revision = cluster.store().publishedRevision();
        StandbyStatus.Builder status = state.getStatus().toBuilder()
                .setRevision(revision)
                .setHeldLeases(lessor.heldCount())
                .setUnknownTtlLeases(lessor.unknownTtlCount());
        if (registry.isReadOnly()) {
            progress.addContact(status);
            if (status.getState() != State.HALTED) {
                status.setSourceRevision(
                        Math.max(status.getSourceRevision(), registry.isBootstrapping() ? 0 : revision));
            }
            long now = cluster.millis();
            long heardMillis = Math.max(status.getContactTimeMs(), status.getVerifiedTimeMs());
            long silentMillis = status.getError().isEmpty() || heardMillis == 0 ? 0 : now - heardMillis;
            status.setLagMs(Math.max(silentMillis, progress.lagMillis(revision, now)));
        } else if (status.getState() == State.PROMOTED) {
            SourceAddresses.of(state).stream()
                    .filter(address -> !address.getPeer())
                    .forEach(address -> status.addWaitingFor(address.getUrl()));
        }
        Leadership current = leadership;
        if (current != null) {
            current.status.addTo(status);
        }
        return status.build();
    }

    /**
     * On the leader, blocks until the standby has every revision that the source had acknowledged before this call, or
     * has been promoted.
     *
     * @throws StandbyException if it is not following
     */
    public void catchUp(Duration timeout) {
        long startNanos = System.nanoTime();
        StandbyLog log = leaderLog();
        Runnable check = () -> {
            log.requireLeading();
            if (registry.isSourceLost() || System.nanoTime() - startNanos > timeout.toNanos()) {
                throw StandbyException.refused("the standby is not following");
            }
        };
        while (registry.isReadOnly()) {
            check.run();
            Leadership current = leadership;
            try {
                if (current != null && current.status.streaming()) {
                    long revision = current.runner.readRevision();
                    log.await(() -> log.revision() >= revision, check);
                    return;
                }
            } catch (RpcException | StandbyException e) {
                LOG.atDebug().addKeyValue("error", e.getMessage()).log("failed to catch up with the source; retrying");
            }
            log.pause(POLL_INTERVAL);
        }
    }

    /**
     * On the leader, promotes the standby. Completes with the duration for which writes were paused, or fails with a
     * {@link StandbyException}.
     */
    public CompletableFuture<Duration> promote(boolean force) {
        return submit(force ? Request.FORCE : Request.PROMOTE);
    }

    /** On the leader, compares the hashes. Completes if they are equal, or fails with a {@link StandbyException}. */
    public CompletableFuture<?> verify() {
        return submit(Request.VERIFY);
    }

    private CompletableFuture<Duration> submit(Request request) {
        if (!registry.exists() || registry.isBootstrapping()) {
            return CompletableFuture.failedFuture(StandbyException.refused(
                    registry.exists() ? "the standby has not copied its source yet" : "this cluster is not a standby"));
        }
        PendingRequest added = new PendingRequest(request, new CompletableFuture<>());
        PendingRequest running = Objects.requireNonNullElse(pending.compareAndExchange(null, added), added);
        respondIfStopped();
        return running.request == request
                ? running.result.copy()
                : CompletableFuture.failedFuture(
                        StandbyException.refused("another promotion or comparison of hashes is in progress"));
    }

    /** @param error null if the request has succeeded */
    private void respond(@Nullable StandbyException error, Duration pause) {
        PendingRequest done = pending.getAndSet(null);
        if (done == null) {
            return;
        }
        if (error == null) {
            done.result.complete(pause);
        } else {
            LOG.atWarn()
                    .addKeyValue("error", error.getMessage())
                    .log(
                            done.request == Request.VERIFY
                                    ? "failed to verify the standby"
                                    : "failed to promote the standby");
            done.result.completeExceptionally(error);
        }
    }

    private void respondIfStopped() {
        PendingRequest waiting = pending.get();
        if (waiting != null && isFinished()) {
            respond(
                    waiting.request == Request.VERIFY
                            ? StandbyException.refused(StandbyAction.Respond.NOT_A_COPY)
                            : null,
                    Duration.ZERO);
        } else if (waiting != null && closed) {
            respond(StandbyException.transientFailure("the member is stopping"), Duration.ZERO);
        }
    }

    private StandbyLog leaderLog() {
        long term = cluster.leaderTerm();
        return new StandbyLog(cluster, term == 0 ? -1 : term, () -> closed);
    }

    /** Returns whether the standby's work has ended permanently: it is detached from the source and holds no leases. */
    private boolean isFinished() {
        return registry.state().getStatus().getState() == State.DETACHED
                && cluster.registries().lessor().heldCount() == 0;
    }

    private void run() {
        while (!closed && !isFinished()) {
            StandbyLog log = leaderLog();
            try {
                log.requireLeading();
                lead(log);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                break;
            } catch (RuntimeException e) {
                StandbyException cause = StandbyException.of(e);
                respond(StandbyException.transientFailure(String.valueOf(cause.getMessage())), Duration.ZERO);
                if (log.isLeading()) {
                    LOG.atWarn().setCause(e).log("the standby has failed; retrying");
                }
                long startNanos = System.nanoTime();
                Duration delay = log.isLeading() ? FAILURE_DELAY : POLL_INTERVAL;
                log.await(() -> closed || System.nanoTime() - startNanos >= delay.toNanos(), () -> {});
            }
        }
        respondIfStopped();
    }

    /** Returns when nothing is left to do, and throws when the term has ended. */
    private void lead(StandbyLog log) throws InterruptedException {
        long startNanos = System.nanoTime();
        // Holds at most one result for each task.
        BlockingQueue<StandbyEvent> events = new LinkedBlockingQueue<>();
        try (var runner = new OperationRunner(config, cluster, log, snapshots, progress, events::add)) {
            LocalState local = localState(startNanos, runner);
            var policy = new StandbyPolicy(
                    config == null ? "" : config.source(), FenceIds.random(ThreadLocalRandom.current()), local);
            PendingRequest submitted = null;
            while (local.logged().getStatus().getState() != State.DETACHED || local.heldLeases() > 0) {
                PendingRequest waiting = pending.get();
                StandbyEvent event = waiting != null && !waiting.equals(submitted)
                        ? waiting.request
                        : events.poll(StandbyLog.POLL_MILLIS, TimeUnit.MILLISECONDS);
                submitted = waiting;
                StandbyStatus before = local.logged().getStatus();
                local = localState(startNanos, runner);
                log.requireLeading();
                logChanges(before, local.logged().getStatus());
                Decision decision = policy.decide(Objects.requireNonNullElseGet(event, StandbyEvent.Tick::new), local);
                leadership = new Leadership(decision.status(), runner);
                decision.actions().forEach(action -> carryOut(action, runner));
            }
        } finally {
            leadership = null;
        }
    }

    private LocalState localState(long startNanos, OperationRunner runner) {
        Lessor lessor = cluster.registries().lessor();
        return new LocalState(
                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos),
                registry.state(),
                cluster.store().publishedRevision(),
                cluster.store().compactedRevision(),
                runner.receivedRevision(),
                cluster.checkCapacity(),
                lessor.heldCount(),
                lessor.unknownTtlCount());
    }

    private void carryOut(StandbyAction action, OperationRunner runner) {
        switch (action) {
            case StandbyAction.Operation operation -> runner.start(operation);
            case StandbyAction.Disconnect(String cause) -> {
                LOG.atInfo().addKeyValue("cause", cause).log("disconnecting from the source");
                runner.disconnect();
            }
            case StandbyAction.StopWatch _ -> runner.stopWatch();
            case StandbyAction.Respond(String refusal, Duration pause) ->
                respond(refusal == null ? null : StandbyException.refused(refusal), pause);
        }
    }

    private static void logChanges(StandbyStatus before, StandbyStatus after) {
        if (after.getState() != before.getState()) {
            switch (after.getState()) {
                case PROMOTING -> LOG.info("promoting the standby");
                case HALTED ->
                    LOG.atError()
                            .addKeyValue("error", after.getError())
                            .log("the standby has halted: it keeps its data, but no longer follows the source");
                case PROMOTED ->
                    LOG.atLevel(after.getForced() ? Level.WARN : Level.INFO)
                            .addKeyValue("copied-revision", after.getPromotedRevision())
                            .log(
                                    after.getFenced()
                                            ? "promoted the standby; stop the source next"
                                            : "promoted the standby without its source");
                case DETACHED ->
                    LOG.info(
                            "the source is now considered stopped; the leases that were copied from it can expire from now on");
                default -> {}
            }
        } else if (!after.getError().isEmpty() && !after.getError().equals(before.getError())) {
            LOG.atWarn()
                    .addKeyValue("error", after.getError())
                    .log(
                            after.getState() == State.PROMOTED
                                    ? "cannot check whether the source is still fenced"
                                    : "not following the source");
        }
        if (!after.getConflict().equals(before.getConflict())) {
            LOG.atError()
                    .addKeyValue("error", after.getConflict())
                    .log("the source has accepted writes that were not copied");
        }
    }

    /** Stops the threads. Must be called before the store is closed. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
        }
        threads.join();
    }
}
