/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import dev.nightjar.common.TaskRunner;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport.Lane;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.SegmentedLog;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls elections without waiting for the election timeout, which is there to tell a dead leader from a slow one, where
 * there is nothing to tell: the leader's process has ended, or the members have just started.
 *
 * <pre>
 * the leader's port refuses --> this member stands by it no longer --> would a majority vote for me? --> election
 * </pre>
 *
 * <p>The others are asked as before any election, and who still hears of the leader says no: a leader that only this
 * member cannot reach stays in office. The members take turns, so that they do not split the votes. Any thread.
 */
final class EarlyElection {
    private static final Logger LOG = LoggerFactory.getLogger(EarlyElection.class);

    /** The others find out some milliseconds sooner or later. */
    private static final int AGAIN_MILLIS = 40;

    /** How much later the next member begins: an election takes a fraction of it. */
    private static final int TURN_MILLIS = 300;

    private final NodeImpl node;
    private final StateMachineDriver driver;
    private final MembersView members;
    private final RequestReceiver receiver;
    private final TaskRunner executor;
    private final int timeoutMillis;
    private final int heartbeatMillis;
    private volatile @Nullable SegmentedLog log;

    /** @param timing the usual one: when it is over, there is an election anyway */
    EarlyElection(
            NodeImpl node,
            StateMachineDriver driver,
            MembersView members,
            RequestReceiver receiver,
            TaskRunner executor,
            ConsensusConfig.Timing timing) {
        this.node = node;
        this.driver = driver;
        this.members = members;
        this.receiver = receiver;
        this.executor = executor;
        this.timeoutMillis = Math.toIntExact(timing.election().toMillis());
        this.heartbeatMillis = Math.toIntExact(timing.heartbeat().toMillis());
    }

    /** The member has started. */
    void open(SegmentedLog newLog) {
        log = newLog;
        Role role = driver.role();
        if (role.leader() == null) {
            search(role, members.members().voters());
        }
    }

    /** The member stops, and calls no more elections. */
    void close() {
        log = null;
    }

    /** A member's process has ended; does nothing unless that is the leader. */
    synchronized void processEnded(MemberId member) {
        Role role = driver.role();
        if (member.equals(role.leader())) {
            LOG.debug("leader {} of term {} has ended", member, role.term());
            // Soon this member tells the others, too, that it knows of no leader. The engine gives votes as much time.
            node.getOptions().setElectionTimeoutMs(heartbeatMillis);
            later(timeoutMillis, this::roleChanged);
            search(
                    role,
                    members.members().voters().stream()
                            .filter(voter -> !voter.equals(member))
                            .toList());
        }
    }

    /**
     * There is a new leader, or the usual way of finding one has begun or would have. The lock keeps a late word of the
     * old leader's end from shortening the timeout again, as a new leader steps down by it. Held for microseconds.
     */
    synchronized void roleChanged() {
        node.getOptions().setElectionTimeoutMs(timeoutMillis);
    }

    private void later(int millis, Runnable task) {
        executor.executeAfter(millis, task);
    }

    /** @param candidates the voters but for a leader that has ended */
    private void search(Role before, List<MemberId> candidates) {
        List<PeerId> inTurn = candidates.stream().sorted().map(PeerIds::peerOf).toList();
        int turn = inTurn.indexOf(node.getServerId());
        if (turn >= 0 && inTurn.size() > 1) {
            later(turn * TURN_MILLIS, () -> ask(before, inTurn, timeoutMillis / AGAIN_MILLIS));
        }
    }

    private void ask(Role before, List<PeerId> candidates, int times) {
        LogId last = lastEntry();
        if (times == 0 || last == null || !driver.role().equals(before)) {
            return;
        }
        try {
            ask(before.term(), last, candidates);
            later(AGAIN_MILLIS, () -> ask(before, candidates, times - 1));
        } catch (RejectedExecutionException e) {
            LOG.debug("the engine has stopped meanwhile", e);
        }
    }

    private void ask(long term, LogId last, List<PeerId> candidates) {
        Round round = new Round(term, members.members().voters().size() / 2);
        RequestVoteRequest.Builder question = RequestVoteRequest.newBuilder()
                .setPreVote(true)
                .setGroupId(node.getGroupId())
                .setServerId(node.getServerId().toString())
                .setTerm(term + 1)
                .setLastLogIndex(last.getIndex())
                .setLastLogTerm(last.getTerm());
        for (PeerId other : candidates) {
            if (!other.equals(node.getServerId())) {
                RequestVoteRequest request =
                        question.setPeerId(other.toString()).build();
                var _ = node.getRpcService()
                        .invokeWithDone(other.getEndpoint(), request, round.answer(), timeoutMillis);
            }
        }
    }

    /** Null if it cannot be read: then the usual election has to do. */
    private @Nullable LogId lastEntry() {
        SegmentedLog current = log;
        if (current == null) {
            return null;
        }
        try {
            LogRecord last = current.read(current.lastIndex());
            return last == null ? driver.snapshot() : new LogId(last.index(), last.term());
        } catch (IOException e) {
            LOG.warn("no early election", e);
            return null;
        }
    }

    /** One time of asking. */
    private final class Round {
        private final long term;
        private final AtomicInteger missing;

        /** @param needed how many others have to agree */
        Round(long term, int needed) {
            this.term = term;
            missing = new AtomicInteger(needed);
        }

        RpcResponseClosureAdapter<RequestVoteResponse> answer() {
            return new RpcResponseClosureAdapter<>() {
                @Override
                public void run(Status status) {
                    if (status.isOk() && getResponse().getGranted() && missing.decrementAndGet() == 0) {
                        elect(term);
                    }
                }
            };
        }
    }

    /** The engine calls an election at once when somebody, as a rule a leader that hands over, tells it to. */
    private void elect(long term) {
        roleChanged();
        String self = node.getServerId().toString();
        TimeoutNowRequest now = TimeoutNowRequest.newBuilder()
                .setGroupId(node.getGroupId())
                .setServerId(self)
                .setPeerId(self)
                .setTerm(term)
                .build();
        var _ = receiver.receive(PeerIds.memberOf(node.getServerId()), Lane.CONTROL, PeerMessages.encode(now));
    }
}
