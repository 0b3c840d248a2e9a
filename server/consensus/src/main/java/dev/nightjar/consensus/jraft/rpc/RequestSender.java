/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.nightjar.base.SerialExecutor;
import dev.nightjar.base.Supervisor;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends JRaft's requests through the {@link Transport}, and tracks each follower's progress from the responses.
 * Thread-safe.
 *
 * <p>Callbacks run on the executor that JRaft specifies. That of a replicator borrows the replication loop while its follower
 * is up to date. For one that lags, the callback reads the next entries from disk, which must not delay the others.
 *
 * <p>JRaft's short timeouts are replaced by {@link Transport#STALL_TIMEOUT}. A request is lost only with its connection,
 * which the transport detects. Giving up earlier would discard a late response and send the same data again.
 *
 * <p>If JRaft processes a rejected append after it has started sending a snapshot, it abandons the snapshot and never
 * sends another. Such a rejection is reported as an RPC error instead, after which JRaft probes again.
 *
 * <p>A snapshot transfer keeps the snapshot's files on disk. One to a learner is therefore failed if it stalls, or
 * if there is a newer snapshot and the disk is nearly full. JRaft then releases the files and offers its latest one.
 */
public final class RequestSender {
    private static final Logger LOG = LoggerFactory.getLogger(RequestSender.class);

    /** Below this much free space, outdated snapshots are not kept for learners. Lasts for many heartbeats. */
    static final long MIN_FREE_BYTES = 256L << 20;

    private final Executor workers;
    private final Executor replicationLoop;
    private final Runnable acknowledgementListener;
    private final AtomicBoolean listenerScheduled = new AtomicBoolean();
    private final Predicate<Message> filter;
    private final BooleanSupplier closed;
    private final LogObserver observer;
    private final LongSupplier nanoClock;
    private final SendWindow sendWindow;
    private final CommitNotifier commitNotifier;
    private final HeartbeatMonitor heartbeats;
    private final Supplier<List<MemberId>> learners;
    private final LongSupplier snapshotIndex;
    private final LongSupplier usableBytes;
    private final FollowerProgress progress;
    private final PeerLatency latency;
    private final long heartbeatNanos;

    /** The newest heartbeat to each follower, until its response arrives. */
    private final Map<MemberId, Call> heartbeatsInFlight = new ConcurrentHashMap<>();

    private final Map<MemberId, Transfer> snapshotsInFlight = new ConcurrentHashMap<>();
    private final Map<MemberId, Long> lastSentIndexes = new ConcurrentHashMap<>();
    private final AtomicLong sentCommitIndex = new AtomicLong();
    private volatile Transport transport;

    /**
     * @param workers handle the responses to heartbeats, which must not wait for the replication loop
     * @param acknowledgementListener runs on the replication loop after a batch of responses to entries
     * @param filter selects the requests that may be sent; others fail as if the peer were unreachable
     * @param closed returns whether the member's threads have stopped, after which responses are dropped
     * @param learners returns the learners of the current configuration
     * @param snapshotIndex returns the index of the latest snapshot
     */
    public RequestSender(
            ConsensusConfig config,
            Transport transport,
            Executor workers,
            Executor replicationLoop,
            Runnable acknowledgementListener,
            Predicate<Message> filter,
            BooleanSupplier closed,
            Supplier<List<MemberId>> learners,
            LongSupplier snapshotIndex) {
        this.transport = transport;
        this.workers = workers;
        this.replicationLoop = replicationLoop;
        this.acknowledgementListener = acknowledgementListener;
        this.filter = filter;
        this.closed = closed;
        this.learners = learners;
        this.snapshotIndex = snapshotIndex;
        usableBytes = () -> config.environment().fileSystem().usableBytes(config.snapshotDirectory());
        observer = config.environment().logObserver();
        nanoClock = config.environment().nanoClock();
        Duration electionTimeout = config.timing().election();
        sendWindow = new SendWindow(config.limits().backlogBytes(), electionTimeout, learners);
        latency = new PeerLatency(nanoClock, electionTimeout);
        progress = new FollowerProgress(nanoClock, latency, electionTimeout);
        heartbeatNanos = config.timing().heartbeat().toNanos();
        heartbeats = new HeartbeatMonitor(heartbeatNanos, nanoClock, observer);
        commitNotifier = new CommitNotifier((follower, notification) -> {
            recordCommitIndex(notification);
            transport.sendOneWay(follower, PeerMessages.encode(notification));
        });
    }

    /** Returns the options through which this sender limits JRaft's replicators. The node must use this instance. */
    public RaftOptions raftOptions() {
        return sendWindow;
    }

    public FollowerProgress progress() {
        return progress;
    }

    public PeerLatency latency() {
        return latency;
    }

    /**
     * Retransmits the heartbeats whose responses are overdue. JRaft sends one per round trip, which on a slow link is too
     * rare to keep a follower from campaigning. Called periodically while this member is the leader.
     */
    public void retransmitHeartbeats() {
        for (Call call : heartbeatsInFlight.values()) {
            if (nanoClock.getAsLong() - call.sentNanos >= heartbeatNanos) {
                var _ = send(call.target, call.request, Transport.STALL_TIMEOUT);
            }
        }
    }

    /** Records that a member has requested a chunk of a snapshot. */
    public void onSnapshotRead(MemberId member) {
        if (snapshotsInFlight.containsKey(member)) {
            progress.onAdvance(member);
        }
    }

    /** Returns the highest commit index that this member has sent, and that another member may thus have applied. */
    public long sentCommitIndex() {
        return sentCommitIndex.get();
    }

    private void recordCommitIndex(Message request) {
        if (request instanceof AppendEntriesRequest append) {
            sentCommitIndex.accumulateAndGet(append.getCommittedIndex(), Math::max);
        }
    }

    /** Notifies the followers that the entries up to {@code index} are committed. */
    public void onCommit(long term, long index) {
        commitNotifier.onCommit(term, index);
    }

    private void scheduleListener() {
        if (listenerScheduled.compareAndSet(false, true)) {
            replicationLoop.execute(() -> {
                listenerScheduled.set(false);
                acknowledgementListener.run();
            });
        }
    }

    /** Fails all further requests. */
    void shutdown() {
        transport = Transport.none();
    }

    void invoke(MemberId target, Message request, InvokeCallback callback, long timeoutMillis) {
        checkTransfer(target);
        Call call = new Call(target, request, callback);
        Duration timeout = Duration.ofMillis(Math.max(timeoutMillis, Transport.STALL_TIMEOUT.toMillis()));
        CompletableFuture<ByteBuffer> response = send(target, request, timeout);
        if (request instanceof InstallSnapshotRequest install) {
            snapshotsInFlight.put(target, new Transfer(call, install.getMeta().getLastIncludedIndex(), response));
            PeerMessages.observeSnapshotResponse(response, observer.onSnapshotSend(target));
        } else if (request instanceof AppendEntriesRequest append && append.getEntriesCount() > 0) {
            lastSentIndexes.put(target, append.getPrevLogIndex() + append.getEntriesCount());
            commitNotifier.onSent(target, append); // after the send, so that no notification overtakes the entries
        } else if (PeerMessages.isHeartbeat(request)) {
            heartbeatsInFlight.put(target, call);
        }
        Supervisor.observe(response.whenComplete(call::onResponse));
    }

    private CompletableFuture<ByteBuffer> send(MemberId target, Message request, Duration timeout) {
        if (!filter.test(request)) {
            return CompletableFuture.failedFuture(new RemotingException("this member is not eligible to lead"));
        }
        recordCommitIndex(request);
        long sentNanos = nanoClock.getAsLong();
        var response = PeerMessages.send(transport, target, PeerMessages.channelOf(request), request, timeout);
        if (PeerMessages.isHeartbeat(request)) {
            var _ = response.thenRun(() -> latency.onHeartbeat(target, nanoClock.getAsLong() - sentNanos));
        } else if (request instanceof RequestVoteRequest vote && !vote.getPreVote()) {
            var _ = response.thenRun(() -> latency.onVote(nanoClock.getAsLong() - sentNanos));
        }
        return response;
    }

    /** Fails a transfer to a learner that must release its snapshot. Called for every request, including heartbeats. */
    private void checkTransfer(MemberId target) {
        Transfer transfer = snapshotsInFlight.get(target);
        if (transfer == null || !learners.get().contains(target)) {
            return;
        }
        if (progress.isTransferStalled(target, transfer.call.sentNanos)) {
            transfer.response.completeExceptionally(new RemotingException("the snapshot transfer has stalled"));
        } else if (transfer.snapshotIndex < snapshotIndex.getAsLong() && usableBytes.getAsLong() < MIN_FREE_BYTES) {
            transfer.response.completeExceptionally(new RemotingException(
                    "canceled the transfer of an outdated snapshot, because the disk is almost full"));
        }
    }

    private record Transfer(Call call, long snapshotIndex, CompletableFuture<ByteBuffer> response) {}

    private static @Nullable Message decodeOrNull(ByteBuffer bytes) {
        try {
            return PeerMessages.decode(bytes);
        } catch (InvalidProtocolBufferException e) {
            LOG.warn("malformed response from a peer", e);
            return null;
        }
    }

    private static boolean isSuccessfulAppend(@Nullable Message response) {
        return response instanceof AppendEntriesResponse append && append.getSuccess();
    }

    private static RemotingException toRemotingException(@Nullable Throwable failure) {
        if (failure == null) {
            return new RemotingException("bad response");
        }
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        return new RemotingException(String.valueOf(cause), cause);
    }

    private static void execute(Executor executor, Runnable task) {
        try {
            executor.execute(task);
        } catch (RejectedExecutionException e) {
            LOG.debug("dropped a response during shutdown", e);
        }
    }

    /** A request in flight. */
    private final class Call {
        private final MemberId target;
        private final Message request;
        private final InvokeCallback callback;
        private final long sentNanos = nanoClock.getAsLong();

        Call(MemberId target, Message request, InvokeCallback callback) {
            this.target = target;
            this.request = request;
            this.callback = callback;
            if (request instanceof AppendEntriesRequest append) {
                if (append.getEntriesCount() > 0) {
                    sendWindow.onSend(target, append.getData().size());
                } else {
                    heartbeats.onSend(target, append.getTerm());
                }
            }
        }

        void onResponse(@Nullable ByteBuffer bytes, @Nullable Throwable failure) {
            heartbeatsInFlight.remove(target, this);
            if (closed.getAsBoolean()) {
                return; // a late response must not start a new thread
            }
            Executor executor =
                    PeerMessages.isHeartbeat(request) ? workers : Objects.requireNonNull(callback.executor());
            Runnable task = () -> complete(bytes == null ? null : decodeOrNull(bytes), failure);
            if (bytes != null && isUpToDate() && executor instanceof SerialExecutor replicator) {
                replicator.execute(task, replicationLoop);
            } else {
                execute(executor, task);
            }
        }

        /** A follower that has been sent all committed entries needs only entries that are still in memory. */
        private boolean isUpToDate() {
            return request instanceof AppendEntriesRequest append
                    && append.getEntriesCount() > 0
                    && lastSentIndexes.getOrDefault(target, 0L) >= sentCommitIndex();
        }

        private void complete(@Nullable Message response, @Nullable Throwable failure) {
            if (request instanceof AppendEntriesRequest append && append.getEntriesCount() > 0) {
                boolean accepted = isSuccessfulAppend(response);
                long latencyNanos = nanoClock.getAsLong() - sentNanos;
                sendWindow.onResponse(
                        target, append.getData().size(), accepted, latencyNanos, () -> runCallback(response, failure));
                commitNotifier.onResponse(target, append, accepted);
                scheduleListener();
                return;
            }
            if (request instanceof AppendEntriesRequest) {
                heartbeats.onResponse(target); // before the callback, which may send the next heartbeat
            }
            if (request instanceof InstallSnapshotRequest) {
                completeSnapshot(response, failure);
            } else {
                runCallback(response, failure);
            }
        }

        private void completeSnapshot(@Nullable Message response, @Nullable Throwable failure) {
            Transfer transfer = snapshotsInFlight.get(target);
            if (response instanceof InstallSnapshotResponse result && result.getSuccess()) {
                progress.onAdvance(target);
            } else {
                progress.onSnapshotFailure(target);
            }
            runCallback(response, failure);
            if (transfer != null && transfer.call.equals(this)) {
                snapshotsInFlight.remove(target, transfer);
            }
        }

        private void runCallback(@Nullable Message response, @Nullable Throwable failure) {
            if (response == null) {
                callback.complete(null, toRemotingException(failure));
            } else if (isRejectionDuringSnapshot(response)) {
                callback.complete(null, new RemotingException("a snapshot transfer is in progress"));
            } else {
                recordLastLogIndex(response);
                callback.complete(response, null);
            }
        }

        private boolean isRejectionDuringSnapshot(Message response) {
            return request instanceof AppendEntriesRequest append
                    && (append.getEntriesCount() > 0 || PeerMessages.isProbe(request))
                    && response instanceof AppendEntriesResponse result
                    && !result.getSuccess()
                    && result.getTerm() <= append.getTerm()
                    && snapshotsInFlight.containsKey(target);
        }

        /** Heartbeats and probes do not count, because they succeed for entries that are only in memory. */
        private void recordLastLogIndex(Message response) {
            if (request instanceof AppendEntriesRequest append
                    && append.getEntriesCount() > 0
                    && isSuccessfulAppend(response)) {
                progress.onLastLogIndex(target, append.getPrevLogIndex() + append.getEntriesCount());
            } else if (request instanceof InstallSnapshotRequest install
                    && response instanceof InstallSnapshotResponse result
                    && result.getSuccess()) {
                progress.onLastLogIndex(target, install.getMeta().getLastIncludedIndex());
            }
        }
    }

    /**
     * Reports heartbeats that the leader sends late. JRaft keeps one heartbeat in flight per follower, so the next is
     * due one interval after the last was sent, or on its response if that comes later. Thread-safe.
     */
    static final class HeartbeatMonitor {
        private final long intervalNanos;
        private final LongSupplier nanoClock;
        private final LogObserver observer;
        private final Map<MemberId, Deadline> deadlines = new ConcurrentHashMap<>();

        private record Deadline(long term, long nanos) {}

        HeartbeatMonitor(long intervalNanos, LongSupplier nanoClock, LogObserver observer) {
            this.intervalNanos = intervalNanos;
            this.nanoClock = nanoClock;
            this.observer = observer;
        }

        void onSend(MemberId follower, long term) {
            long now = nanoClock.getAsLong();
            Deadline deadline = deadlines.put(follower, new Deadline(term, now + intervalNanos));
            if (deadline != null && deadline.term == term && now - deadline.nanos > intervalNanos) {
                observer.onLateHeartbeat(follower, now - deadline.nanos);
            }
        }

        /** Called on a response or a failure. */
        void onResponse(MemberId follower) {
            long now = nanoClock.getAsLong();
            deadlines.computeIfPresent(
                    follower, (_, deadline) -> now - deadline.nanos > 0 ? new Deadline(deadline.term, now) : deadline);
        }
    }
}
