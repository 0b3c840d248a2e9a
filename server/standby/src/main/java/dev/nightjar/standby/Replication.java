/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.base.ThreadTracker;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.v1.StandbyStatus.State;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows one member of the source until anything fails. Each connection first proves that the source continues the
 * standby's data, because it may have been restored in between. Thread-safe, except that one thread starts, promotes and
 * closes.
 *
 * <p>Each activity has a thread, so that a hash or a snapshot delays neither the changes nor a revoked right.
 */
final class Replication implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Replication.class);

    private static final Duration SECOND = Duration.ofSeconds(1);

    /** etcd logs an entry for each request of its auth status. */
    private static final Duration RIGHTS_INTERVAL = Duration.ofSeconds(2);

    /** For how long a task may fail while the heartbeat succeeds. */
    private static final Duration TASK_TIMEOUT = Duration.ofSeconds(15);

    private final LocalCluster cluster;
    private final StandbyLog log;
    private final Snapshots snapshots;
    private final SourceProgress progress;
    private final Source source;
    private final SourceMember member;
    private final HashCheck hashes;
    private final LeaseSync leases;
    private final UserSync users;
    private final ThreadTracker threads = new ThreadTracker();
    private final AtomicReference<@Nullable StandbyException> failure = new AtomicReference<>();

    // What costs the source more with more data takes a small share of its time.
    private final Interval hashInterval = new Interval(Duration.ofMinutes(1), 300);
    private final Interval leaseInterval = new Interval(Duration.ofSeconds(5), 50);
    private final Interval passwordInterval = new Interval(Duration.ofSeconds(10), 60);

    private volatile boolean verified;
    private volatile boolean paused;

    /** Connects. The caller must close {@code source} after this. */
    Replication(LocalCluster cluster, StandbyLog log, Source source, Snapshots snapshots, SourceProgress progress) {
        this.cluster = cluster;
        this.log = log;
        this.source = source;
        this.snapshots = snapshots;
        this.progress = progress;
        member = source.connect(log.status().getSourceClusterId());
        hashes = new HashCheck(cluster, log, () -> failure.get() != null);
        leases = new LeaseSync(member, log);
        users = new UserSync(member, log);
    }

    /** Blocks until the standby's data is verified, and then follows in the background. */
    void start() {
        log.settle();
        repeat("heartbeat", SECOND, SourceMember.TIMEOUT, this::heartbeat);
        boolean bootstrapping = log.status().getState() == State.BOOTSTRAPPING;
        if (bootstrapping || !verifyNow(member)) {
            setError(bootstrapping ? "" : "loading a snapshot, because the source has compacted its history");
            snapshots.load(member, log);
            hashInterval.expire();
        }
        verified = true;
        threads.start("nightjar-standby-changes", () -> run(this::copyChanges));
        repeat("rights", RIGHTS_INTERVAL, TASK_TIMEOUT, users::copyRights);
        repeat("leases", SECOND, TASK_TIMEOUT, this::copyLeases);
        repeat("checks", SECOND, TASK_TIMEOUT, this::checkAndCopyPasswords);
    }

    /** Throws why this has ended, if it has. */
    void check() {
        StandbyException cause = failure.get();
        if (cause != null) {
            throw cause;
        }
        log.requireLeading();
    }

    /** An election at the source or a long hash fails calls for a while, but does not interrupt the watch. */
    private void repeat(String name, Duration delay, Duration timeout, Runnable task) {
        threads.start(
                "nightjar-standby-" + name,
                () -> run(() -> {
                    for (long workedNanos = System.nanoTime(); ; check()) {
                        boolean hashing = hashes.isRunning();
                        try {
                            task.run();
                            workedNanos = System.nanoTime();
                        } catch (RpcException | StandbyException e) {
                            workedNanos = hashing || hashes.isRunning() ? System.nanoTime() : workedNanos;
                            if (StandbyException.of(e).kind() != StandbyException.Kind.TRANSIENT
                                    || System.nanoTime() - workedNanos >= timeout.toNanos()) {
                                throw e;
                            }
                        }
                        log.pause(delay, this::check);
                    }
                }));
    }

    private void run(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException e) {
            fail(e);
        }
    }

    /** Ends all calls, and returns the first failure, from which the others follow. Divergence is never hidden. */
    StandbyException fail(RuntimeException cause) {
        StandbyException next = StandbyException.of(cause);
        boolean overrides = next.kind() == StandbyException.Kind.DIVERGED;
        StandbyException first = failure.updateAndGet(known -> known == null || overrides ? next : known);
        source.abort();
        return Objects.requireNonNull(first);
    }

    /** Returns why a call has failed. A failure on another thread ends all calls, whose own errors then say nothing. */
    StandbyException causeOf(RuntimeException error) {
        StandbyException own = StandbyException.of(error);
        return own.kind() == StandbyException.Kind.DIVERGED ? own : Objects.requireNonNullElse(failure.get(), own);
    }

    private void heartbeat() {
        boolean wasVerified = verified;
        long revision = member.revisionFrom(log.revision());
        progress.record(revision, log.revision(), cluster.millis());
        Fence.liftFailed(member, log.state());
        if (wasVerified) {
            copyCompaction();
        }
    }

    private void copyCompaction() {
        long compacted = member.compactedRevision(log.store().compactedRevision());
        if (compacted <= log.revision()) {
            log.compact(compacted);
        } else if (paused) {
            var _ = fail(StandbyException.transientFailure(
                    "the source has compacted revisions that the standby had no space for"));
        }
    }

    private void copyChanges() {
        try (ChangeStream changes = new ChangeStream(member, log)) {
            setError("");
            LOG.atInfo().addKeyValue("revision", log.revision()).log("following the source");
            while (true) {
                check();
                String shortage = cluster.checkCapacity();
                if (shortage != null || paused) {
                    paused = shortage != null;
                    setError(paused ? "waiting for space: " + shortage : "");
                }
                if (paused) {
                    log.pause(SECOND, this::check);
                } else {
                    changes.step();
                }
            }
        }
    }

    private void setError(String error) {
        log.updateStatus(status -> {
            if (!status.getError().equals(error)) {
                progress.addContact(status.setError(error));
                if (!error.isEmpty()) {
                    LOG.atWarn().addKeyValue("error", error).log("not following the source");
                }
            }
        });
    }

    private void copyLeases() {
        if (paused) {
            return;
        }
        if (leaseInterval.isDue()) {
            var _ = leaseInterval.run(() -> leases.copyAll(false));
        } else {
            leases.copyUnknown();
        }
    }

    private void checkAndCopyPasswords() {
        if (users.needsPasswords() && passwordInterval.isDue()) {
            copyPasswords();
        }
        if (hashInterval.isDue()) {
            verifyOnFollower();
        }
    }

    private boolean verifyNow(SourceMember other) {
        return hashInterval.run(() -> hashes.verify(other));
    }

    /** A hash would delay the changes from the member that is followed, which may also have become the leader. */
    private void verifyOnFollower() {
        try (SourceMember follower = source.connect(member.clusterId(), member.memberId())) {
            var _ = verifyNow(follower);
        }
    }

    private void copyPasswords() {
        try (SourceMember follower = source.connect(member.clusterId(), member.memberId())) {
            users.copyPasswords(passwordInterval.run(() -> snapshots.readAuth(follower)));
        }
    }

    /** Returns whether the standby has been verified and copies changes. */
    boolean isFollowing() {
        return verified && !paused && failure.get() == null;
    }

    /** Throws unless the source serves linearizable reads. */
    void requireSource() {
        var _ = member.revision();
    }

    /** Learns the source's revision, and waits until the standby has it. */
    long catchUp(Duration timeout) {
        long startNanos = System.nanoTime();
        long revision = member.revisionFrom(log.revision());
        log.await(() -> log.revision() >= revision, () -> {
            check();
            if (System.nanoTime() - startNanos > timeout.toNanos()) {
                throw StandbyException.transientFailure(
                        "the standby has not reached revision " + revision + " in time");
            }
        });
        return revision;
    }

    /**
     * Takes over from the source. If that fails, the caller must end the state {@code PROMOTING}, which lifts the fence.
     *
     * @return for how long neither cluster accepted writes
     */
    Duration promote() {
        Fence.requireNoOther(member, log.state());
        List<String> memberUrls = member.clientUrls();
        var _ = catchUp(Duration.ofMinutes(1));
        verifyOnFollower();
        var _ = leases.copyAll(true);
        users.copyRights();
        if (users.needsPasswords()) {
            copyPasswords();
        }
        var _ = catchUp(SourceMember.TIMEOUT);
        log.update(state -> {
            Fence.allocate(state.clearMemberUrls().addAllMemberUrls(memberUrls));
            state.getStatusBuilder().setState(State.PROMOTING);
        });
        long startNanos = System.nanoTime();
        Fence.raise(member, log.state());
        long revision = drain();
        log.updateStatus(status -> progress.addContact(
                status.setState(State.PROMOTED).setFenced(true).setPromotedRevision(revision)));
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }

    /** Copies the rest from the fenced source, and returns its last revision. */
    private long drain() {
        Fence.requireNoOther(member, log.state());
        long revision = catchUp(Duration.ofSeconds(30));
        progress.record(revision, revision, cluster.millis());
        if (!leases.copyAll(false)) {
            throw StandbyException.refused("the source's leases have changed despite the fence");
        }
        if (!hashes.verify(member)) {
            throw StandbyException.refused("the hashes could not be compared");
        }
        users.copyRights();
        if (users.needsPasswords()) {
            throw StandbyException.refused("the source's users or roles have changed during the promotion");
        }
        if (!Fence.holds(member, log.state()) || member.revision() != revision) {
            throw StandbyException.refused("somebody has lifted the fence");
        }
        return revision;
    }

    /** Lifts the fence of a failed promotion at once, if this member of the source is still available. */
    void liftFence() {
        Fence.liftFailed(member, log.state());
    }

    /** Waits until no thread proposes anything. */
    @Override
    public void close() {
        var _ = fail(new CancellationException());
        threads.join();
    }

    /** When a task is due: at first, and then after a delay that grows with its duration. Thread-safe. */
    private static final class Interval {

        private final Duration minDelay;
        private final int factor;
        private volatile long dueNanos = System.nanoTime();

        Interval(Duration minDelay, int factor) {
            this.minDelay = minDelay;
            this.factor = factor;
        }

        boolean isDue() {
            return System.nanoTime() - dueNanos >= 0;
        }

        void expire() {
            dueNanos = System.nanoTime();
        }

        <T> T run(Supplier<T> task) {
            long startNanos = System.nanoTime();
            T result = task.get();
            long endNanos = System.nanoTime();
            dueNanos = endNanos
                    + Math.max(
                            minDelay.toNanos(), Math.min(factor * (endNanos - startNanos), TimeUnit.HOURS.toNanos(1)));
            return result;
        }
    }
}
