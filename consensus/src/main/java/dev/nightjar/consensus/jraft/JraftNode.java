/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.util.RepeatedTimer;
import com.google.protobuf.Message;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * The engine's node, with three things that it gets wrong when members come and go, either of which can leave a cluster
 * without a leader for ever:
 *
 * <ul>
 *   <li>Whoever is asked whether an election would do, never says yes to a candidate that it does not know as a voter.
 *       But the candidate may be new to some only, or the one who is asked may be new itself and know nobody. The
 *       question changes nothing, and the vote itself goes by term and log alone.
 *   <li>A leader that loses the majority while it takes in a second voter believes for ever that it is still led.
 *   <li>A member that starts as a learner has no election timer, also after its promotion.
 * </ul>
 */
final class JraftNode extends QuickNode {
    private static final VarHandle CONFIGURATION;
    private static final VarHandle ELECTION_TIMER;

    static {
        try {
            MethodHandles.Lookup fields = MethodHandles.privateLookupIn(NodeImpl.class, MethodHandles.lookup());
            CONFIGURATION = fields.findVarHandle(NodeImpl.class, "conf", ConfigurationEntry.class);
            ELECTION_TIMER = fields.findVarHandle(NodeImpl.class, "electionTimer", RepeatedTimer.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    /** See {@link QuickNode}. */
    JraftNode(String group, PeerId self, Executor executor) {
        super(group, self, executor);
    }

    /** Starts a learner's election timer, which has no effect until the learner is promoted. */
    void startElectionTimer() {
        ((RepeatedTimer) ELECTION_TIMER.get(this)).start();
    }

    /** Whether this member is in the newest configuration; in both halves, if that is a joint one. */
    boolean isVoter() {
        readLock.lock();
        try {
            ConfigurationEntry newest = (ConfigurationEntry) CONFIGURATION.get(this);
            return newest.getConf().contains(getServerId())
                    && (newest.isStable() || newest.getOldConf().contains(getServerId()));
        } finally {
            readLock.unlock();
        }
    }

    @Override
    public Message handlePreVoteRequest(RequestVoteRequest request) {
        Configuration configuration = getCurrentConf();
        if (configuration == null) {
            return super.handlePreVoteRequest(request); // not started
        }
        if (configuration.isEmpty()) {
            return answerWithoutLog(request);
        }
        List<PeerId> voters = configuration.listPeers();
        boolean known = voters.stream().anyMatch(voter -> voter.toString().equals(request.getServerId()));
        // The engine uses the name only to look whether it knows it.
        return super.handlePreVoteRequest(
                known
                        ? request
                        : request.toBuilder()
                                .setServerId(voters.getFirst().toString())
                                .build());
    }

    /** Who knows no members has no entry either, so that every log is as good as its own. */
    private Message answerWithoutLog(RequestVoteRequest request) {
        return RequestVoteResponse.newBuilder()
                .setTerm(request.getTerm() - 1) // that of the candidate; if it is too old the vote will tell
                .setGranted(getLeaderId() == null)
                .build();
    }

    /**
     * To be called when this member leads no more. Does what a vote for a candidate with an empty log would do: nothing
     * if there has been another election, and else it makes the engine look for a leader again.
     *
     * @param term in which it led
     */
    void ledUntil(long term) {
        // Asked with the engine's lock, so that the change is complete. One that hands over still brings its successor
        // up to date.
        if (isLeader(true) || getNodeState() != State.STATE_FOLLOWER) {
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
}
