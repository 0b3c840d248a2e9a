/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.backup;

import dev.nightjar.api.v1.BackupStatus;
import dev.nightjar.api.v1.MemberStatus;
import dev.nightjar.backup.Archive;
import dev.nightjar.backup.BackupConfig;
import dev.nightjar.backup.Uploader;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.mvcc.Retention;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.maintenance.RetentionLimiter;
import dev.nightjar.server.node.maintenance.RetentionLimiter.Registration;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs a member's {@link Uploader}: elects the active member, and limits the disk space that it retains.
 *
 * <p>Members with the same URL exchange their status every second, and the one with the lowest rank uploads. That is
 * the leader, unless it has no backup or keeps failing. No agreement is needed, because two uploaders are harmless.
 */
public final class BackupCoordinator {
    private static final Duration TICK = Duration.ofMillis(250);
    private static final int TICKS_PER_ELECTION = 4;
    private static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(5);

    /** A member without a leader or with a storage fault may miss new writes, so it ranks after all others. */
    private static final long STALE_RANK = 1L << 32;

    private static final int PARTS_PER_HEAP = 128;
    private static final int MAX_PART_BYTES = 8 << 20;

    private final Node node;
    private final Uploader uploader;

    // Confined to the maintenance thread.
    private @Nullable Registration backlog;
    private @Nullable Registration base;
    private @Nullable CompletableFuture<Map<MemberId, MemberStatus>> statuses;
    private long ticks;

    private volatile boolean started;

    /** Starts to retain changes, but uploads nothing until {@link #start}. Takes ownership of the archive. */
    public BackupCoordinator(BackupConfig config, Archive archive, Node node, Metrics metrics) {
        this.node = node;
        int partBytes = (int) Math.min(node.budget().heapBytes() / PARTS_PER_HEAP, MAX_PART_BYTES);
        uploader = new Uploader(
                config, archive, new Uploader.Source(node.store(), node.registries(), node.clock()::millis, partBytes));
        metrics.backupLag.bind(() -> uploader.status().getLagMs() / 1000.0);
        metrics.backupRevision.bind(() -> uploader.status().getRevision());
        metrics.backupUploadedBytes.bind(uploader::uploadedBytes);
        metrics.backupFailures.bind(uploader::failures);
        node.schedulePeriodic(TICK, this::tick);
    }

    /** Makes this member a candidate. It must have caught up with the cluster. */
    public void start() {
        node.setBackupStatus(this::status);
        started = true;
        if (node.members().all().size() == 1) {
            uploader.activate();
        }
    }

    private BackupStatus status() {
        BackupStatus status = uploader.status();
        boolean stale = !node.hasLeader() || node.storageFault() != null;
        long rank =
                (stale ? STALE_RANK : 0) + 2 * status.getRank() + (node.status().isLeader() ? 0 : 1);
        return status.toBuilder().setRank(rank).build();
    }

    private void tick() {
        if (backlog == null) {
            backlog = register(uploader::backlogRetention, () -> {
                backlog = null;
                uploader.dropBacklog();
            });
        } else if (uploader.backlogRetention().deletedBytes() > node.usableDiskBytes()) {
            backlog.evict(); // long before the disk is full, which would stop writes
        }
        if (base == null) {
            base = register(uploader::baseRetention, () -> {
                base = null;
                uploader.abandonBase();
            });
        } else if (uploader.isBaseStalled()) {
            base.onTooSlow();
        }
        if (statuses != null && statuses.isDone()) {
            elect(statuses.join());
            statuses = null;
        }
        if (started && statuses == null && ticks++ % TICKS_PER_ELECTION == 0) {
            statuses = node.memberStatuses();
        }
    }

    private Registration register(Supplier<Retention> retention, Runnable onEvicted) {
        return node.retentionLimiter()
                .register(
                        node.maintenanceExecutor(),
                        () -> new RetentionLimiter.Client("", "", "continuous backup"),
                        retention,
                        onEvicted);
    }

    private void elect(Map<MemberId, MemberStatus> members) {
        BackupStatus own = status();
        long self = node.identity().memberId().value();
        boolean first = true;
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

    /** Gives the last changes a few seconds to be uploaded. */
    public void flush() {
        uploader.flush(FLUSH_TIMEOUT);
    }

    /** Must be called before the node is closed. */
    public void close() {
        uploader.close();
    }
}
