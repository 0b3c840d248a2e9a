/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.base.ThreadTracker;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.mvcc.stamp.RevisionClock;
import dev.nightjar.proto.internal.ForcedPromotion;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.StandbyException.Kind;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.cluster.StandbyRegistry;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs on every member of a cluster that is or was a standby, and acts while that member leads. Thread-safe.
 *
 * <pre>
 *   BOOTSTRAPPING → FOLLOWING ⇄ PROMOTING → PROMOTED → DETACHED
 *                       ↓                      ↑
 *                     HALTED ───── force ──────┘      force also works from FOLLOWING
 * </pre>
 *
 * <p>One thread makes all of these transitions, and each goes through the log before anything depends on it.
 */
public final class Standby implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Standby.class);

    private static final Duration RETRY_DELAY = Duration.ofMillis(500);
    private static final Duration IDLE_DELAY = Duration.ofSeconds(1);

    /** An interruption counts as the loss of the source after this long, which allows for an election there. */
    private static final Duration LOST_AFTER = Duration.ofSeconds(3);

    /** An attempt that was refused may have taken a hash or a snapshot, so the next waits for a multiple of its time. */
    private static final int REFUSED_DELAY_FACTOR = 10;

    private static final Duration MAX_DELAY = Duration.ofMinutes(10);

    /** More revisions than a source can have made since the last contact. */
    private static final long FORCED_REVISION_MARGIN = 1_000_000_000;

    private static final int RELEASES_PER_ENTRY = 4096;
    private static final String NO_FLAG = "the standby's leader runs without --standby-of";

    private final @Nullable StandbyConfig config;
    private final LocalCluster cluster;
    private final StandbyRegistry registry;
    private final Snapshots snapshots;
    private final SourceProgress progress = new SourceProgress();
    private final ThreadTracker threads = new ThreadTracker();
    private final AtomicReference<@Nullable Promotion> promotion = new AtomicReference<>();

    private volatile boolean closed;
    private volatile @Nullable Source source;
    private volatile @Nullable Replication replication;
    private volatile @Nullable SourceGuard guard;

    /** When the source was last followed. Confined to the thread. */
    private long followedNanos;

    /** The delay after a connection that ends in a refusal; it doubles while they keep doing so. Confined to the thread. */
    private Duration refusedDelay = IDLE_DELAY;

    /** A request to promote, whose result is the pause of writes. */
    private record Promotion(boolean force, CompletableFuture<Duration> result) {}

    /** @param config null if this member has no {@code --standby-of} */
    public Standby(@Nullable StandbyConfig config, LocalCluster cluster) {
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
            SourceGuard current = guard;
            status.addAllWaitingFor(
                    current != null
                            ? current.waitingFor()
                            : Source.addresses(List.of(status.getSource().split(",", -1)), state));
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
        while (registry.isReadOnly()) {
            Duration remaining = timeout.minusNanos(System.nanoTime() - startNanos);
            Replication current = replication;
            if (registry.isSourceLost() || remaining.isNegative()) {
                throw StandbyException.refused("the standby is not following");
            }
            try {
                if (current != null && current.isFollowing()) {
                    var _ = current.catchUp(remaining);
                    return;
                }
            } catch (RpcException | StandbyException e) {
                LOG.atDebug().addKeyValue("error", e.getMessage()).log("failed to catch up with the source; retrying");
            }
            log.pause(Duration.ofMillis(StandbyLog.POLL_MILLIS), log::requireLeading);
        }
    }

    /** On the leader, promotes the standby. Completes with the pause of writes, or fails with a {@link StandbyException}. */
    public CompletableFuture<Duration> promote(boolean force) {
        if (!registry.exists() || registry.isBootstrapping()) {
            return CompletableFuture.failedFuture(StandbyException.refused(
                    registry.exists() ? "the standby has not copied its source yet" : "this cluster is not a standby"));
        }
        Promotion request = new Promotion(force, new CompletableFuture<>());
        Promotion running = Objects.requireNonNullElse(promotion.compareAndExchange(null, request), request);
        respondIfStopped();
        return running.force == force
                ? running.result.copy()
                : CompletableFuture.failedFuture(StandbyException.refused("another promotion is in progress"));
    }

    private void complete(Duration pause) {
        Promotion request = promotion.getAndSet(null);
        if (request != null) {
            request.result.complete(pause);
        }
    }

    private void reject(StandbyException cause) {
        Promotion request = promotion.getAndSet(null);
        if (request != null) {
            LOG.atWarn().addKeyValue("error", cause.getMessage()).log("failed to promote the standby");
            request.result.completeExceptionally(cause);
        }
    }

    private StandbyLog leaderLog() {
        long term = cluster.leaderTerm();
        return new StandbyLog(cluster, term == 0 ? -1 : term, () -> closed);
    }

    /** Returns whether nothing is left to do, ever. */
    private boolean isFinished() {
        return registry.state().getStatus().getState() == State.DETACHED
                && cluster.registries().lessor().heldCount() == 0;
    }

    private void run() {
        while (!closed && !isFinished()) {
            StandbyLog log = leaderLog();
            try {
                log.requireLeading();
                log.settle();
                followedNanos = System.nanoTime();
                while (!isFinished()) {
                    log.requireLeading();
                    step(log);
                }
            } catch (RuntimeException e) {
                StandbyException cause = StandbyException.of(e);
                reject(cause);
                if (log.isLeading()) {
                    LOG.atWarn().addKeyValue("error", cause.getMessage()).log("the standby has failed; retrying");
                }
                long startNanos = System.nanoTime();
                Duration delay = log.isLeading() ? IDLE_DELAY : Duration.ofMillis(StandbyLog.POLL_MILLIS);
                log.await(() -> closed || System.nanoTime() - startNanos >= delay.toNanos(), () -> {});
            }
        }
        respondIfStopped();
    }

    private void respondIfStopped() {
        if (isFinished()) {
            complete(Duration.ZERO);
        } else if (closed) {
            reject(StandbyException.transientFailure("the member is stopping"));
        }
    }

    private void step(StandbyLog log) {
        if (config != null && log.status().getState() != State.DETACHED) {
            log.updateStatus(status -> status.setSource(config.source()));
        }
        switch (log.status().getState()) {
            case PROMOTING -> log.updateStatus(status -> status.setState(State.FOLLOWING));
            case BOOTSTRAPPING, FOLLOWING -> follow(log);
            case HALTED -> stayHalted(log);
            case PROMOTED -> watchSource(log, null);
            default -> releaseLeases(log);
        }
    }

    /** Waits for a time, or until a promotion is requested. */
    private void idle(StandbyLog log, Duration time) {
        long startNanos = System.nanoTime();
        log.await(
                () -> promotion.get() != null || System.nanoTime() - startNanos >= time.toNanos(), log::requireLeading);
    }

    private Source openSource() {
        if (config == null) {
            throw StandbyException.refused(NO_FLAG);
        }
        Source opened = new Source(config, registry.state(), cluster.clusterId());
        source = opened;
        if (closed) {
            opened.abort();
        }
        return opened;
    }

    // ---- Before the promotion

    private void follow(StandbyLog log) {
        long startNanos = System.nanoTime();
        StandbyException failure;
        Duration delay = IDLE_DELAY;
        try (Source opened = openSource();
                Replication current = new Replication(cluster, log, opened, snapshots, progress)) {
            failure = followUntilFailure(log, current);
            boolean repeated = failure != null
                    && failure.kind() == Kind.REFUSED
                    && System.nanoTime() - startNanos < MAX_DELAY.toNanos();
            refusedDelay = repeated ? min(refusedDelay.multipliedBy(2), MAX_DELAY) : IDLE_DELAY;
            delay = refusedDelay;
        } catch (RpcException | StandbyException e) {
            failure = StandbyException.of(e);
        }
        if (failure != null) {
            if (registry.staged() != null || failure.kind() == Kind.DIVERGED) {
                log.settle();
            }
            Duration attempt = Duration.ofNanos(System.nanoTime() - Math.max(startNanos, followedNanos));
            onFailure(
                    log,
                    failure,
                    failure.kind() == Kind.TRANSIENT
                            ? RETRY_DELAY
                            : min(attempt.multipliedBy(REFUSED_DELAY_FACTOR).plus(delay), MAX_DELAY));
        }
    }

    private static Duration min(Duration first, Duration second) {
        return first.compareTo(second) < 0 ? first : second;
    }

    /** Returns null after a promotion. */
    private @Nullable StandbyException followUntilFailure(StandbyLog log, Replication current) {
        try {
            replication = current;
            current.start();
            while (registry.isReadOnly()) {
                log.await(() -> promotion.get() != null, () -> {
                    current.check();
                    followedNanos = System.nanoTime();
                });
                promote(log, current);
            }
            return null;
        } catch (RuntimeException e) {
            return current.fail(e);
        } finally {
            replication = null;
        }
    }

    private void promote(StandbyLog log, Replication current) {
        String shortage = cluster.checkCapacity();
        if (Objects.requireNonNull(promotion.get()).force) {
            current.requireSource();
            reject(StandbyException.refused(
                    "the source is available; promote without --force, which would lose its last changes"));
        } else if (shortage != null) {
            reject(StandbyException.refused("the standby could not accept writes: " + shortage));
        } else {
            try {
                LOG.info("promoting the standby");
                Duration pause = current.promote();
                LOG.atInfo()
                        .addKeyValue("revision", log.status().getPromotedRevision())
                        .addKeyValue("pause", pause)
                        .log("promoted the standby; stop the source next");
                complete(pause);
            } catch (RpcException | StandbyException e) {
                undo(log, current, current.causeOf(e));
            }
        }
    }

    private void undo(StandbyLog log, Replication current, StandbyException cause) {
        if (cause.kind() == Kind.DIVERGED) {
            throw cause;
        }
        log.settle();
        if (!registry.isReadOnly()) { // the last command has taken effect after all
            complete(Duration.ZERO);
            return;
        }
        boolean fenced = log.status().getState() == State.PROMOTING;
        log.updateStatus(status -> status.setState(State.FOLLOWING));
        String outcome = "the promotion was undone: ";
        try {
            current.liftFence();
        } catch (RpcException e) {
            outcome = fenced
                    ? "the promotion has failed, and the source may stay fenced until it is available again: "
                    : outcome;
        }
        reject(StandbyException.refused(outcome + cause.getMessage()));
    }

    private void onFailure(StandbyLog log, StandbyException failure, Duration delay) {
        String error = String.valueOf(failure.getMessage());
        if (failure.kind() == Kind.DIVERGED && !registry.isBootstrapping()) {
            LOG.atError()
                    .addKeyValue("error", error)
                    .addKeyValue("revision", log.revision())
                    .log("the standby has halted, and keeps its data");
            log.updateStatus(
                    status -> progress.addContact(status.setState(State.HALTED).setError(error)));
            reject(StandbyException.refused(error));
            return;
        }
        boolean lost = failure.kind() != Kind.TRANSIENT || System.nanoTime() - followedNanos >= LOST_AFTER.toNanos();
        if (!error.equals(log.status().getError())) {
            LOG.atWarn().addKeyValue("error", error).log("not following the source");
            if (lost) {
                log.updateStatus(status -> progress.addContact(status.setError(error)));
            }
        }
        Promotion request = promotion.get();
        if (request == null) {
            idle(log, delay);
        } else if (request.force && !isSourceAvailable(log)) {
            force(log);
        } else if (lost) {
            reject(StandbyException.refused("the standby is not following: " + error
                    + (request.force
                            ? ". The source responds, so stop it first"
                            : ". Use --force only if the source is lost")));
        } else {
            log.pause(RETRY_DELAY, log::requireLeading);
        }
    }

    /** A source that rejects the credentials may accept writes, and could not be fenced. */
    private boolean isSourceAvailable(StandbyLog log) {
        boolean dialed = false;
        try (Source opened = openSource()) {
            dialed = true;
            opened.connect(log.status().getSourceClusterId()).close();
            return true;
        } catch (StandbyException e) {
            return dialed && e.kind() == Kind.REFUSED;
        }
    }

    private void stayHalted(StandbyLog log) {
        if (log.state().getLastFence() != 0) {
            try (Source opened = openSource();
                    SourceMember member = opened.connect(log.status().getSourceClusterId())) {
                Fence.liftFailed(member, log.state());
            } catch (RpcException | StandbyException e) {
                LOG.atDebug().addKeyValue("error", e.getMessage()).log("cannot look for a fence at the source");
            }
        }
        idle(log, Duration.ofSeconds(10));
        Promotion request = promotion.get();
        if (request != null && request.force) {
            force(log);
        } else if (request != null) {
            reject(StandbyException.refused("the standby has halted, and only --force promotes it: "
                    + log.status().getError()));
        }
    }

    /** Skips all revisions that the source's clients may have seen. The request completes after an attempt to fence. */
    private void force(StandbyLog log) {
        log.settle();
        long highest = Math.max(log.revision(), status().getSourceRevision());
        long revision = Math.max(
                highest + FORCED_REVISION_MARGIN,
                RevisionClock.INITIAL.including(highest, cluster.millis()).next(cluster.millis()));
        log.commitWithState(state -> {
            Fence.allocate(state);
            progress.addContact(state.getStatusBuilder()
                    .setState(State.PROMOTED)
                    .setForced(true)
                    .setPromotedRevision(log.revision())
                    .clearError());
            return StandbyCommand.newBuilder()
                    .setForce(ForcedPromotion.newBuilder().setState(state).setRevision(revision));
        });
        LOG.atWarn()
                .addKeyValue("copied-revision", log.status().getPromotedRevision())
                .addKeyValue("revision", revision)
                .log("promoted the standby without its source");
        watchSource(log, Objects.requireNonNull(promotion.get()));
    }

    // ---- After the promotion

    /** @param fulfilled a request that only waits for the first look at the source */
    private void watchSource(StandbyLog log, @Nullable Promotion fulfilled) {
        try (Source opened = config == null ? null : openSource()) {
            SourceGuard current =
                    opened == null || config == null ? null : new SourceGuard(log, opened, config.endpoints());
            guard = current;
            while (log.status().getState() == State.PROMOTED) {
                Promotion request = promotion.get();
                if (current == null) {
                    // Without a fence there is nothing to wait for.
                    log.updateStatus(status -> {
                        if (status.getFenced()) {
                            status.setError(NO_FLAG);
                        } else {
                            status.setState(State.DETACHED).clearError();
                        }
                    });
                } else {
                    current.check();
                }
                if (!log.status().getFenced()) {
                    releaseLeases(log); // the operator has declared the source lost
                }
                if (request != null
                        && request.force
                        && !request.equals(fulfilled)
                        && log.status().getFenced()) {
                    detach(log, current != null && current.isResponding());
                } else if (request != null) {
                    complete(Duration.ZERO);
                }
                if (log.status().getState() == State.PROMOTED) {
                    idle(log, IDLE_DELAY);
                }
            }
        } finally {
            guard = null;
        }
    }

    /** The request completes once the leases have been released. */
    private void detach(StandbyLog log, boolean responding) {
        if (responding) {
            reject(StandbyException.refused("the standby has been promoted, and the source is still running; stop it"));
        } else {
            log.updateStatus(status -> status.setState(State.DETACHED).clearError());
            LOG.warn("the source was declared stopped; its leases start their TTL");
        }
    }

    private static void releaseLeases(StandbyLog log) {
        Lessor lessor = log.registries().lessor();
        if (lessor.heldCount() > 0) {
            long[] ids = lessor.all().stream()
                    .filter(Lease::isHeld)
                    .mapToLong(Lease::id)
                    .toArray();
            for (int start = 0; start < ids.length; start += RELEASES_PER_ENTRY) {
                long[] some = Arrays.copyOfRange(ids, start, Math.min(ids.length, start + RELEASES_PER_ENTRY));
                log.await(log.propose(CommandType.LEASE_RENEW, new LeaseRenewals(some, Lessor.NO_TIME).encode()));
            }
        }
    }

    /** Stops the threads. Must be called before the store is closed. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
        }
        Source current = source;
        if (current != null) {
            current.abort();
        }
        threads.join();
    }
}
