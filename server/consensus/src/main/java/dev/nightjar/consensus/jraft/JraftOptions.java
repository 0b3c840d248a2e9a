/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.JRaftServiceFactory;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.codec.LogEntryCodecFactory;
import com.alipay.sofa.jraft.entity.codec.v2.LogEntryV2CodecFactory;
import com.alipay.sofa.jraft.option.ApplyTaskMode;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.LogStorage;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import com.alipay.sofa.jraft.storage.SnapshotStorage;
import com.alipay.sofa.jraft.util.concurrent.FixedThreadsExecutorGroup;
import com.alipay.sofa.jraft.util.concurrent.SingleThreadExecutor;
import dev.nightjar.base.SerialExecutor;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.jraft.rpc.PeerRpcFactory;
import dev.nightjar.consensus.jraft.rpc.RequestSender;
import java.time.Duration;
import java.util.Collections;
import java.util.Iterator;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** The JRaft settings of a member, including the storage, transport and threads that replace JRaft's own. */
final class JraftOptions extends NodeOptions implements PeerRpcFactory.Options {
    /** Larger than the limits on ordinary and urgent proposals together, so that JRaft's ring buffers never fill. */
    private static final int RING_BUFFER_SIZE = 2 * ConsensusConfig.Limits.MAX_PROPOSALS_IN_FLIGHT;

    private static final ScopedValue<Integer> EXTRA_MILLIS = ScopedValue.newInstance();

    /** The size limit of one group commit. Smaller groups need more fsyncs. */
    private static final int MAX_GROUP_COMMIT_BYTES = 4 << 20;

    /** The size limit of one message to a lagging follower. Larger ones are humongous allocations for G1. */
    private static final int MAX_APPEND_BYTES = 256 << 10;

    /** More than a leader can leave uncommitted. {@code ApplyBacklog} explains why, and enforces the actual limit. */
    private static final long MAX_LOG_MEMORY_BYTES = 512L << 20;

    /** A follower that dies during the transfer is detected by its connection closing. A retry resumes the download. */
    private static final Duration INSTALL_SNAPSHOT_TIMEOUT = Duration.ofHours(1);

    private final RequestSender sender;
    private final int electionMillis;

    JraftOptions(ConsensusConfig config, RequestSender sender, Executor executor) {
        this.sender = sender;
        electionMillis = Math.toIntExact(config.timing().election().toMillis());
        setElectionTimeoutMs(electionMillis);
        setInitialConf(new Configuration(
                config.initialVoters().stream().map(PeerIds::peerOf).toList()));
        setLogUri("log");
        setRaftMetaUri("vote");
        setSnapshotUri(config.snapshotDirectory().toString());
        setSnapshotIntervalSecs(0); // the server triggers snapshots
        setDisableCli(true);
        setCatchupMargin(Integer.MAX_VALUE); // a new voter has caught up as a learner; see JraftMembership
        setApplyTaskMode(ApplyTaskMode.NonBlocking);
        setSharedTimerPool(true);
        setSharedElectionTimer(true);
        setSharedVoteTimer(true);
        setSharedStepDownTimer(true);
        setSharedSnapshotTimer(true);
        setRpcProcessorThreadPoolSize(6); // runs vote and snapshot callbacks
        setRpcInstallSnapshotTimeout(Math.toIntExact(INSTALL_SNAPSHOT_TIMEOUT.toMillis()));
        setAppendEntriesExecutors(new ReplicatorExecutors(executor));

        RaftOptions raft = sender.raftOptions();
        raft.setSync(config.fsync());
        raft.setMaxAppendBufferSize(MAX_GROUP_COMMIT_BYTES);
        raft.setMaxBodySize(MAX_APPEND_BYTES);
        raft.setMaxLogsInMemoryBytes(MAX_LOG_MEMORY_BYTES);
        raft.setDisruptorBufferSize(RING_BUFFER_SIZE);
        raft.setMaxElectionDelayMs(electionMillis); // randomizes the timeout between 1x and 2x
        raft.setElectionHeartbeatFactor(
                Math.max(1, electionMillis / (int) config.timing().heartbeat().toMillis()));
        raft.setEnableLogEntryChecksum(false); // the log and the messages have their own, faster checksums
        raft.setOpenStatistics(false);
        setRaftOptions(raft);
    }

    /** Runs a call for which JRaft would set a deadline of one election timeout, and extends that deadline. */
    static void withExtraTime(Duration extra, Runnable call) {
        ScopedValue.where(EXTRA_MILLIS, Math.toIntExact(extra.toMillis())).run(call);
    }

    @Override
    public int getElectionTimeoutMs() {
        return super.getElectionTimeoutMs() + EXTRA_MILLIS.orElse(0);
    }

    @Override
    public RequestSender sender() {
        return sender;
    }

    /**
     * Returns how long a leader keeps leading without acknowledgements from a quorum. JRaft counts from the time that a
     * request was sent, so the latency is added. Reads do not rely on this lease.
     */
    @Override
    public int getLeaderLeaseTimeoutMs() {
        long allowanceMillis = TimeUnit.NANOSECONDS.toMillis(sender.latency().heartbeatAllowanceNanos());
        return Math.toIntExact(electionMillis + electionMillis / 2 + allowanceMillis);
    }

    /** Supplies already opened storage to JRaft. */
    record StorageFactory(LogStorage log, RaftMetaStorage vote, SnapshotStorage snapshots)
            implements JRaftServiceFactory {

        @Override
        public LogStorage createLogStorage(String uri, RaftOptions options) {
            return log;
        }

        @Override
        public RaftMetaStorage createRaftMetaStorage(String uri, RaftOptions options) {
            return vote;
        }

        @Override
        public SnapshotStorage createSnapshotStorage(NodeOptions options) {
            return snapshots;
        }

        @Override
        public LogEntryCodecFactory createLogEntryCodecFactory() {
            return LogEntryV2CodecFactory.getInstance();
        }
    }

    /**
     * Gives each replicator a serial executor on the member's threads. JRaft's default is a static thread pool. The queue
     * holds one task per request, which the transport limits; dropping one would stop the replicator for good.
     */
    private record ReplicatorExecutors(Executor executor) implements FixedThreadsExecutorGroup {
        @Override
        public SingleThreadExecutor next() {
            return new ReplicatorExecutor(executor);
        }

        @Override
        public void execute(int index, Runnable task) {
            executor.execute(task);
        }

        @Override
        public Iterator<SingleThreadExecutor> iterator() {
            return Collections.emptyIterator();
        }

        @Override
        public boolean shutdownGracefully() {
            return true;
        }

        @Override
        public boolean shutdownGracefully(long timeout, TimeUnit unit) {
            return true;
        }
    }

    private static final class ReplicatorExecutor extends SerialExecutor implements SingleThreadExecutor {
        ReplicatorExecutor(Executor delegate) {
            super(delegate);
        }

        @Override
        public boolean shutdownGracefully() {
            return true;
        }

        @Override
        public boolean shutdownGracefully(long timeout, TimeUnit unit) {
            return true;
        }
    }
}
