/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.option.ApplyTaskMode;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import com.alipay.sofa.jraft.util.concurrent.FixedThreadsExecutorGroup;
import com.alipay.sofa.jraft.util.concurrent.SingleThreadExecutor;
import dev.nightjar.common.SerialExecutor;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.Transport;
import java.time.Duration;
import java.util.Collections;
import java.util.Iterator;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** The engine's settings, with a reason for each that is not its default. */
final class JraftOptions {
    /**
     * More than the proposals that may be in flight, urgent ones included, so that no queue of the engine is ever full.
     */
    private static final int RING_SIZE = 2 * ConsensusConfig.Limits.MAX_PROPOSALS_IN_FLIGHT;

    /** One group of the log; small groups waste syncs. */
    private static final int GROUP_BYTES = 4 << 20;

    /**
     * Entries in one message to a member that is behind. In between the same thread serves clients; and objects that
     * fill half a region of the heap are collected in another way, which halted the leader four times a second.
     */
    private static final int MESSAGE_BYTES = 256 << 10;

    /** More than a leader may leave uncommitted; see {@link ApplyBacklog} for why, and for the limit of all others. */
    private static final long ENTRIES_IN_MEMORY_BYTES = 512L << 20;

    /**
     * What a member may take to fetch a snapshot and load it: enough for 8 GB over a link of 20 Mbit/s. If it vanishes
     * meanwhile, the end of its connection tells.
     */
    private static final int SNAPSHOT_MILLIS =
            Math.toIntExact(Duration.ofHours(1).toMillis());

    private JraftOptions() {}

    static MemberOptions of(ConsensusConfig config, Transport transport, CommitNotifier commitNews, Executor executor) {
        int electionMillis = Math.toIntExact(config.timing().election().toMillis());
        MemberOptions options = new MemberOptions(config, transport, commitNews);
        options.setElectionTimeoutMs(electionMillis);
        options.setInitialConf(PeerIds.configurationOf(config.initialVoters()));
        options.setLogUri("log");
        options.setRaftMetaUri("vote");
        options.setSnapshotUri(config.snapshotDirectory().toString());
        options.setSnapshotIntervalSecs(0); // the server says when
        options.setDisableCli(true);
        options.setApplyTaskMode(ApplyTaskMode.NonBlocking);
        options.setSharedTimerPool(true);
        options.setSharedElectionTimer(true);
        options.setSharedVoteTimer(true);
        options.setSharedStepDownTimer(true);
        options.setSharedSnapshotTimer(true);
        options.setRpcProcessorThreadPoolSize(6); // callbacks of votes and snapshots
        options.setRpcDefaultTimeout(2 * electionMillis); // a lost append is noticed after this
        options.setRpcInstallSnapshotTimeout(SNAPSHOT_MILLIS);
        options.setAppendEntriesExecutors(new ReplicatorExecutors(executor, RequestReceiver.MAX_LOG_REQUESTS));
        tune(options.getRaftOptions(), config, electionMillis);
        return options;
    }

    private static void tune(RaftOptions options, ConsensusConfig config, int electionMillis) {
        options.setSync(config.fsync());
        options.setSyncMeta(config.fsync()); // by default the engine does not sync snapshot metadata
        options.setMaxAppendBufferSize(GROUP_BYTES);
        options.setMaxBodySize(MESSAGE_BYTES);
        options.setMaxLogsInMemoryBytes(ENTRIES_IN_MEMORY_BYTES);
        options.setDisruptorBufferSize(RING_SIZE);
        options.setReadOnlyOptions(ReadOnlyOption.ReadOnlySafe); // no trust in clocks
        options.setMaxElectionDelayMs(electionMillis); // spreads elections over one more timeout
        options.setElectionHeartbeatFactor(
                Math.max(1, electionMillis / (int) config.timing().heartbeat().toMillis()));
        options.setEnableLogEntryChecksum(false); // the log and the messages have their own, which are faster
        options.setOpenStatistics(false);
    }

    /** Gives each replicator a serial executor on the member's threads. JRaft's default is a static thread pool. */
    private record ReplicatorExecutors(Executor executor, int maxQueuedTasks) implements FixedThreadsExecutorGroup {
        @Override
        public SingleThreadExecutor next() {
            return new ReplicatorExecutor(executor, maxQueuedTasks);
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
        ReplicatorExecutor(Executor delegate, int maxQueuedTasks) {
            super(delegate, maxQueuedTasks);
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
