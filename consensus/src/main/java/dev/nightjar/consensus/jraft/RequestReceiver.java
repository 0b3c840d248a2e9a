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
import dev.nightjar.consensus.Transport.Lane;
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
 * Takes requests of other members and gives them to the engine: those of one member's log lane in order, all others
 * side by side. Off the transport's threads, except for heartbeats and short ones of the log lane.
 */
final class RequestReceiver implements Transport.Receiver {
    private static final Logger LOG = LoggerFactory.getLogger(RequestReceiver.class);

    /** Twice what a leader has in flight, see SendWindow. */
    static final int LOG_REQUESTS_PER_MEMBER = 512;

    /** Members have one each, as a rule; a fixed number, as anybody on the port of members may name many. */
    private static final int LOG_LANES = 64;

    /** Votes, heartbeats, barriers and chunks that are being answered; a cluster of seven needs a few dozen. */
    static final int OTHER_REQUESTS = 256;

    /**
     * Chunks of snapshot files; what members ask for. Less than half a region of the heap, but large,
     * as they come one after the other, also over a link that takes its time.
     */
    static final int MAX_CHUNK_BYTES = 896 << 10;

    private final Executor executor;
    private final LogObserver observer;
    private final CopyPace copyPace;
    private final Backlog backlog;
    private final List<SerialExecutor> logLanes;
    private final Semaphore others = new Semaphore(OTHER_REQUESTS);
    private final AtomicLong nonsense = new AtomicLong();
    private final AtomicLong failures = new AtomicLong();
    private volatile @Nullable RaftServerService engine;
    private volatile Predicate<Message> filter = _ -> true;
    private volatile Shortcut shortcut = (_, _) -> false;
    private volatile Consumer<MemberId> obituaries = _ -> {};
    private volatile Predicate<Message> guard = _ -> true;

    /** Takes a request on the transport's thread, if that does not hold it up. */
    interface Shortcut {
        /** Returns false if the request has to be taken on another thread. */
        boolean tryHere(MemberId from, Runnable request);
    }

    RequestReceiver(Executor executor, LogObserver observer, CopyPace copyPace, Backlog backlog) {
        this.backlog = backlog;
        this.observer = observer;
        this.copyPace = copyPace;
        this.executor = executor;
        this.logLanes = Stream.generate(() -> new SerialExecutor(executor, LOG_REQUESTS_PER_MEMBER))
                .limit(LOG_LANES)
                .toList();
    }

    /**
     * Opens the door; requests before are refused.
     *
     * @param newShortcut for small requests of the log lane
     * @param newObituaries is told which member's process has ended
     */
    void open(RaftServerService newEngine, Shortcut newShortcut, Consumer<MemberId> newObituaries) {
        shortcut = newShortcut;
        obituaries = newObituaries;
        engine = newEngine;
    }

    /** Sets which requests reach JRaft; the others are rejected. */
    void setFilter(Predicate<Message> newFilter) {
        filter = newFilter;
    }

    /** Sets a check that every request must pass before JRaft sees it. */
    void guardWith(Predicate<Message> newGuard) {
        guard = newGuard;
    }

    /** Closes the door. */
    void close() {
        engine = null;
    }

    @Override
    public void processEnded(MemberId member) {
        if (engine != null) {
            obituaries.accept(member);
        }
    }

    @Override
    public CompletableFuture<ByteBuffer> receive(MemberId from, Lane lane, ByteBuffer request) {
        Answer answer = new Answer();
        RaftServerService current = engine;
        if (current == null) {
            answer.refuse(RaftError.EHOSTDOWN, "not running");
            return answer.response;
        }
        try {
            switch (lane) {
                case LOG -> {
                    SerialExecutor inOrder = logLanes.get(Math.floorMod(from.hashCode(), LOG_LANES));
                    Runnable task = () -> handle(current, from, request, answer);
                    if (request.remaining() > QuickNode.SHORT_BYTES
                            || !inOrder.tryRunInline(() -> shortcut.tryHere(from, task))) {
                        inOrder.execute(task);
                    }
                }
                case CONTROL, FILES -> {
                    if (!others.tryAcquire()) {
                        throw new RejectedExecutionException("more than " + OTHER_REQUESTS + " requests");
                    }
                    var _ = answer.response.whenComplete((_, _) -> others.release());
                    Runnable task = () -> handle(current, from, request, answer);
                    boolean isHeartbeat =
                            PeerMessages.isAppend(request) && request.remaining() <= QuickNode.SHORT_BYTES;
                    if (!isHeartbeat || !shortcut.tryHere(from, task)) {
                        executor.execute(task);
                    }
                }
            }
        } catch (RejectedExecutionException e) {
            answer.refuse(RaftError.EBUSY, "busy");
        }
        return answer.response;
    }

    private void handle(RaftServerService current, MemberId from, ByteBuffer request, Answer answer) {
        try {
            Message response = dispatch(current, from, PeerMessages.decode(request), answer);
            if (response != null) {
                answer.sendResponse(response);
            }
        } catch (InvalidProtocolBufferException e) {
            if (isWorthALine(nonsense)) {
                LOG.warn("member {} sent nonsense; requests of that kind so far: {}", from, nonsense, e);
            }
            answer.refuse(RaftError.EREQUEST, "bad request");
        } catch (RuntimeException | Error e) {
            if (engine == null) {
                LOG.debug("a request of member {} came too late", from, e);
            } else if (isWorthALine(failures)) {
                LOG.error("could not handle a request of member {}; such failures so far: {}", from, failures, e);
            }
            answer.refuse(RaftError.EINTERNAL, "internal error");
        }
    }

    /** Counts what others can cause as often as they like; the 1st, 2nd, 4th, 8th and so on are told. */
    private static boolean isWorthALine(AtomicLong count) {
        return Long.bitCount(count.incrementAndGet()) == 1;
    }

    /** Returns the response, or null if it comes through {@code answer} later. */
    private @Nullable Message dispatch(RaftServerService engine, MemberId from, Message message, Answer answer) {
        if (!filter.test(message)) {
            return refusal(RaftError.EBUSY, "this member must not lead");
        }
        if (!guard.test(message)) {
            return refusal(RaftError.EHOSTDOWN, "the request conflicts with the applied state");
        }
        RpcRequestClosure done = new RpcRequestClosure(answer);
        return switch (message) {
            case AppendEntriesRequest request -> {
                checkSender(from, request.getServerId());
                yield append(engine, request, done);
            }
            case RequestVoteRequest request -> {
                checkSender(from, request.getServerId());
                yield request.getPreVote()
                        ? engine.handlePreVoteRequest(request)
                        : engine.handleRequestVoteRequest(request);
            }
            case TimeoutNowRequest request -> {
                checkSender(from, request.getServerId());
                yield engine.handleTimeoutNowRequest(request, done);
            }
            case ReadIndexRequest request -> {
                checkSender(from, request.getServerId());
                engine.handleReadIndexRequest(request, new ReadIndexAnswer(done));
                yield null;
            }
            case InstallSnapshotRequest request -> {
                checkSender(from, request.getServerId());
                SnapshotTransfers.watch(observer.snapshotFrom(from), answer.response);
                yield engine.handleInstallSnapshot(request, done);
            }
            case GetFileRequest request -> {
                copyPace.awaitTurn();
                yield FileService.getInstance().handleGetFile(limited(request), done);
            }
            default -> throw new IllegalArgumentException("not a request: " + message.getClass());
        };
    }

    private @Nullable Message append(RaftServerService engine, AppendEntriesRequest request, RpcRequestClosure done) {
        if (!backlog.admits(request)) {
            return refusal(RaftError.EBUSY, "too much waits to be applied");
        }
        Message response = engine.handleAppendEntriesRequest(request, done);
        if (response == null) { // it answers when the entries are on the disk
            backlog.add(request);
        }
        return response;
    }

    private static Message refusal(RaftError error, String reason) {
        return ErrorResponse.newBuilder()
                .setErrorCode(error.getNumber())
                .setErrorMsg(reason)
                .build();
    }

    /** Whoever asks for more than a piece has to ask again for the rest. */
    private static GetFileRequest limited(GetFileRequest request) {
        return request.getCount() <= MAX_CHUNK_BYTES
                ? request
                : request.toBuilder().setCount(MAX_CHUNK_BYTES).build();
    }

    /** A member speaks for itself only. */
    private static void checkSender(MemberId from, String peer) {
        if (!PeerIds.peerOf(from).toString().equals(peer)) {
            throw new IllegalArgumentException("member " + from + " speaks as " + peer);
        }
    }

    /** Passes the engine's read index on. */
    private static final class ReadIndexAnswer extends RpcResponseClosureAdapter<ReadIndexResponse> {
        private final RpcRequestClosure done;

        ReadIndexAnswer(RpcRequestClosure done) {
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

    /** Where the engine puts its response. */
    private static final class Answer implements RpcContext {
        private final CompletableFuture<ByteBuffer> response = new CompletableFuture<>();

        @Override
        public void sendResponse(Object message) {
            response.complete(PeerMessages.encode((Message) message));
        }

        void refuse(RaftError error, String reason) {
            sendResponse(refusal(error, reason));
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
