/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.node.integrity;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.node.NodeThreads;
import dev.nightjar.node.RaftStatus;
import dev.nightjar.node.WritePath;
import dev.nightjar.node.peer.PeerQueries;
import dev.nightjar.node.peer.PeerQueries.Topic;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.cluster.ClusterVersion;
import dev.nightjar.state.cluster.ClusterVersion.MinorVersion;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the cluster version. The leader polls the members' versions: it raises the cluster version once all of them
 * are newer, and completes a downgrade once all are at its target. A member that is older than the cluster version
 * stops. Runs on the maintenance thread.
 */
public final class VersionMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(VersionMonitor.class);

    private static final long MIN_INTERVAL_MILLIS = 100;

    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(5);

    private final RaftStatus raft;
    private final Registries registries;
    private final PeerQueries queries;
    private final WritePath writes;
    private final Consumer<Throwable> stopMember;
    private final String version;
    private final MinorVersion localVersion;
    private MinorVersion loggedVersion;
    private CompletableFuture<Void> pendingQueries = CompletableFuture.completedFuture(null);

    /**
     * Creates the monitor and starts to serve version queries.
     *
     * @param version the etcd version that this server implements, such as {@code 3.7.0}
     */
    public VersionMonitor(
            RaftStatus raft,
            Registries registries,
            PeerQueries queries,
            WritePath writes,
            Consumer<Throwable> stopMember,
            String version) {
        this.raft = raft;
        this.registries = registries;
        this.queries = queries;
        this.writes = writes;
        this.stopMember = stopMember;
        this.version = version;
        this.localVersion = parse(version);
        this.loggedVersion = registries.version().minor();
        ByteBuffer response = ByteBuffer.wrap(version.getBytes(StandardCharsets.US_ASCII));
        queries.serve(Topic.VERSION, (from, request) -> CompletableFuture.completedFuture(response.asReadOnlyBuffer()));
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
        NodeThreads.repeat(executor, Math.max(MIN_INTERVAL_MILLIS, interval.toMillis()), () -> {
            var _ = check();
        });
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

    /** Runs one check; completes when all peers have responded or failed. */
    CompletableFuture<Void> check() {
        logVersionChange();
        if (isTooOld()) {
            stopMember.accept(new IllegalStateException(tooOldMessage()));
        } else if (raft.status().isLeader() && pendingQueries.isDone()) {
            pendingQueries = queryPeers();
        }
        return pendingQueries;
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

    /** Queries all peers and proposes a new cluster version if their responses require one. */
    private CompletableFuture<Void> queryPeers() {
        long term = raft.status().term();
        List<CompletableFuture<MinorVersion>> responses = new ArrayList<>();
        responses.add(CompletableFuture.completedFuture(localVersion));
        for (Member member : registries.members().all()) {
            if (member.getID() != raft.identity().memberId().value()) {
                CompletableFuture<MinorVersion> response = queries.send(
                                new MemberId(member.getID()), Topic.VERSION, ByteBuffer.allocate(0), QUERY_TIMEOUT)
                        .thenApply(bytes ->
                                parse(StandardCharsets.US_ASCII.decode(bytes).toString()));
                // An unreachable read replica does not delay the decision; it stops later if it is too old.
                responses.add(
                        registries.members().isReplica(member.getID())
                                ? response.exceptionally(_ -> localVersion)
                                : response);
            }
        }
        return CompletableFuture.allOf(responses.toArray(CompletableFuture[]::new))
                .thenRun(() -> decide(
                        term, responses.stream().map(CompletableFuture::join).toList()))
                .whenComplete((_, failure) -> {
                    // An unreachable member may have any version, so the decision waits for a later check.
                    if (failure != null) {
                        LOG.atDebug()
                                .addKeyValue("error", failure.toString())
                                .log("failed to get the versions of all members");
                    }
                });
    }

    private void decide(long term, List<MinorVersion> versions) {
        ClusterVersion cluster = registries.version();
        MinorVersion current = cluster.minor();
        MinorVersion oldest = Collections.min(versions);
        MinorVersion newest = Collections.max(versions);
        if (cluster.isDowngrading()) {
            if (oldest.compareTo(current) == 0 && newest.compareTo(current) == 0) {
                LOG.atInfo().addKeyValue("cluster-version", cluster.withPatch()).log("the cluster has been downgraded");
                submit(term, current);
            }
        } else if (oldest.compareTo(current) > 0) {
            submit(term, oldest);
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
