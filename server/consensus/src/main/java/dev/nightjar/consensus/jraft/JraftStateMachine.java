/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.LeaderChangeContext;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.jraft.persistence.LogStorageAdapter.DurableIndex;
import dev.nightjar.consensus.jraft.persistence.SnapshotDirectory;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts JRaft's state machine callbacks to our {@link StateMachine}, and tracks the role and log position that they
 * report. Callbacks run on JRaft's apply thread; the getters and {@link #recordFailure} are thread-safe.
 */
final class JraftStateMachine implements com.alipay.sofa.jraft.StateMachine {
    private static final Logger LOG = LoggerFactory.getLogger(JraftStateMachine.class);

    private final StateMachine delegate;
    private final MemberId self;
    private final DurableIndex durableIndex;
    private final Listener listener;
    private final Activity applying = new Activity("apply");
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private volatile Role role;
    private volatile long leaderTerm = -1;
    private volatile long appliedIndex;
    private volatile long committedIndex;
    private volatile LogId lastSnapshot = new LogId();

    /**
     * The local view of leadership in a term.
     *
     * @param leader null if unknown
     * @param isLeader whether this member is the leader and may propose
     */
    record Role(long term, @Nullable MemberId leader, boolean isLeader) {}

    /** Receives events on the apply thread. */
    interface Listener {
        /** Called before the state machine is notified. */
        void onRoleChange(Role role);

        /** Called when a leader has stepped down for lack of a quorum, even one that had not committed anything. */
        void onQuorumLost();

        /** Called when a configuration change is committed. */
        void onConfigurationChange();

        /** Called before a batch of committed entries is applied. */
        void onCommit();

        /** Called for a failure that JRaft does not know about, and that must stop the node. */
        void onFatalError(Throwable cause);

        /** Returns the status to report to the state machine for a new role. */
        ConsensusStatus statusOf(Role role);
    }

    /** @param term the persisted term */
    JraftStateMachine(StateMachine delegate, MemberId self, long term, DurableIndex durableIndex, Listener listener) {
        this.delegate = delegate;
        this.self = self;
        this.role = new Role(term, null, false);
        this.durableIndex = durableIndex;
        this.listener = listener;
    }

    Activity activity() {
        return applying;
    }

    Role role() {
        return role;
    }

    /** Returns the last term in which this member, as its leader, has committed and applied an entry; or -1. */
    long leaderTerm() {
        return leaderTerm;
    }

    long appliedIndex() {
        return appliedIndex;
    }

    /** Returns the index of the last entry that was passed to the state machine. */
    long committedIndex() {
        return committedIndex;
    }

    /** Returns the ID of the last entry in the latest snapshot, or (0, 0). It must not be modified. */
    LogId lastSnapshot() {
        return lastSnapshot;
    }

    /** Returns the error that stopped this member, or null. */
    @Nullable
    Throwable failure() {
        return failure.get();
    }

    /** Records why the member is about to stop. The first cause wins. */
    void recordFailure(Throwable cause) {
        failure.compareAndSet(null, cause);
        Supervisor.reportIfError(cause);
    }

    @Override
    public void onApply(Iterator iterator) {
        Batch batch = new Batch(iterator);
        applying.begin();
        try {
            listener.onCommit();
            delegate.apply(batch);
            if (!batch.exhausted) {
                throw new IllegalStateException("the state machine did not consume all entries");
            }
        } catch (RuntimeException | Error e) {
            recordFailure(e);
            LOG.error("failed to apply entry {}", iterator.getIndex(), e);
            throw e;
        } finally {
            applying.end();
        }
    }

    /** Saves a snapshot. A failure is not fatal and leaves the previous snapshot in place. */
    @Override
    public void onSnapshotSave(SnapshotWriter writer, Closure done) {
        CompletableFuture<Void> saved;
        applying.begin();
        try {
            try {
                saved = delegate.saveSnapshot(Path.of(writer.getPath()));
            } catch (IOException | RuntimeException | Error e) {
                saved = CompletableFuture.failedFuture(e);
            }
            Supervisor.observe(saved.whenComplete(
                    (_, error) -> done.run(error == null ? finishSnapshot(writer) : snapshotFailed(error))));
        } finally {
            applying.end();
        }
    }

    private Status finishSnapshot(SnapshotWriter writer) {
        try {
            SnapshotDirectory.writeMetadata(writer, writer.getCurrentMeta());
            lastSnapshot = lastEntryOf(writer.getCurrentMeta());
            return Status.OK();
        } catch (IOException e) {
            return snapshotFailed(e);
        }
    }

    private static Status snapshotFailed(Throwable cause) {
        LOG.warn("failed to save a Raft snapshot", cause);
        return new Status(RaftError.ECANCELED, "%s", String.valueOf(cause.getMessage()));
    }

    private static LogId lastEntryOf(SnapshotMeta meta) {
        return new LogId(meta.getLastIncludedIndex(), meta.getLastIncludedTerm());
    }

    @Override
    public boolean onSnapshotLoad(SnapshotReader reader) {
        SnapshotMeta meta = reader.load();
        long index = meta.getLastIncludedIndex();
        try {
            delegate.loadSnapshot(Path.of(reader.getPath()), index);
            appliedIndex = Math.max(appliedIndex, index);
            committedIndex = Math.max(committedIndex, index);
            lastSnapshot = lastEntryOf(meta);
            return true;
        } catch (IOException | RuntimeException | Error e) {
            recordFailure(e);
            LOG.error("failed to load the Raft snapshot at index {}", index, e);
            return false;
        }
    }

    @Override
    public void onLeaderStart(long term) {
        leaderTerm = term;
        changeRole(new Role(term, self, true));
    }

    @Override
    public void onLeaderStop(Status reason) {
        changeRole(new Role(role.term(), null, false));
        if (reason.getRaftError() == RaftError.ERAFTTIMEDOUT) {
            listener.onQuorumLost();
        }
    }

    @Override
    public void onStartFollowing(LeaderChangeContext context) {
        changeRole(new Role(context.getTerm(), PeerIds.memberOrNull(context.getLeaderId()), false));
    }

    @Override
    public void onStopFollowing(LeaderChangeContext context) {
        changeRole(new Role(context.getTerm(), null, false));
    }

    private void changeRole(Role newRole) {
        role = newRole;
        listener.onRoleChange(newRole);
        try {
            delegate.onLeaderChange(listener.statusOf(newRole));
        } catch (RuntimeException | Error e) {
            recordFailure(e);
            LOG.error("the state machine failed to handle a leader change", e);
            listener.onFatalError(e);
        }
    }

    @Override
    public void onError(RaftException error) {
        recordFailure(error);
        Throwable cause = failure.get();
        role = new Role(role.term(), null, false);
        listener.onRoleChange(role);
        try {
            delegate.onError(cause == null ? error : cause);
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfError(e);
            LOG.error("the state machine failed to handle a Raft error", e);
        }
    }

    @Override
    public void onConfigurationCommitted(Configuration configuration) {
        listener.onConfigurationChange();
    }

    @Override
    public void onShutdown() {}

    /** Iterates over committed entries, skipping the empty ones that {@link JraftMembership} appends. */
    private final class Batch implements StateMachine.Entries {
        private final Iterator iterator;
        private boolean started;
        private boolean exhausted;
        private @Nullable Proposal proposal;

        Batch(Iterator iterator) {
            this.iterator = iterator;
        }

        @Override
        public boolean next() {
            if (exhausted) {
                return false;
            }
            if (started) {
                advance();
            }
            started = true;
            while (iterator.hasNext() && !iterator.getData().hasRemaining()) {
                advance();
            }
            if (!iterator.hasNext()) {
                exhausted = true;
                proposal = null;
                return false;
            }
            applying.begin();
            durableIndex.await(iterator.getIndex(), iterator.getTerm(), () -> failure.get() != null);
            committedIndex = iterator.getIndex();
            proposal = iterator.done() instanceof ProposalWindow.Permit permit ? permit.deliver() : null;
            return true;
        }

        private void advance() {
            appliedIndex = iterator.getIndex();
            iterator.next();
        }

        @Override
        public long index() {
            return iterator.getIndex();
        }

        @Override
        public long term() {
            return iterator.getTerm();
        }

        @Override
        public ByteBuffer command() {
            // A replicator may be reading the same buffer, so its position must not change.
            return iterator.getData().duplicate();
        }

        @Override
        public @Nullable Proposal proposal() {
            return proposal;
        }
    }
}
