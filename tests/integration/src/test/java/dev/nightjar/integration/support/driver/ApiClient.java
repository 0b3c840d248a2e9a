/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import dev.nightjar.integration.support.check.TrafficRecorder;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.v1.FindRevisionRequest;
import dev.nightjar.proto.v1.FindRevisionResponse;
import dev.nightjar.proto.v1.HistoryGrpc;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.proto.v1.LogResponse;
import dev.nightjar.proto.v3electionpb.ElectionGrpc;
import dev.nightjar.proto.v3lockpb.LockGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.netty.handler.ssl.SslContext;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/** A connection to a server that uses only the generated gRPC stubs, without a client library. Thread-safe. */
public final class ApiClient implements AutoCloseable {
    /** Deadline of a call. Generous: etcd responds within milliseconds. */
    public static final long TIMEOUT_SECONDS = 60;

    private static final int MAX_MESSAGE_BYTES = 256 << 20;

    private static final int MAX_TXNS_IN_FLIGHT = 4;

    /** Below the default limits on operations per transaction and streams per connection. */
    private static final int MAX_BATCH_PUTS = 100;

    private static final int MAX_BATCH_BYTES = 4 << 20;

    /** The zero byte: the smallest key, and the range end that means "all following keys". */
    public static final ByteString ZERO = ByteString.copyFrom(new byte[] {0});

    private final ManagedChannel connection;

    /** The connection with any custom interceptor, but without a token. */
    private final Channel baseChannel;

    /** The channel that stubs use, which also attaches the token, if any. */
    private final Channel channel;

    public ApiClient(String endpoint) {
        this(endpoint, MAX_MESSAGE_BYTES);
    }

    /** Creates a client that rejects responses larger than {@code maxMessageBytes} bytes. */
    public ApiClient(String endpoint, int maxMessageBytes) {
        connection = NettyChannelBuilder.forTarget(endpoint)
                .usePlaintext()
                .maxInboundMessageSize(maxMessageBytes)
                .intercept(TrafficRecorder.interceptorsFor(endpoint))
                .build();
        baseChannel = connection;
        channel = connection;
    }

    /** Creates a client that uses TLS. */
    public ApiClient(String endpoint, SslContext tls) {
        connection = NettyChannelBuilder.forTarget(endpoint)
                .sslContext(tls)
                .maxInboundMessageSize(MAX_MESSAGE_BYTES)
                .build();
        baseChannel = connection;
        channel = connection;
    }

    private ApiClient(ManagedChannel connection, Channel baseChannel, Channel channel) {
        this.connection = connection;
        this.baseChannel = baseChannel;
        this.channel = channel;
    }

    /** Returns a client on the same connection that sends {@code token} with each call. */
    public ApiClient withToken(String token) {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), token);
        return new ApiClient(
                connection,
                baseChannel,
                ClientInterceptors.intercept(baseChannel, MetadataUtils.newAttachHeadersInterceptor(headers)));
    }

    /** Returns a client on the same connection whose calls pass through the interceptor. */
    public ApiClient withInterceptor(ClientInterceptor interceptor) {
        Channel intercepted = ClientInterceptors.intercept(connection, interceptor);
        return new ApiClient(connection, intercepted, intercepted);
    }

    /** Reconnects at once, instead of after a delay that has grown while the server was down. */
    public void resetBackoff() {
        connection.resetConnectBackoff();
    }

    /** Returns the channel, for calls that have no stub here. */
    public Channel channel() {
        return channel;
    }

    public AuthGrpc.AuthBlockingStub auth() {
        return AuthGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    public LockGrpc.LockFutureStub asyncLock() {
        return LockGrpc.newFutureStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    public ElectionGrpc.ElectionBlockingStub election() {
        return ElectionGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    /** Calls any unary method. */
    public Message call(Descriptors.MethodDescriptor method, Message request) {
        Message response = DynamicMessage.getDefaultInstance(method.getOutputType());
        return ClientCalls.blockingUnaryCall(
                channel,
                MethodDescriptor.<Message, Message>newBuilder()
                        .setType(MethodDescriptor.MethodType.UNARY)
                        .setFullMethodName(MethodDescriptor.generateFullMethodName(
                                method.getService().getFullName(), method.getName()))
                        .setRequestMarshaller(ProtoUtils.marshaller(request.getDefaultInstanceForType()))
                        .setResponseMarshaller(ProtoUtils.marshaller(response))
                        .build(),
                CallOptions.DEFAULT.withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS),
                request);
    }

    public KVGrpc.KVBlockingStub kv() {
        return KVGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    public KVGrpc.KVFutureStub asyncKv() {
        return KVGrpc.newFutureStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    public LeaseGrpc.LeaseBlockingStub lease() {
        return LeaseGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    public LeaseGrpc.LeaseFutureStub asyncLease() {
        return LeaseGrpc.newFutureStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    /** Returns a stub for keep-alive streams, without a deadline. */
    LeaseGrpc.LeaseStub keepAliveStub() {
        return LeaseGrpc.newStub(channel);
    }

    /** Grants a lease and returns its ID. */
    public long grant(long ttlSeconds) {
        return lease().leaseGrant(
                        LeaseGrantRequest.newBuilder().setTTL(ttlSeconds).build())
                .getID();
    }

    /** Returns the remaining TTL of a lease in seconds, or -1 if it does not exist. */
    public long timeToLive(long lease) {
        return lease().leaseTimeToLive(
                        LeaseTimeToLiveRequest.newBuilder().setID(lease).build())
                .getTTL();
    }

    public MaintenanceGrpc.MaintenanceBlockingStub maintenance() {
        return MaintenanceGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    public HistoryGrpc.HistoryBlockingStub history() {
        return HistoryGrpc.newBlockingStub(channel()).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    /** Returns the changes of all keys from a revision on, oldest first. Nightjar only. */
    public List<LogEntry> log(long minRevision) {
        List<LogEntry> entries = new ArrayList<>();
        LogRequest.Builder request = LogRequest.newBuilder().setMinRevision(minRevision);
        request.getRangeBuilder().setKey(ZERO).setRangeEnd(ZERO);
        while (true) {
            LogResponse page = history().log(request.build());
            entries.addAll(page.getEntriesList());
            if (!page.getMore()) {
                return entries.reversed();
            }
            request.setMaxRevision(entries.getLast().getRevision())
                    .setAfterKey(entries.getLast().getKey());
        }
    }

    public FindRevisionResponse findRevision(long millis) {
        return history()
                .findRevision(FindRevisionRequest.newBuilder().setTimeMs(millis).build());
    }

    public ClusterGrpc.ClusterBlockingStub cluster() {
        return ClusterGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    /** Returns a stub for watch streams, without a deadline. */
    public WatchGrpc.WatchStub watch() {
        return WatchGrpc.newStub(channel);
    }

    /** Puts a key and returns the new revision. */
    public long put(String key, String value) {
        return put(ByteString.copyFromUtf8(key), ByteString.copyFromUtf8(value));
    }

    /** Puts a key and returns the new revision. */
    public long put(ByteString key, ByteString value) {
        PutRequest request = PutRequest.newBuilder().setKey(key).setValue(value).build();
        return kv().put(request).getHeader().getRevision();
    }

    /** Puts {@code count} keys in pipelined transactions of 100 puts and returns the last revision. */
    public long fill(int count, IntFunction<PutRequest> puts) {
        long revision = 0;
        ArrayDeque<ListenableFuture<TxnResponse>> responses = new ArrayDeque<>();
        for (int i = 0; i < count || !responses.isEmpty(); i += MAX_BATCH_PUTS) {
            if (i < count) {
                TxnRequest.Builder txn = TxnRequest.newBuilder();
                for (int j = i; j < Math.min(count, i + MAX_BATCH_PUTS); j++) {
                    txn.addSuccess(RequestOp.newBuilder().setRequestPut(puts.apply(j)));
                }
                responses.add(asyncKv().txn(txn.build()));
            }
            if (i >= count || responses.size() == MAX_TXNS_IN_FLIGHT) {
                TxnResponse response = Futures.getUnchecked(responses.remove());
                revision = Math.max(revision, response.getHeader().getRevision());
            }
        }
        return revision;
    }

    /**
     * Sends {@code count} individual puts, up to 100 or 4 MiB concurrently, and returns the last revision. Concurrent
     * puts may be applied in any order.
     */
    public long putConcurrently(int count, IntFunction<PutRequest> puts) {
        long revision = 0;
        int next = 0;
        while (next < count) {
            List<ListenableFuture<PutResponse>> responses = new ArrayList<>();
            int bytes = 0;
            while (next < count && responses.size() < MAX_BATCH_PUTS && bytes < MAX_BATCH_BYTES) {
                PutRequest put = puts.apply(next++);
                bytes += put.getSerializedSize();
                responses.add(asyncKv().put(put));
            }
            for (ListenableFuture<PutResponse> response : responses) {
                revision = Math.max(
                        revision, Futures.getUnchecked(response).getHeader().getRevision());
            }
        }
        return revision;
    }

    public static PutRequest putRequest(String key, ByteString value) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(value)
                .build();
    }

    public DeleteRangeResponse delete(String key) {
        return kv().deleteRange(DeleteRangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .build());
    }

    public void compact(long revision) {
        var _ = kv().compact(
                        CompactionRequest.newBuilder().setRevision(revision).build());
    }

    /** Returns the current revision of the store. */
    public long revision() {
        RangeRequest request =
                RangeRequest.newBuilder().setKey(ZERO).setCountOnly(true).build();
        return kv().range(request).getHeader().getRevision();
    }

    /** Returns the range end that covers all keys with {@code prefix}. */
    public static ByteString prefixEnd(ByteString prefix) {
        for (int i = prefix.size() - 1; i >= 0; i--) {
            int unsigned = prefix.byteAt(i) & 0xff;
            if (unsigned < 0xff) {
                return prefix.substring(0, i).concat(ByteString.copyFrom(new byte[] {(byte) (unsigned + 1)}));
            }
        }
        return ZERO;
    }

    @Override
    public void close() {
        connection.shutdownNow();
        try {
            if (!connection.awaitTermination(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                throw new AssertionError("the client's channel did not close");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while closing a channel", e);
        }
    }
}
