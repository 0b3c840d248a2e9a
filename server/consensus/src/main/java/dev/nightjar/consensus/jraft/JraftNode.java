/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.FSMCaller;
import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.core.BallotBox;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.util.RepeatedTimer;
import com.google.protobuf.Message;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.persistence.VoteStorage;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * JRaft's node, with workarounds for behavior that can leave a cluster without a leader, or a follower without
 * progress, forever:
 *
 * <ul>
 *   <li>JRaft rejects PreVotes from candidates outside the local configuration, which may be stale or still empty. See
 *       {@link #handlePreVoteRequest}.
 *   <li>Members that time out within half a round trip of each other split the vote. See {@link #deferTo}.
 *   <li>A leader that loses its quorum while adding a second voter steps down, but never starts another election. See
 *       {@link #ensureElectionAfterStepDown}.
 *   <li>A node that starts as a learner has no election timer, even after its promotion. See
 *       {@link #startElectionTimer}.
 *   <li>A follower rejects entries that precede its own snapshot. This happens after its responses were lost for a
 *       while. A snapshot covers only committed entries, which are identical on all members, so they are accepted here.
 *       JRaft still checks the sender's term. The same goes for a snapshot that precedes the applied entries.
 *   <li>A leader steps back through a follower's conflicting entries with one round trip for each. See {@link
 *       #withConflictHint}.
 * </ul>
 *
 * <p>Thread-safe.
 */
final class JraftNode extends NodeImpl {
    // JRaft has no API for the old half of a joint configuration, for its log positions without the node lock, for
    // starting the election timer, or for aborting a configuration change.
    private static final VarHandle CONFIGURATION;
    private static final VarHandle BALLOT_BOX;
    private static final VarHandle FSM_CALLER;
    private static final VarHandle ELECTION_TIMER;
    private static final VarHandle REPLICATORS;

    static {
        try {
            MethodHandles.Lookup lookup = MethodHandles.privateLookupIn(NodeImpl.class, MethodHandles.lookup());
            CONFIGURATION = lookup.findVarHandle(NodeImpl.class, "conf", ConfigurationEntry.class);
            BALLOT_BOX = lookup.findVarHandle(NodeImpl.class, "ballotBox", BallotBox.class);
            FSM_CALLER = lookup.findVarHandle(NodeImpl.class, "fsmCaller", FSMCaller.class);
            ELECTION_TIMER = lookup.findVarHandle(NodeImpl.class, "electionTimer", RepeatedTimer.class);
            REPLICATORS = lookup.findVarHandle(NodeImpl.class, "replicatorGroup", ReplicatorGroup.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    /** The voters of a configuration entry, which JRaft replaces instead of modifying. */
    record Voters(ConfigurationEntry entry, Set<MemberId> current, Set<MemberId> old) {}

    /** The period in which this node starts no election after a PreVote of the given term. */
    private record Deferral(long term, long endNanos) {}

    private final MemberId self;
    private final LongSupplier nanoClock;
    private final long electionNanos;
    private final Supplier<LogId> lastSnapshot;
    private final LongSupplier storedIndex;
    private final VoteStorage vote;

    private volatile Runnable snapshotListener = () -> {};
    private volatile @Nullable Voters voters;
    private volatile Deferral deferral = new Deferral(-1, 0);

    /**
     * @param lastSnapshot returns the ID of the last entry in the latest local snapshot
     * @param storedIndex returns the state machine's last applied index, which after a restart is ahead of JRaft's
     */
    JraftNode(
            String groupId,
            ConsensusConfig config,
            Supplier<LogId> lastSnapshot,
            LongSupplier storedIndex,
            VoteStorage vote) {
        super(groupId, PeerIds.peerOf(config.self()));
        this.self = config.self();
        this.nanoClock = config.environment().nanoClock();
        this.electionNanos = config.timing().election().toNanos();
        this.lastSnapshot = lastSnapshot;
        this.storedIndex = storedIndex;
        this.vote = vote;
    }

    /** Sets the listener that runs after this node has adopted the configuration of a snapshot. */
    void setSnapshotListener(Runnable listener) {
        snapshotListener = listener;
    }

    @Override
    public void updateConfigurationAfterInstallingSnapshot() {
        super.updateConfigurationAfterInstallingSnapshot();
        snapshotListener.run();
    }

    /** Returns the commit index of an initialized node, without the node lock. */
    long commitIndex() {
        return ((BallotBox) BALLOT_BOX.get(this)).getLastCommittedIndex();
    }

    /** Returns the component that applies entries, whose index needs no lock; null before the node is initialized. */
    @Nullable
    FSMCaller fsmCaller() {
        return (FSMCaller) FSM_CALLER.get(this);
    }

    /** Returns whether this node leads, even during a leadership transfer. Needs no lock. */
    boolean isLeading() {
        State state = getNodeState();
        return state == State.STATE_LEADER || state == State.STATE_TRANSFERRING;
    }

    /**
     * Returns the voters of the latest configuration, without the node lock. An entry that is being appended right now may
     * be missed. That is safe for reads, because a quorum of the previous configuration intersects each of its quorums.
     */
    @SuppressWarnings("ReferenceEquality")
    Voters voters() {
        ConfigurationEntry latest = (ConfigurationEntry) CONFIGURATION.getVolatile(this);
        Voters cached = voters;
        if (cached == null || cached.entry != latest) {
            cached = new Voters(latest, membersOf(latest.getConf()), membersOf(latest.getOldConf()));
            voters = cached;
        }
        return cached;
    }

    private static Set<MemberId> membersOf(Configuration configuration) {
        return configuration.listPeers().stream().map(PeerIds::memberOf).collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Fails the addition of a voter if JRaft is still waiting for it to accept a probe, by stopping its replicator. The
     * change may just have gone ahead, so a new replicator is started, which JRaft stops if the change fails.
     */
    void abortCatchUp(PeerId peer) {
        writeLock.lock();
        try {
            ConfigurationEntry latest = (ConfigurationEntry) CONFIGURATION.get(this);
            ReplicatorGroup replicators = (ReplicatorGroup) REPLICATORS.get(this);
            if (!latest.contains(peer) && !latest.containsLearner(peer) && replicators.contains(peer)) {
                replicators.stopReplicator(peer);
                replicators.addReplicator(peer);
            }
        } finally {
            writeLock.unlock();
        }
    }

    /** Starts a learner's election timer. Until the learner is promoted, the timer only detects a lost leader. */
    void startElectionTimer() {
        ((RepeatedTimer) ELECTION_TIMER.get(this)).start();
    }

    /** Returns whether this node is a voter in the latest configuration, and in both halves of a joint one. */
    boolean isVoter() {
        Voters latest = voters();
        return latest.current.contains(self) && (latest.old.isEmpty() || latest.old.contains(self));
    }

    /**
     * Handles a PreVote regardless of the candidate's membership. This is safe because a PreVote changes no state, and
     * the actual vote depends only on term and log.
     */
    @Override
    public Message handlePreVoteRequest(RequestVoteRequest request) {
        Configuration configuration = getCurrentConf();
        if (configuration == null) {
            return super.handlePreVoteRequest(request); // not initialized
        }
        if (configuration.isEmpty() || isLeader(false)) {
            // Without a configuration the log is empty, so any candidate is up to date. A stale term is detected by the
            // actual vote. A leader always refuses; JRaft's grants PreVotes when its followers respond slowly.
            return RequestVoteResponse.newBuilder()
                    .setTerm(request.getTerm() - 1)
                    .setGranted(configuration.isEmpty() && getLeaderId() == null)
                    .build();
        }
        List<PeerId> peers = configuration.listPeers();
        if (peers.stream().anyMatch(voter -> voter.toString().equals(request.getServerId()))) {
            Message response = super.handlePreVoteRequest(request);
            if (response instanceof RequestVoteResponse result
                    && result.getGranted()
                    && result.getTerm() < request.getTerm()) { // a candidate that is a term behind only steps down
                deferTo(PeerIds.memberOf(PeerId.parsePeer(request.getServerId())), result.getTerm());
            }
            return response;
        }
        // JRaft uses the candidate's ID only for the membership check, so any voter's ID can stand in.
        return super.handlePreVoteRequest(
                request.toBuilder().setServerId(peers.getFirst().toString()).build());
    }

    /**
     * Lets a candidate with a lower ID go first, after granting its PreVote. Members whose PreVotes cross would
     * otherwise both campaign and split the vote, and on a slow link do so again and again. This node waits only once in
     * a term, because the candidate may be unable to reach a quorum.
     */
    private void deferTo(MemberId candidate, long term) {
        if (candidate.compareTo(self) < 0 && deferral.term < term) {
            deferral = new Deferral(term, nanoClock.getAsLong() + electionNanos);
        }
    }

    /**
     * Lets a former leader campaign again if it lost its quorum while adding a second voter.
     *
     * <p>After the step-down, JRaft goes on to check the old half of the joint configuration. If that is this node
     * alone, it records a leader lease that never expires. Only another step-down resets the lease, so this method
     * injects a vote request for the next term, from a candidate with an empty log.
     *
     * @param term the current term
     */
    void ensureElectionAfterStepDown(long term) {
        if (!hasEndlessLease()) {
            return;
        }
        Message _ = handleRequestVoteRequest(RequestVoteRequest.newBuilder()
                .setGroupId(getGroupId())
                .setServerId(getServerId().toString())
                .setPeerId(getServerId().toString())
                .setTerm(term + 1)
                .setLastLogIndex(0)
                .setLastLogTerm(0)
                .setPreVote(false)
                .build());
    }

    private boolean hasEndlessLease() {
        readLock.lock();
        try {
            ConfigurationEntry latest = (ConfigurationEntry) CONFIGURATION.get(this);
            return getNodeState() == State.STATE_FOLLOWER
                    && getLeaderId() == null
                    && latest.getOldConf().listPeers().equals(List.of(getServerId()));
        } finally {
            readLock.unlock();
        }
    }

    /**
     * Ignores a response that arrives after this node has heard from a leader, whom JRaft would depose, or while it
     * {@linkplain #deferTo lets another candidate go first}.
     */
    @Override
    public void handlePreVoteResponse(PeerId peer, long term, RequestVoteResponse response) {
        Deferral latest = deferral;
        boolean deferred = latest.term == term && latest.endNanos - nanoClock.getAsLong() > 0;
        if (getLeaderId() == null && !deferred) {
            super.handlePreVoteResponse(peer, term, response);
        }
    }

    @Override
    public @Nullable Message handleAppendEntriesRequest(AppendEntriesRequest request, RpcRequestClosure done) {
        persistTerm(request.getTerm());
        Message response = super.handleAppendEntriesRequest(trimToSnapshot(request, lastSnapshot.get()), done);
        return response instanceof AppendEntriesResponse result && !result.getSuccess() && result.hasLastLogIndex()
                ? withConflictHint(request, result)
                : response;
    }

    /**
     * Lowers the index in the rejection of a conflicting entry to the last one that is known to be committed, and thus to
     * match. The leader continues from there, and at worst repeats entries that this node has not seen committed.
     */
    private AppendEntriesResponse withConflictHint(AppendEntriesRequest request, AppendEntriesResponse rejection) {
        if (rejection.getLastLogIndex() < request.getPrevLogIndex()) {
            return rejection; // the log is only too short
        }
        long committed = Math.max(
                commitIndex(),
                Math.max(storedIndex.getAsLong(), lastSnapshot.get().getIndex()));
        return rejection.toBuilder()
                .setLastLogIndex(Math.min(committed, rejection.getLastLogIndex()))
                .build();
    }

    private void persistTerm(long term) {
        if (getNodeState().isActive() && !vote.persistTerm(term)) {
            throw new IllegalStateException("term " + term + " was not persisted");
        }
    }

    /** Removes the entries that the local snapshot covers from a request. */
    static AppendEntriesRequest trimToSnapshot(AppendEntriesRequest request, LogId snapshot) {
        long overlap = snapshot.getIndex() - request.getPrevLogIndex();
        if (overlap <= 0) {
            return request;
        }
        int skipped = (int) Math.min(overlap, request.getEntriesCount());
        List<EntryMeta> entries = request.getEntriesList();
        long skippedBytes = entries.subList(0, skipped).stream()
                .mapToLong(EntryMeta::getDataLen)
                .sum();
        AppendEntriesRequest.Builder trimmed = request.toBuilder()
                .setPrevLogIndex(snapshot.getIndex())
                .setPrevLogTerm(snapshot.getTerm())
                .clearEntries()
                .addAllEntries(entries.subList(skipped, entries.size()));
        if (request.hasData()) {
            trimmed.setData(request.getData().substring((int) skippedBytes));
        }
        return trimmed.build();
    }

    @Override
    public @Nullable Message handleInstallSnapshot(InstallSnapshotRequest request, RpcRequestClosure done) {
        persistTerm(request.getTerm());
        FSMCaller caller = fsmCaller();
        InstallSnapshotRequest.Builder offered = request.toBuilder();
        if (caller != null && request.getMeta().getLastIncludedIndex() < caller.getLastAppliedIndex()) {
            // JRaft checks the term, and acknowledges a snapshot that is not newer than its own without a download.
            offered.getMetaBuilder().setLastIncludedIndex(0);
        }
        return super.handleInstallSnapshot(offered.build(), done);
    }
}
