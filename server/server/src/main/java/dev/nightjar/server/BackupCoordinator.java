/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import dev.nightjar.backup.Uploader;
import dev.nightjar.bootstrap.ArchiveComparison;
import dev.nightjar.bootstrap.datadir.DiskReserve;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.proto.v1.BackupStatus;
import dev.nightjar.proto.v1.MemberStatus;
import dev.nightjar.replication.NodeThreads;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.admission.RetentionLimiter;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import dev.nightjar.replication.membership.MemberStatusCollector;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.state.cluster.History;
import dev.nightjar.state.cluster.MemberRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a member's {@link Uploader}: elects the active member, and limits the disk space that it retains.
 *
 * <p>Members with the same URL exchange their status every second, and the one with the lowest rank uploads. That is
 * the leader, unless it has no backup or keeps failing. No agreement is needed, because two uploaders are harmless.
 * No member uploads before its {@link ArchiveComparison} has succeeded.
 */
final class BackupCoordinator implements ArchiveComparison.Cluster {
    private static final Logger LOG = LoggerFactory.getLogger(BackupCoordinator.class);

    private static final Duration TICK = Duration.ofMillis(250);
    private static final int TICKS_PER_ELECTION = 4;

    /** A member without a leader or with a storage fault may miss new writes, so it ranks after all others. */
    private static final long STALE_RANK = 1L << 32;

    /** The rank of a member that may not upload yet. Any lower rank shows that the history has been compared. */
    private static final long UNCOMPARED_RANK = 1L << 40;

    private final Uploader uploader;
    private final ArchiveComparison comparison;
    private final RaftStatus raft;
    private final MemberRegistry registry;
    private final MemberStatusCollector collector;
    private final RetentionLimiter retentionLimiter;
    private final DiskReserve diskReserve;
    private final ScheduledExecutorService executor;

    // Confined to the maintenance thread.
    private @Nullable Registration backlog;
    private @Nullable Registration base;
    private @Nullable CompletableFuture<Map<MemberId, MemberStatus>> statuses;
    private long ticks;

    private volatile boolean comparing;
    private volatile boolean started;

    /** Limits what the uploader retains, but uploads nothing until {@link #start}. Takes ownership of it. */
    BackupCoordinator(
            Uploader uploader,
            ArchiveComparison comparison,
            RaftStatus raft,
            MemberRegistry registry,
            MemberStatusCollector collector,
            RetentionLimiter retentionLimiter,
            DiskReserve diskReserve,
            ScheduledExecutorService executor,
            Metrics metrics) {
        this.uploader = uploader;
        this.comparison = comparison;
        this.raft = raft;
        this.registry = registry;
        this.collector = collector;
        this.retentionLimiter = retentionLimiter;
        this.diskReserve = diskReserve;
        this.executor = executor;
        metrics.backupLag.bind(() -> uploader.status().getLagMs() / 1000.0);
        metrics.backupRevision.bind(() -> uploader.status().getRevision());
        metrics.backupUploadedBytes.bind(uploader::uploadedBytes);
        metrics.backupForked.bind(() -> comparison.isForked() ? 1 : 0);
        metrics.backupFailures.bind(() -> uploader.failures() + comparison.failures());
        NodeThreads.repeat(executor, TICK.toMillis(), this::tick);
    }

    /** See {@link ArchiveComparison#start}. */
    CompletableFuture<Void> compare(History began, Consumer<String> onWait) {
        collector.setBackupStatus(this::status);
        comparing = true;
        return comparison.start(began, this, onWait);
    }

    /** See {@link ArchiveComparison#highestRevision}. */
    long highestRevision() {
        return comparison.highestRevision();
    }

    /** Makes this member a candidate, after {@link #compare}. It must have caught up with the cluster. */
    void start() {
        started = true;
        if (registry.all().size() == 1 && mayUpload()) {
            uploader.activate();
        }
    }

    private boolean mayUpload() {
        return started && comparison.isCompared();
    }

    @Override
    public boolean isUploading() {
        return uploader.status().getUploading() && raft.hasLeader();
    }

    @Override
    public boolean hasComparedPeer() {
        return hasCompared(collector.queryAll().join());
    }

    private boolean hasCompared(Map<MemberId, MemberStatus> members) {
        String url = uploader.status().getUrl();
        return members.values().stream()
                .map(MemberStatus::getBackup)
                .anyMatch(backup -> backup.getUrl().equals(url) && backup.getRank() < UNCOMPARED_RANK);
    }

    private BackupStatus status() {
        BackupStatus status = uploader.status();
        boolean stale = !raft.hasLeader() || raft.storageFault() != null;
        long rank =
                (stale ? STALE_RANK : 0) + 2 * status.getRank() + (raft.status().isLeader() ? 0 : 1);
        return status.toBuilder()
                .setRank(mayUpload() ? rank : UNCOMPARED_RANK)
                .setError(status.getError().isEmpty() ? comparison.error() : status.getError())
                .build();
    }

    private void tick() {
        if (backlog == null) {
            backlog = register(uploader::backlogRetention, () -> {
                backlog = null;
                uploader.dropBacklog();
            });
        } else if (uploader.backlogRetention().deletedBytes() > diskReserve.sampledUsableBytes()) {
            backlog.evict(); // long before the disk is full, which would stop writes
        }
        if (base == null) {
            base = register(uploader::baseRetention, () -> {
                base = null;
                uploader.abandonBase();
            });
        }
        if (statuses != null && statuses.isDone()) {
            elect(statuses.join());
            statuses = null;
        }
        if (comparing && statuses == null && ticks++ % TICKS_PER_ELECTION == 0) {
            statuses = collector.collect();
        }
    }

    private Registration register(Supplier<Retention> retention, Runnable onEvicted) {
        return retentionLimiter.register(
                executor, () -> new RetentionLimiter.Client("", "", "continuous backup"), retention, onEvicted);
    }

    private void elect(Map<MemberId, MemberStatus> members) {
        if (hasCompared(members)) {
            comparison.accept();
        }
        BackupStatus own = status();
        long self = raft.identity().memberId().value();
        boolean first = mayUpload();
        BackupStatus uploading = null;
        for (Map.Entry<MemberId, MemberStatus> member : members.entrySet()) {
            BackupStatus other = member.getValue().getBackup();
            if (member.getKey().value() != self && other.getUrl().equals(own.getUrl())) {
                first &= own.getRank() < other.getRank()
                        || (own.getRank() == other.getRank()
                                && self < member.getKey().value());
                if (other.getUploading()) {
                    uploading = other;
                }
            }
        }
        // A member that was cut off has activated itself at a stale position, and follows only once it is inactive.
        if (!first) {
            uploader.deactivate();
        }
        if (uploading != null) {
            uploader.follow(uploading);
        }
        if (first) {
            uploader.activate();
        }
    }

    /** See {@link Uploader#flush}. */
    boolean flush(Duration timeout) {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        Supplier<Duration> remaining = () -> Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime()));
        // The uploader may have stopped since the last election.
        if (started && (raft.status().isLeader() || !hasUploader(timeout.dividedBy(2)))) {
            if (!comparison.awaitCompared(remaining.get())) {
                LOG.atError()
                        .addKeyValue("missing", "possibly all revisions: no complete backup is known")
                        .addKeyValue("error", comparison.error())
                        .log("stopping before all changes are backed up");
                return false;
            }
            uploader.activateForFlush();
        }
        CompletableFuture<Void> forkCheck = isUploading() && comparison.isCompared()
                ? comparison.checkOnceMore(remaining.get())
                : CompletableFuture.completedFuture(null);
        boolean isComplete = uploader.flush(remaining.get());
        forkCheck.join();
        return isComplete;
    }

    private boolean hasUploader(Duration timeout) {
        String url = status().getUrl();
        try {
            return collector.queryAll().get(timeout.toMillis(), TimeUnit.MILLISECONDS).values().stream()
                    .map(MemberStatus::getBackup)
                    .anyMatch(backup -> backup.getUploading() && backup.getUrl().equals(url));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        } catch (ExecutionException | TimeoutException _) {
            return false; // two uploaders are harmless
        }
    }

    /** Must be called before the node is closed. */
    void close() {
        comparison.close();
        uploader.close();
    }
}
