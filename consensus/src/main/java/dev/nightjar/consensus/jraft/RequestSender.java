/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.option.RpcOptions;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.InvokeContext;
import com.alipay.sofa.jraft.rpc.RpcClient;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.nightjar.common.SerialExecutor;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the engine's requests through the member's transport. Any thread; callbacks run on the executor that they name,
 * or on the transport's thread if they are short.
 */
final class RequestSender implements RpcClient {
    private static final Logger LOG = LoggerFactory.getLogger(RequestSender.class);

    private volatile BooleanSupplier closed = () -> false;
    private volatile Transport transport = Transport.none();
    private volatile Predicate<Message> sendFilter = _ -> true;
    private volatile LogEnds logEnds = new LogEnds();
    private volatile CommitNotifier commitNews = new CommitNotifier((_, _) -> {}, () -> {});
    private volatile HeartbeatMonitor heartbeats = new HeartbeatMonitor(0, () -> 0, LogObserver.NONE);
    private volatile LogObserver observer = LogObserver.NONE;
    private volatile LongSupplier nanoClock = () -> 0;
    private volatile SendWindow sendWindow = new SendWindow(0, Duration.ZERO);

    /** Snapshots that members are loading from this one. */
    private final Map<MemberId, Call> installing = new ConcurrentHashMap<>();

    @Override
    public boolean init(RpcOptions options) {
        MemberOptions own = (MemberOptions) options;
        transport = own.transport();
        sendFilter = own.sendFilter();
        closed = own.closed();
        logEnds = own.logEnds();
        commitNews = own.commitNews();
        heartbeats = own.heartbeats();
        observer = own.observer();
        nanoClock = own.nanoClock();
        sendWindow = own.sendWindow();
        return true;
    }

    @Override
    public void shutdown() {
        transport = Transport.none();
    }

    /**
     * Always says yes: the engine would otherwise wait for a ping with its write lock held. An unreachable peer fails
     * at send.
     */
    @Override
    public boolean checkConnection(Endpoint endpoint) {
        return true;
    }

    @Override
    public boolean checkConnection(Endpoint endpoint, boolean createIfAbsent) {
        return true;
    }

    @Override
    public void closeConnection(Endpoint endpoint) {}

    @Override
    public void registerConnectEventListener(ReplicatorGroup replicatorGroup) {}

    @Override
    public Object invokeSync(Endpoint endpoint, Object request, @Nullable InvokeContext context, long timeoutMillis)
            throws RemotingException {
        throw new RemotingException("the engine never waits for a peer");
    }

    @Override
    public void invokeAsync(
            Endpoint endpoint,
            Object request,
            @Nullable InvokeContext context,
            InvokeCallback callback,
            long timeoutMillis) {
        Message message = (Message) request;
        Call call = new Call(PeerIds.memberOf(endpoint), message, callback);
        CompletableFuture<ByteBuffer> response = sendFilter.test(message)
                ? send(transport, call.target, message, timeoutMillis)
                : CompletableFuture.failedFuture(new RemotingException("this member must not lead"));
        if (message instanceof InstallSnapshotRequest) {
            SnapshotTransfers.watch(observer.snapshotTo(call.target), response);
        } else if (message instanceof AppendEntriesRequest append && append.getEntriesCount() > 0) {
            commitNews.onSent(call.target, append); // after the send, so that no notification overtakes the entries
        }
        var _ = response.whenComplete(call::arrived);
        call.sender = null;
    }

    /** Sends a message; never throws. */
    static CompletableFuture<ByteBuffer> send(
            Transport transport, MemberId target, Message message, long timeoutMillis) {
        return send(transport, target, PeerMessages.channelOf(message), message, timeoutMillis);
    }

    /** Sends a message on a given lane; never throws. */
    static CompletableFuture<ByteBuffer> send(
            Transport transport, MemberId target, Transport.Channel lane, Message message, long timeoutMillis) {
        try {
            return transport.send(target, lane, PeerMessages.encode(message), Duration.ofMillis(timeoutMillis));
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** A request under way. */
    private final class Call {
        private final MemberId target;
        private final Message request;
        private final InvokeCallback callback;
        private final long sentNanos = nanoClock.getAsLong();

        /** Who sends it, and until that is done holds locks that the answer needs. */
        private volatile @Nullable Thread sender = Thread.currentThread();

        Call(MemberId target, Message request, InvokeCallback callback) {
            this.target = target;
            this.request = request;
            this.callback = callback;
            if (request instanceof AppendEntriesRequest append) {
                if (append.getEntriesCount() > 0) {
                    sendWindow.onSend(target, append.getData().size());
                } else {
                    heartbeats.sent(target, append.getTerm());
                }
            } else if (request instanceof InstallSnapshotRequest) {
                installing.put(target, this);
            }
        }

        /** Takes the answer to the engine; on this thread if that is soon done. */
        void arrived(@Nullable ByteBuffer bytes, @Nullable Throwable failure) {
            if (closed.getAsBoolean()) {
                return; // a late response must not start a thread again
            }
            Executor executor = Objects.requireNonNull(callback.executor());
            if (bytes == null) {
                later(executor, () -> finish(null, failure));
            } else {
                Message answer = read(bytes);
                Runnable rest = () -> finish(answer, null);
                boolean isDone = isShort(answer)
                        && executor instanceof SerialExecutor inOrder
                        && inOrder.tryRunInline(() -> {
                            JraftTasks.runInline(rest);
                            return true;
                        });
                if (!isDone) {
                    later(executor, rest);
                }
            }
        }

        private static void later(Executor executor, Runnable task) {
            try {
                executor.execute(task);
            } catch (RejectedExecutionException e) {
                LOG.debug("a response came after the engine's end", e);
            }
        }

        /**
         * Whether the engine is soon done with an answer. For a follower that is behind it reads the next entries, also
         * after the probe that finds out where to go on; and a refusal may tell of another leader.
         */
        private boolean isShort(@Nullable Message answer) {
            return sender != Thread.currentThread()
                    && isSuccess(answer)
                    && !PeerMessages.isProbe(request)
                    && commitNews.isKeepingUp(target);
        }

        private void finish(@Nullable Message answer, @Nullable Throwable failure) {
            if (request instanceof AppendEntriesRequest append && append.getEntriesCount() > 0) {
                boolean accepted = isSuccess(answer);
                long latencyNanos = nanoClock.getAsLong() - sentNanos;
                sendWindow.onResponse(
                        target, append.getData().size(), accepted, latencyNanos, () -> deliver(answer, failure));
                commitNews.onResponse(target, append, accepted);
                return;
            }
            if (request instanceof AppendEntriesRequest) {
                heartbeats.answered(target); // before the engine hears of it, which may send the next one at once
            }
            deliver(answer, failure);
            installing.remove(target, this);
        }

        private void deliver(@Nullable Message answer, @Nullable Throwable failure) {
            if (answer == null) {
                callback.complete(null, toRemoting(failure));
            } else if (isOvertaken(answer)) {
                callback.complete(null, new RemotingException("a snapshot is under way"));
            } else {
                logEnds.heard(target, request, answer);
                callback.complete(answer, null);
            }
        }

        /**
         * Whether the other member has refused entries or a probe, and the engine has not waited for that and has begun
         * to send it a snapshot. The engine would give that up and never send another one; after an error it begins
         * again.
         */
        private boolean isOvertaken(Message answer) {
            return request instanceof AppendEntriesRequest append
                    && (append.getEntriesCount() > 0 || PeerMessages.isProbe(request))
                    && answer instanceof AppendEntriesResponse refusal
                    && !refusal.getSuccess()
                    && refusal.getTerm() <= append.getTerm()
                    && installing.containsKey(target);
        }
    }

    private static @Nullable Message read(ByteBuffer bytes) {
        try {
            return PeerMessages.decode(bytes);
        } catch (InvalidProtocolBufferException e) {
            LOG.warn("a peer sent nonsense", e);
            return null;
        }
    }

    private static boolean isSuccess(@Nullable Message answer) {
        return answer instanceof AppendEntriesResponse response && response.getSuccess();
    }

    private static RemotingException toRemoting(@Nullable Throwable failure) {
        if (failure == null) {
            return new RemotingException("bad response");
        }
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        return new RemotingException(String.valueOf(cause), cause);
    }
}
