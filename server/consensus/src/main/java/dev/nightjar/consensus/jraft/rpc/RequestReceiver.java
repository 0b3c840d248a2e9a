/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.Connection;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.storage.FileService;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.nightjar.base.SerialExecutor;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.Throttle;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.Transport.Channel;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decodes and validates requests from peers and passes them to JRaft, replacing JRaft's RPC server. Thread-safe.
 *
 * <p>A peer's requests on the log channel are handled in order on the replication loop. Heartbeats, in order, and all
 * others, concurrently, run on the executor, because JRaft may wait for a lock or the disk. Only those of the read barrier
 * are served at once.
 */
public final class RequestReceiver implements Transport.Receiver {
    private static final Logger LOG = LoggerFactory.getLogger(RequestReceiver.class);

    /** Twice the number of messages that {@link SendWindow} allows in flight. */
    static final int MAX_LOG_REQUESTS = 512;

    /**
     * Senders are hashed onto a fixed number of queues, because a client of the peer port can claim any number of
     * member IDs.
     */
    private static final int LOG_QUEUES = 64;

    /** The limit on concurrent requests on the control channel. Each peer makes a few. */
    static final int MAX_CONTROL_REQUESTS = 256;

    /** Separate, so that snapshot transfers to many learners cannot crowd out votes and read barriers. */
    private static final int MAX_FILE_REQUESTS = 64;

    private final Executor executor;
    private final Predicate<Message> eligibility;
    private final Predicate<Message> appliedStateGuard;
    private final LongSupplier nanoClock;
    private final LongSupplier committedIndex;
    private final LogObserver observer;
    private final ApplyBacklog backlog;
    private final List<SerialExecutor> logQueues;

    /** Heartbeats exclude each other anyway, so a burst of them needs only one thread. Limited by the permits. */
    private final Executor heartbeatQueue;

    private final Consumer<MemberId> snapshotReadListener;
    private final Semaphore controlPermits = new Semaphore(MAX_CONTROL_REQUESTS);
    private final Semaphore filePermits = new Semaphore(MAX_FILE_REQUESTS);
    private final AtomicLong malformedRequests = new AtomicLong();
    private final AtomicLong failedRequests = new AtomicLong();

    @GuardedBy("snapshotThrottle")
    private final Throttle snapshotThrottle;

    @GuardedBy("snapshotThrottle")
    private long chunkStartNanos;

    private record Service(RaftServerService raft, BarrierRpc.Handler barriers, Consumer<MemberId> exitListener) {}

    private volatile @Nullable Service service;

    /**
     * @param appliedIndex returns JRaft's applied index, which includes internal entries
     * @param committedIndex returns the commit index, which shows whether clients are writing
     * @param eligibility rejects requests that would make an ineligible member the leader
     * @param appliedStateGuard rejects requests that conflict with the applied state
     * @param snapshotReadListener receives the sender of each request for a snapshot chunk
     */
    public RequestReceiver(
            ConsensusConfig config,
            Executor executor,
            Executor replicationLoop,
            LongSupplier appliedIndex,
            LongSupplier committedIndex,
            Predicate<Message> eligibility,
            Predicate<Message> appliedStateGuard,
            Consumer<MemberId> snapshotReadListener) {
        this.snapshotReadListener = snapshotReadListener;
        this.executor = executor;
        this.committedIndex = committedIndex;
        this.eligibility = eligibility;
        this.appliedStateGuard = appliedStateGuard;
        this.observer = config.environment().logObserver();
        this.nanoClock = config.environment().nanoClock();
        this.backlog = new ApplyBacklog(config.limits().backlogBytes(), appliedIndex);
        this.snapshotThrottle = new Throttle(1, config.timing().maxThrottleDelay());
        this.chunkStartNanos = nanoClock.getAsLong();
        this.heartbeatQueue = new SerialExecutor(executor, MAX_CONTROL_REQUESTS / 2); // the rest is left for votes
        this.logQueues = Stream.generate(() -> new SerialExecutor(replicationLoop, MAX_LOG_REQUESTS))
                .limit(LOG_QUEUES)
                .toList();
    }

    /** Starts accepting requests. Earlier ones are rejected. */
    public void open(RaftServerService raft, BarrierRpc.Handler barriers, Consumer<MemberId> exitListener) {
        service = new Service(raft, barriers, exitListener);
    }

    /** Rejects all further requests. */
    public void close() {
        service = null;
    }

    @Override
    public void onPeerExit(MemberId member) {
        Service current = service;
        if (current != null) {
            current.exitListener.accept(member);
        }
    }

    @Override
    public CompletableFuture<ByteBuffer> receive(MemberId from, Channel channel, ByteBuffer request) {
        ResponseContext context = new ResponseContext();
        Service current = service;
        if (current == null) {
            context.reject(RaftError.EHOSTDOWN, "not running");
            return context.response;
        }
        if (BarrierRpc.isMessage(request)) {
            return BarrierRpc.serve(current.barriers, from, request);
        }
        try {
            switch (channel) {
                case LOG -> {
                    SerialExecutor queue = logQueues.get(Math.floorMod(from.hashCode(), LOG_QUEUES));
                    queue.execute(() -> handle(current, from, request, context));
                }
                case CONTROL, FILES -> {
                    Semaphore permits = channel == Channel.FILES ? filePermits : controlPermits;
                    if (!permits.tryAcquire()) {
                        throw new RejectedExecutionException("too many requests on channel " + channel);
                    }
                    var _ = context.response.whenComplete((_, _) -> permits.release());
                    Executor target = PeerMessages.isAppend(request) ? heartbeatQueue : executor;
                    target.execute(() -> handle(current, from, request, context));
                }
            }
        } catch (RejectedExecutionException e) {
            context.reject(RaftError.EBUSY, "busy");
        }
        return context.response;
    }

    private void handle(Service current, MemberId from, ByteBuffer request, ResponseContext context) {
        try {
            Message response = dispatch(current, from, PeerMessages.decode(request), context);
            if (response != null) {
                context.sendResponse(response);
            }
        } catch (InvalidProtocolBufferException e) {
            if (shouldLog(malformedRequests)) {
                LOG.warn("malformed request from member {} ({} so far)", from, malformedRequests, e);
            }
            context.reject(RaftError.EREQUEST, "bad request");
        } catch (RuntimeException | Error e) {
            Supervisor.reportIfFatal(e);
            if (service == null) {
                LOG.debug("request from member {} failed during shutdown", from, e);
            } else if (shouldLog(failedRequests)) {
                LOG.error("failed to handle a request from member {} ({} so far)", from, failedRequests, e);
            }
            context.reject(RaftError.EINTERNAL, "internal error");
        }
    }

    /**
     * Counts an event that peers can trigger at will, and returns true for the 1st, 2nd, 4th, 8th occurrence and so on.
     */
    private static boolean shouldLog(AtomicLong count) {
        return Long.bitCount(count.incrementAndGet()) == 1;
    }

    /** Returns the response, or null if it is sent asynchronously. */
    private @Nullable Message dispatch(Service current, MemberId from, Message message, ResponseContext context) {
        if (!eligibility.test(message)) {
            return errorResponse(RaftError.EBUSY, "this member is not eligible to lead");
        }
        if (!appliedStateGuard.test(message)) {
            return errorResponse(RaftError.EHOSTDOWN, "the request conflicts with the applied state");
        }
        RaftServerService raft = current.raft;
        RpcRequestClosure done = new RpcRequestClosure(context);
        return switch (message) {
            case AppendEntriesRequest request -> {
                checkSender(from, request.getServerId());
                yield append(raft, request, done);
            }
            case RequestVoteRequest request -> {
                checkSender(from, request.getServerId());
                yield request.getPreVote()
                        ? raft.handlePreVoteRequest(request)
                        : raft.handleRequestVoteRequest(request);
            }
            case TimeoutNowRequest request -> {
                checkSender(from, request.getServerId());
                yield raft.handleTimeoutNowRequest(request, done);
            }
            case InstallSnapshotRequest request -> {
                checkSender(from, request.getServerId());
                PeerMessages.observeSnapshotResponse(context.response, observer.onSnapshotReceive(from));
                yield raft.handleInstallSnapshot(request, done);
            }
            case GetFileRequest request -> {
                snapshotReadListener.accept(from);
                throttleSnapshotChunk();
                yield FileService.getInstance().handleGetFile(capToChunk(request), done);
            }
            default -> throw new IllegalArgumentException("not a request: " + message.getClass());
        };
    }

    private @Nullable Message append(RaftServerService raft, AppendEntriesRequest request, RpcRequestClosure done) {
        if (!backlog.admit(request)) {
            return errorResponse(RaftError.EBUSY, "the apply backlog is full");
        }
        Message response = raft.handleAppendEntriesRequest(request, done);
        if (response == null) { // accepted; JRaft responds once the entries are durable
            backlog.add(request);
        }
        return response;
    }

    /**
     * Delays a snapshot chunk by up to the duration of the previous one, to leave disk bandwidth and CPU time to client
     * writes. There is no delay while nothing is being committed, because the quorum may be waiting for this follower.
     * Concurrent transfers share the throttle, and so are each delayed less.
     */
    private void throttleSnapshotChunk() {
        long delayNanos;
        synchronized (snapshotThrottle) {
            long now = nanoClock.getAsLong();
            snapshotThrottle.record(Math.max(0, now - chunkStartNanos), committedIndex.getAsLong(), now);
            delayNanos = snapshotThrottle.remainingNanos(now);
            chunkStartNanos = now + delayNanos;
        }
        LockSupport.parkNanos(delayNanos);
    }

    private static Message errorResponse(RaftError error, String reason) {
        return ErrorResponse.newBuilder()
                .setErrorCode(error.getNumber())
                .setErrorMsg(reason)
                .build();
    }

    /** Caps a request at one chunk. */
    private static GetFileRequest capToChunk(GetFileRequest request) {
        return request.getCount() <= PeerMessages.MAX_CHUNK_BYTES
                ? request
                : request.toBuilder().setCount(PeerMessages.MAX_CHUNK_BYTES).build();
    }

    /** Checks that the ID in the request is the one that the transport verified. */
    private static void checkSender(MemberId from, String peer) {
        if (!PeerIds.peerOf(from).toString().equals(peer)) {
            throw new IllegalArgumentException("member " + from + " claims to be " + peer);
        }
    }

    /** Completes a future with JRaft's encoded response. */
    private static final class ResponseContext implements RpcContext {
        private final CompletableFuture<ByteBuffer> response = new CompletableFuture<>();

        @Override
        public void sendResponse(Object message) {
            response.complete(PeerMessages.encode((Message) message));
        }

        void reject(RaftError error, String reason) {
            sendResponse(errorResponse(error, reason));
        }

        @Override
        public @Nullable Connection getConnection() {
            return null;
        }

        @Override
        public String getRemoteAddress() {
            return "member";
        }
    }
}
