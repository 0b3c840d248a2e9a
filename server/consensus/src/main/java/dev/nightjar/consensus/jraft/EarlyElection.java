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
import dev.nightjar.base.TaskRunner;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Membership;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.Transport.Channel;
import dev.nightjar.consensus.jraft.JraftStateMachine.Role;
import dev.nightjar.consensus.jraft.rpc.PeerIds;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.RaftLog;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts an election early when the leader is known to be gone: its process has exited, or the cluster has just
 * started. JRaft would wait for the election timeout, which exists only to distinguish a dead leader from a slow one.
 * Thread-safe.
 *
 * <pre>
 * leader's port refuses connections --> shorten the leader lease --> PreVote --> TimeoutNow to self --> election
 * </pre>
 *
 * <p>Peers that still hear from the leader reject the PreVote, so a leader that only this member cannot reach is not
 * deposed. Members start at staggered times to avoid split votes.
 */
final class EarlyElection {
    private static final Logger LOG = LoggerFactory.getLogger(EarlyElection.class);

    /** PreVotes are repeated because the peers detect the exit at slightly different times. */
    private static final int RETRY_MILLIS = 40;

    /** The delay between one member's start and the next. The measured round-trip time is added to it. */
    private static final long STAGGER_MILLIS = 300;

    private final NodeImpl node;
    private final JraftStateMachine stateMachine;
    private final Membership membership;
    private final Transport.Receiver receiver;
    private final RaftLog log;
    private final TaskRunner executor;
    private final LongSupplier nanoClock;
    private final int timeoutMillis;
    private final int heartbeatMillis;
    private volatile boolean running;

    EarlyElection(
            NodeImpl node,
            JraftStateMachine stateMachine,
            Membership membership,
            Transport.Receiver receiver,
            RaftLog log,
            TaskRunner executor,
            ConsensusConfig config) {
        this.nanoClock = config.environment().nanoClock();
        this.node = node;
        this.stateMachine = stateMachine;
        this.membership = membership;
        this.receiver = receiver;
        this.log = log;
        this.executor = executor;
        this.timeoutMillis = Math.toIntExact(config.timing().election().toMillis());
        this.heartbeatMillis = Math.toIntExact(config.timing().heartbeat().toMillis());
    }

    /** Called once JRaft is running. Campaigns if there is no leader yet. */
    void start() {
        running = true;
        Role role = stateMachine.role();
        if (role.leader() == null) {
            campaign(role, membership.members().voters());
        }
    }

    /** Stops campaigning. */
    void close() {
        running = false;
    }

    /** Campaigns if the exited member was the leader. */
    synchronized void onPeerExit(MemberId member) {
        Role role = stateMachine.role();
        if (member.equals(role.leader())) {
            LOG.debug("leader {} of term {} has exited", member, role.term());
            // JRaft rejects PreVotes for one election timeout after the leader's last message. Shortening the timeout
            // lets this member grant them sooner.
            node.getOptions().setElectionTimeoutMs(heartbeatMillis);
            executor.executeAfter(timeoutMillis, this::restoreTimeout);
            campaign(
                    role,
                    membership.members().voters().stream()
                            .filter(voter -> !voter.equals(member))
                            .toList());
        }
    }

    /**
     * Restores the election timeout, after a role change or when it would have expired anyway. Synchronized so that a
     * late report of the old leader's exit cannot shorten it again: a new leader would step down because of it.
     */
    synchronized void restoreTimeout() {
        node.getOptions().setElectionTimeoutMs(timeoutMillis);
    }

    /** @param candidates the voters, excluding an exited leader */
    private void campaign(Role initialRole, List<MemberId> candidates) {
        List<PeerId> ordered = candidates.stream().sorted().map(PeerIds::peerOf).toList();
        int position = ordered.indexOf(node.getServerId());
        if (position >= 0 && ordered.size() > 1) {
            executor.executeAfter(
                    position * STAGGER_MILLIS,
                    () -> requestPreVotes(initialRole, ordered, timeoutMillis / RETRY_MILLIS));
        }
    }

    private void requestPreVotes(Role initialRole, List<PeerId> candidates, int attemptsLeft) {
        LogId last = lastEntry();
        if (attemptsLeft == 0 || last == null || !stateMachine.role().equals(initialRole)) {
            return;
        }
        try {
            requestPreVotes(initialRole, last, candidates);
            executor.executeAfter(RETRY_MILLIS, () -> requestPreVotes(initialRole, candidates, attemptsLeft - 1));
        } catch (RejectedExecutionException e) {
            LOG.debug("JRaft has shut down", e);
        }
    }

    private void requestPreVotes(Role role, LogId last, List<PeerId> candidates) {
        PreVoteRound round = new PreVoteRound(role, candidates.indexOf(node.getServerId()));
        RequestVoteRequest.Builder builder = RequestVoteRequest.newBuilder()
                .setPreVote(true)
                .setGroupId(node.getGroupId())
                .setServerId(node.getServerId().toString())
                .setTerm(role.term() + 1)
                .setLastLogIndex(last.getIndex())
                .setLastLogTerm(last.getTerm());
        for (PeerId peer : candidates) {
            if (!peer.equals(node.getServerId())) {
                RequestVoteRequest request = builder.setPeerId(peer.toString()).build();
                var _ = node.getRpcService()
                        .invokeWithDone(peer.getEndpoint(), request, round.newCallback(), timeoutMillis);
            }
        }
    }

    /**
     * Returns the ID of the last log entry, or null if it is unavailable, which leaves the election to JRaft's timer.
     */
    private @Nullable LogId lastEntry() {
        if (!running) {
            return null;
        }
        try {
            LogRecord last = log.read(log.lastIndex());
            return last == null ? stateMachine.lastSnapshot() : new LogId(last.index(), last.term());
        } catch (IOException e) {
            LOG.warn("failed to read the last log entry; skipping the early election", e);
            return null;
        }
    }

    /** Counts the grants of one round of PreVotes. */
    private final class PreVoteRound {
        private final Role role;
        private final int position;
        private final long startNanos = nanoClock.getAsLong();
        private final AtomicInteger missingGrants =
                new AtomicInteger(membership.members().voters().size() / 2);

        /** @param position the number of members that campaign before this one */
        PreVoteRound(Role role, int position) {
            this.role = role;
            this.position = position;
        }

        RpcResponseClosureAdapter<RequestVoteResponse> newCallback() {
            return new RpcResponseClosureAdapter<>() {
                @Override
                public void run(Status status) {
                    // A peer in a later term grants the PreVote although an election has already started.
                    boolean granted = status.isOk()
                            && getResponse().getGranted()
                            && getResponse().getTerm() <= role.term();
                    if (granted && missingGrants.decrementAndGet() == 0) {
                        long roundTripMillis = TimeUnit.NANOSECONDS.toMillis(nanoClock.getAsLong() - startNanos);
                        executor.executeAfter(position * roundTripMillis, () -> startElection(role));
                    }
                }
            };
        }
    }

    /** Makes JRaft start an election by sending it a TimeoutNow request, as in a leadership transfer. */
    private void startElection(Role role) {
        if (!running || !stateMachine.role().equals(role)) {
            return;
        }
        restoreTimeout();
        String self = node.getServerId().toString();
        TimeoutNowRequest request = TimeoutNowRequest.newBuilder()
                .setGroupId(node.getGroupId())
                .setServerId(self)
                .setPeerId(self)
                .setTerm(role.term())
                .build();
        var _ = receiver.receive(PeerIds.memberOf(node.getServerId()), Channel.CONTROL, PeerMessages.encode(request));
    }
}
