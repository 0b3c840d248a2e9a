/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.integrity;

import dev.nightjar.replication.NodeThreads;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.replication.WritePath;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.cluster.ClusterVersion;
import dev.nightjar.state.cluster.ClusterVersion.MinorVersion;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the cluster version. All members run one release, so the leader raises the cluster version to its own,
 * and completes a downgrade once it runs the target. A member that is older than the cluster version
 * stops. Runs on the maintenance thread.
 */
public final class VersionMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(VersionMonitor.class);

    private static final long MIN_INTERVAL_MILLIS = 100;

    private final RaftStatus raft;
    private final Registries registries;
    private final WritePath writes;
    private final Consumer<Throwable> stopMember;
    private final String version;
    private final MinorVersion localVersion;
    private MinorVersion loggedVersion;

    /** @param version the etcd version that this server implements, such as {@code 3.7.0} */
    public VersionMonitor(
            RaftStatus raft, Registries registries, WritePath writes, Consumer<Throwable> stopMember, String version) {
        this.raft = raft;
        this.registries = registries;
        this.writes = writes;
        this.stopMember = stopMember;
        this.version = version;
        this.localVersion = parse(version);
        this.loggedVersion = registries.version().minor();
    }

    private static MinorVersion parse(String version) {
        MinorVersion parsed = MinorVersion.parse(version);
        if (parsed == null) {
            throw new IllegalArgumentException("invalid version: " + version);
        }
        return parsed;
    }

    /** Schedules the periodic check. */
    public void start(ScheduledExecutorService executor, Duration interval) {
        NodeThreads.repeat(executor, Math.max(MIN_INTERVAL_MILLIS, interval.toMillis()), this::check);
    }

    /** Returns whether this member is older than the cluster version. */
    public boolean isTooOld() {
        return localVersion.compareTo(registries.version().minor()) < 0;
    }

    /** Returns etcd's error message for a member that is too old. */
    public String tooOldMessage() {
        return "invalid downgrade; server version is lower than determined cluster version: server version " + version
                + ", cluster version " + registries.version().withPatch();
    }

    void check() {
        logVersionChange();
        if (isTooOld()) {
            stopMember.accept(new IllegalStateException(tooOldMessage()));
        } else if (raft.status().isLeader()) {
            decide(raft.status().term());
        }
    }

    private void logVersionChange() {
        ClusterVersion cluster = registries.version();
        MinorVersion current = cluster.minor();
        if (current.compareTo(loggedVersion) == 0) {
            return;
        }
        LOG.atInfo()
                .addKeyValue("from", loggedVersion)
                .addKeyValue("to", current)
                .log("updated cluster version");
        loggedVersion = current;
        if (cluster.isDowngrading()) {
            LOG.atInfo()
                    .addKeyValue("target-version", cluster.withPatch())
                    .addKeyValue("server-version", version)
                    .log("The server is ready to downgrade");
        }
    }

    private void decide(long term) {
        ClusterVersion cluster = registries.version();
        int comparison = localVersion.compareTo(cluster.minor());
        if (cluster.isDowngrading() && comparison == 0) {
            LOG.atInfo().addKeyValue("cluster-version", cluster.withPatch()).log("the cluster has been downgraded");
            submit(term, localVersion);
        } else if (!cluster.isDowngrading() && comparison > 0) {
            submit(term, localVersion);
        }
    }

    private void submit(long term, MinorVersion decided) {
        // If the proposal fails, the next check repeats it.
        writes.submitAsLeader(
                term,
                CommandType.CLUSTER_VERSION,
                decided.toString().getBytes(StandardCharsets.US_ASCII),
                result -> {});
    }
}
