/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import com.alipay.sofa.jraft.util.RepeatedTimer;
import com.google.protobuf.Message;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.jraft.rpc.RequestReceiver;
import dev.nightjar.consensus.jraft.storage.VoteStorage;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * JRaft's node, with workarounds for behavior that can leave a cluster without a leader, or a follower without
 * progress, forever:
 *
 * <ul>
 *   <li>JRaft rejects PreVotes from candidates outside the local configuration, which may be stale or still empty. See
 *       {@link #handlePreVoteRequest}.
 *   <li>A leader that loses its quorum while adding a second voter steps down, but never starts another election. See
 *       {@link #ensureElectionAfterStepDown}.
 *   <li>A node that starts as a learner has no election timer, even after its promotion. See
 *       {@link #startElectionTimer}.
 *   <li>A follower rejects entries that precede its own snapshot. This happens after its responses were lost for a
 *       while. A snapshot covers only committed entries, which are identical on all members, so they are accepted here.
 *       JRaft still checks the sender's term.
 * </ul>
 *
 * <p>Thread-safe.
 */
final class JraftNode extends NodeImpl implements RequestReceiver.Service {
    // JRaft has no API for the old half of a joint configuration, or for starting the election timer.
    private static final VarHandle CONFIGURATION;
    private static final VarHandle ELECTION_TIMER;

    static {
        try {
            MethodHandles.Lookup lookup = MethodHandles.privateLookupIn(NodeImpl.class, MethodHandles.lookup());
            CONFIGURATION = lookup.findVarHandle(NodeImpl.class, "conf", ConfigurationEntry.class);
            ELECTION_TIMER = lookup.findVarHandle(NodeImpl.class, "electionTimer", RepeatedTimer.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final Supplier<LogId> lastSnapshot;
    private final VoteStorage vote;

    private volatile Runnable snapshotListener = () -> {};
    private volatile BiConsumer<Long, Long> readIndexListener = (_, _) -> {};

    /** @param lastSnapshot returns the ID of the last entry in the latest local snapshot */
    JraftNode(String groupId, PeerId self, Supplier<LogId> lastSnapshot, VoteStorage vote) {
        super(groupId, self);
        this.lastSnapshot = lastSnapshot;
        this.vote = vote;
    }

    /** Sets the listener that runs after this node has adopted the configuration of a snapshot. */
    void setSnapshotListener(Runnable listener) {
        snapshotListener = listener;
    }

    /** Sets the listener for the term and the commit index that this leader has returned to a follower's read. */
    void setReadIndexListener(BiConsumer<Long, Long> listener) {
        readIndexListener = listener;
    }

    @Override
    public void updateConfigurationAfterInstallingSnapshot() {
        super.updateConfigurationAfterInstallingSnapshot();
        snapshotListener.run();
    }

    /** Starts a learner's election timer. Until the learner is promoted, the timer only detects a lost leader. */
    void startElectionTimer() {
        ((RepeatedTimer) ELECTION_TIMER.get(this)).start();
    }

    /** Returns whether this node is a voter in the latest configuration, and in both halves of a joint one. */
    boolean isVoter() {
        readLock.lock();
        try {
            ConfigurationEntry latest = (ConfigurationEntry) CONFIGURATION.get(this);
            return latest.getConf().contains(getServerId())
                    && (latest.isStable() || latest.getOldConf().contains(getServerId()));
        } finally {
            readLock.unlock();
        }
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
        List<PeerId> voters = configuration.listPeers();
        if (voters.stream().anyMatch(voter -> voter.toString().equals(request.getServerId()))) {
            return super.handlePreVoteRequest(request);
        }
        // JRaft uses the candidate's ID only for the membership check, so any voter's ID can stand in.
        return super.handlePreVoteRequest(
                request.toBuilder().setServerId(voters.getFirst().toString()).build());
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
     * Skips the round of heartbeats if the sender and this leader are a quorum, as they are among three voters.
     *
     * <p>The round shows that no later leader had been elected when the read began. So does the request: a follower
     * sends it after the read has begun, and only to the leader of its own term. Neither of the two had therefore voted
     * in a later term, and any majority includes one of them. JRaft's name for a response without a round is a lease
     * read, but no clock is relied on.
     */
    @Override
    public void handleReadIndexRequest(
            MemberId sender, ReadIndexRequest request, RpcResponseClosureAdapter<ReadIndexResponse> done) {
        readLock.lock();
        try {
            ConfigurationEntry latest = (ConfigurationEntry) CONFIGURATION.get(this);
            boolean confirmed = isLeader(false)
                    && latest.isStable()
                    && latest.getConf().size() <= 3
                    && latest.getConf().contains(getServerId())
                    && latest.getConf().contains(PeerIds.peerOf(sender));
            ReadOnlyOption option = confirmed ? ReadOnlyOption.ReadOnlyLeaseBased : ReadOnlyOption.ReadOnlySafe;
            handleReadIndexRequest(
                    request.toBuilder()
                            .setReadOnlyOptions(ReadOnlyOption.convertMsgType(option))
                            .build(),
                    done);
            if (confirmed && done.getResponse() != null) { // the heartbeats would have carried the commit index
                readIndexListener.accept(vote.getTerm(), done.getResponse().getIndex());
            }
        } finally {
            readLock.unlock();
        }
    }

    /** Ignores a response that arrives after this node has heard from a leader. JRaft would depose that leader. */
    @Override
    public void handlePreVoteResponse(PeerId peer, long term, RequestVoteResponse response) {
        if (getLeaderId() == null) {
            super.handlePreVoteResponse(peer, term, response);
        }
    }

    @Override
    public @Nullable Message handleAppendEntriesRequest(AppendEntriesRequest request, RpcRequestClosure done) {
        persistTerm(request.getTerm());
        return super.handleAppendEntriesRequest(trimToSnapshot(request, lastSnapshot.get()), done);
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
        return super.handleInstallSnapshot(request, done);
    }
}
