/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.replication.maintenance.CompactionSettings;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.wire.memory.ResourcePool;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The configuration of a {@link Node}.
 *
 * @param logDirectory {@code --wal-dir}, or null for the default
 * @param identity the IDs to use if the data directory is new
 * @param self the member's name and URLs; the ID is ignored
 * @param voters the initial voters of a new cluster
 * @param quotaBytes the store size at which writes are rejected
 * @param autoDisarm whether the member disarms {@code NOSPACE} once space has been freed
 * @param snapshotCount the log entries between Raft snapshots
 * @param pool the memory that the replicated state and the caches share with clients
 * @param clock the wall clock, for the times of revisions
 * @param fsync whether log entries are synced before they are acknowledged
 */
public record NodeSettings(
        Path dataDirectory,
        @Nullable Path logDirectory,
        Identity identity,
        Member self,
        List<MemberId> voters,
        ConsensusConfig.Timing timing,
        long quotaBytes,
        boolean autoDisarm,
        long snapshotCount,
        WatchLimits watchLimits,
        boolean fsync,
        CompactionSettings compaction,
        ReadReplicas replicas,
        ResourceBudget budget,
        ResourcePool pool,
        InstantSource clock,
        String nightjarVersion) {

    /**
     * The settings for read replicas.
     *
     * @param requested whether this member was started with {@code --read-replica}
     * @param limit the number of replicas beyond which this member, as the leader, converts no learner
     */
    public record ReadReplicas(boolean requested, long limit) {}

    /** Returns the quota as the API reports it: -1 if there is none. */
    public long reportedQuotaBytes() {
        return quotaBytes == Long.MAX_VALUE ? -1 : quotaBytes;
    }

    /** Returns how long a request may wait for Raft: as in etcd, five seconds plus two election timeouts. */
    public Duration requestTimeout() {
        return timing.election().multipliedBy(2).plusSeconds(5);
    }
}
