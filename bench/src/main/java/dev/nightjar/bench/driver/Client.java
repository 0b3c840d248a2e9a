/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.CompactionResponse;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/** One connection to one member. Callbacks run on a shared event loop and must not block. Thread-safe. */
public final class Client implements AutoCloseable {
    /** How long a server may take to respond before the scenario fails. */
    public static final Duration TIMEOUT = Duration.ofMinutes(1);

    private static final EventLoopGroup EVENT_LOOPS = newEventLoops("bench-client");

    private final ManagedChannel channel;

    Client(Endpoint endpoint, Consumer<NettyChannelBuilder> options) {
        NettyChannelBuilder builder = NettyChannelBuilder.forTarget(endpoint.authority(), endpoint.credentials())
                .eventLoopGroup(EVENT_LOOPS)
                .channelType(NioSocketChannel.class)
                .directExecutor()
                .disableRetry()
                .maxInboundMessageSize(Integer.MAX_VALUE);
        if (!endpoint.headers().keys().isEmpty()) {
            builder.intercept(MetadataUtils.newAttachHeadersInterceptor(endpoint.headers()));
        }
        options.accept(builder);
        channel = builder.build();
    }

    Client(Endpoint endpoint) {
        this(endpoint, _ -> {});
    }

    /** Returns daemon threads for a quarter of the processors, because local servers share the machine with them. */
    public static EventLoopGroup newEventLoops(String name) {
        return new MultiThreadIoEventLoopGroup(
                Math.max(1, Runtime.getRuntime().availableProcessors() / 4),
                new DefaultThreadFactory(name, true),
                NioIoHandler.newFactory());
    }

    /**
     * Waits for a result, for at most {@link #TIMEOUT}.
     *
     * @throws RuntimeException the failure of the future, such as a {@link StatusRuntimeException}
     */
    public static <T> T await(CompletableFuture<T> future) throws InterruptedException {
        try {
            return future.get(TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e.getCause());
        } catch (TimeoutException e) {
            throw new IllegalStateException("no response within " + TIMEOUT.toSeconds() + " s", e);
        }
    }

    /** Returns the channel, for streaming calls. */
    public ManagedChannel channel() {
        return channel;
    }

    public CompletableFuture<PutResponse> put(ByteString key, ByteString value) {
        return call(
                KVGrpc.getPutMethod(),
                PutRequest.newBuilder().setKey(key).setValue(value).build());
    }

    /** Reads one key linearizably. */
    public CompletableFuture<RangeResponse> get(ByteString key) {
        return range(RangeRequest.newBuilder().setKey(key).build());
    }

    public CompletableFuture<RangeResponse> range(RangeRequest request) {
        return call(KVGrpc.getRangeMethod(), request);
    }

    /** Puts the keys in one transaction. */
    public CompletableFuture<TxnResponse> putAll(List<KeyValue> writes) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        writes.forEach(write -> txn.addSuccess(putOf(write)));
        return call(KVGrpc.getTxnMethod(), txn.build());
    }

    /**
     * Puts a key if it was last modified at {@code modRevision}, and otherwise reads it. 0 stands for a missing key.
     */
    public CompletableFuture<TxnResponse> compareAndSwap(long modRevision, KeyValue write) {
        TxnRequest.Builder txn = TxnRequest.newBuilder().addSuccess(putOf(write));
        txn.addCompareBuilder()
                .setKey(write.getKey())
                .setTarget(Compare.CompareTarget.MOD)
                .setModRevision(modRevision);
        txn.addFailureBuilder().getRequestRangeBuilder().setKey(write.getKey());
        return call(KVGrpc.getTxnMethod(), txn.build());
    }

    private static RequestOp putOf(KeyValue write) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder()
                        .setKey(write.getKey())
                        .setValue(write.getValue())
                        .setLease(write.getLease()))
                .build();
    }

    /** @param physical whether the response waits until the history is removed from storage */
    public CompletableFuture<CompactionResponse> compact(long revision, boolean physical) {
        return call(
                KVGrpc.getCompactMethod(),
                CompactionRequest.newBuilder()
                        .setRevision(revision)
                        .setPhysical(physical)
                        .build());
    }

    /** Returns the current revision of the store, from a linearizable read of a key that need not exist. */
    public long revision(ByteString key) throws InterruptedException {
        return await(get(key)).getHeader().getRevision();
    }

    public CompletableFuture<StatusResponse> status() {
        return call(MaintenanceGrpc.getStatusMethod(), StatusRequest.getDefaultInstance());
    }

    /** Starts a unary call. It has no deadline, because a timer for each call costs CPU time that the servers need. */
    public <Q, R> CompletableFuture<R> call(MethodDescriptor<Q, R> method, Q request) {
        CompletableFuture<R> response = new CompletableFuture<>();
        ClientCalls.asyncUnaryCall(channel.newCall(method, CallOptions.DEFAULT), request, new StreamObserver<>() {
            @Override
            public void onNext(R message) {
                response.complete(message);
            }

            @Override
            public void onError(Throwable error) {
                response.completeExceptionally(error);
            }

            @Override
            public void onCompleted() {}
        });
        return response;
    }

    /** Closes the connection and cancels its calls. */
    @Override
    public void close() {
        channel.shutdownNow();
    }
}
