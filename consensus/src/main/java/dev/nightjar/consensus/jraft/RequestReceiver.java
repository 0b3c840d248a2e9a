/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.Connection;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import com.alipay.sofa.jraft.storage.FileService;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.nightjar.common.SerialExecutor;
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
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decodes and validates requests from peers and passes them to JRaft, replacing JRaft's RPC server. Thread-safe.
 *
 * <p>A peer's requests on the log channel are handled in order, and all others concurrently. Heartbeats and small
 * appends run on the transport's thread if that cannot block; everything else runs on the executor.
 */
final class RequestReceiver implements Transport.Receiver {
    private static final Logger LOG = LoggerFactory.getLogger(RequestReceiver.class);

    /** Twice the number of messages that {@link SendWindow} allows in flight. */
    static final int MAX_LOG_REQUESTS = 512;

    /**
     * Senders are hashed onto a fixed number of queues, because a client of the peer port can claim any number of
     * member IDs.
     */
    private static final int LOG_QUEUES = 64;

    /** The limit on concurrent requests on the other channels. A seven-member cluster needs a few dozen. */
    static final int MAX_OTHER_REQUESTS = 256;

    /**
     * Chunks of snapshot files; what members ask for. Less than half a region of the heap, but large,
     * as they come one after the other, also over a link that takes its time.
     */
    static final int MAX_CHUNK_BYTES = 896 << 10;

    private final Executor executor;
    private final LogObserver observer;
    private final CopyPace copyPace;
    private final ApplyBacklog backlog;
    private final List<SerialExecutor> logQueues;
    private final Semaphore otherPermits = new Semaphore(MAX_OTHER_REQUESTS);
    private final AtomicLong malformedRequests = new AtomicLong();
    private final AtomicLong failedRequests = new AtomicLong();
    private volatile @Nullable RaftServerService service;
    private volatile Predicate<Message> filter = _ -> true;
    private volatile InlineDispatcher inlineDispatcher = (_, _) -> false;
    private volatile Consumer<MemberId> exitListener = _ -> {};
    private volatile Predicate<Message> guard = _ -> true;

    /** Runs a request handler on the transport's thread if that cannot block. */
    interface InlineDispatcher {
        /** Returns false, without running the handler, if it must run on another thread. */
        boolean tryRunInline(MemberId from, Runnable request);
    }

    RequestReceiver(Executor executor, LogObserver observer, CopyPace copyPace, ApplyBacklog backlog) {
        this.backlog = backlog;
        this.observer = observer;
        this.copyPace = copyPace;
        this.executor = executor;
        this.logQueues = Stream.generate(() -> new SerialExecutor(executor, MAX_LOG_REQUESTS))
                .limit(LOG_QUEUES)
                .toList();
    }

    /** Starts accepting requests. Earlier ones are rejected. */
    void open(RaftServerService newService, InlineDispatcher newInlineDispatcher, Consumer<MemberId> newExitListener) {
        inlineDispatcher = newInlineDispatcher;
        exitListener = newExitListener;
        service = newService;
    }

    /** Sets which requests reach JRaft; the others are rejected. */
    void setFilter(Predicate<Message> newFilter) {
        filter = newFilter;
    }

    /** Sets a check that every request must pass before JRaft sees it. */
    void guardWith(Predicate<Message> newGuard) {
        guard = newGuard;
    }

    /** Rejects all further requests. */
    void close() {
        service = null;
    }

    @Override
    public void onPeerExit(MemberId member) {
        if (service != null) {
            exitListener.accept(member);
        }
    }

    @Override
    public CompletableFuture<ByteBuffer> receive(MemberId from, Channel channel, ByteBuffer request) {
        ResponseContext context = new ResponseContext();
        RaftServerService current = service;
        if (current == null) {
            context.reject(RaftError.EHOSTDOWN, "not running");
            return context.response;
        }
        try {
            switch (channel) {
                case LOG -> {
                    SerialExecutor queue = logQueues.get(Math.floorMod(from.hashCode(), LOG_QUEUES));
                    Runnable task = () -> handle(current, from, request, context);
                    if (request.remaining() > QuickNode.SHORT_BYTES
                            || !queue.tryRunInline(() -> inlineDispatcher.tryRunInline(from, task))) {
                        queue.execute(task);
                    }
                }
                case CONTROL, FILES -> {
                    if (!otherPermits.tryAcquire()) {
                        throw new RejectedExecutionException("more than " + MAX_OTHER_REQUESTS + " requests");
                    }
                    var _ = context.response.whenComplete((_, _) -> otherPermits.release());
                    Runnable task = () -> handle(current, from, request, context);
                    boolean isHeartbeat =
                            PeerMessages.isAppend(request) && request.remaining() <= QuickNode.SHORT_BYTES;
                    if (!isHeartbeat || !inlineDispatcher.tryRunInline(from, task)) {
                        executor.execute(task);
                    }
                }
            }
        } catch (RejectedExecutionException e) {
            context.reject(RaftError.EBUSY, "busy");
        }
        return context.response;
    }

    private void handle(RaftServerService current, MemberId from, ByteBuffer request, ResponseContext context) {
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
    private @Nullable Message dispatch(
            RaftServerService service, MemberId from, Message message, ResponseContext context) {
        if (!filter.test(message)) {
            return errorResponse(RaftError.EBUSY, "this member is not eligible to lead");
        }
        if (!guard.test(message)) {
            return errorResponse(RaftError.EHOSTDOWN, "the request conflicts with the applied state");
        }
        RpcRequestClosure done = new RpcRequestClosure(context);
        return switch (message) {
            case AppendEntriesRequest request -> {
                checkSender(from, request.getServerId());
                yield append(service, request, done);
            }
            case RequestVoteRequest request -> {
                checkSender(from, request.getServerId());
                yield request.getPreVote()
                        ? service.handlePreVoteRequest(request)
                        : service.handleRequestVoteRequest(request);
            }
            case TimeoutNowRequest request -> {
                checkSender(from, request.getServerId());
                yield service.handleTimeoutNowRequest(request, done);
            }
            case ReadIndexRequest request -> {
                checkSender(from, request.getServerId());
                service.handleReadIndexRequest(request, new ReadIndexResponder(done));
                yield null;
            }
            case InstallSnapshotRequest request -> {
                checkSender(from, request.getServerId());
                SnapshotTransfers.watch(observer.snapshotFrom(from), context.response);
                yield service.handleInstallSnapshot(request, done);
            }
            case GetFileRequest request -> {
                copyPace.awaitTurn();
                yield FileService.getInstance().handleGetFile(capToChunk(request), done);
            }
            default -> throw new IllegalArgumentException("not a request: " + message.getClass());
        };
    }

    private @Nullable Message append(RaftServerService service, AppendEntriesRequest request, RpcRequestClosure done) {
        if (!backlog.admit(request)) {
            return errorResponse(RaftError.EBUSY, "the apply backlog is full");
        }
        Message response = service.handleAppendEntriesRequest(request, done);
        if (response == null) { // accepted; JRaft responds once the entries are durable
            backlog.add(request);
        }
        return response;
    }

    private static Message errorResponse(RaftError error, String reason) {
        return ErrorResponse.newBuilder()
                .setErrorCode(error.getNumber())
                .setErrorMsg(reason)
                .build();
    }

    /** Caps a request at one chunk. */
    private static GetFileRequest capToChunk(GetFileRequest request) {
        return request.getCount() <= MAX_CHUNK_BYTES
                ? request
                : request.toBuilder().setCount(MAX_CHUNK_BYTES).build();
    }

    /** Checks that the ID in the request is the one that the transport verified. */
    private static void checkSender(MemberId from, String peer) {
        if (!PeerIds.peerOf(from).toString().equals(peer)) {
            throw new IllegalArgumentException("member " + from + " claims to be " + peer);
        }
    }

    /** Forwards JRaft's ReadIndex result to the requester. */
    private static final class ReadIndexResponder extends RpcResponseClosureAdapter<ReadIndexResponse> {
        private final RpcRequestClosure done;

        ReadIndexResponder(RpcRequestClosure done) {
            this.done = done;
        }

        @Override
        public void run(Status status) {
            if (getResponse() != null) {
                done.sendResponse(getResponse());
            } else {
                done.run(status);
            }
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
