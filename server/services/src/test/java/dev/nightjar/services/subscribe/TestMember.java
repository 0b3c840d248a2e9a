/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.config.ResourceBudget;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.replication.AutomaticActionObserver;
import dev.nightjar.replication.Node;
import dev.nightjar.replication.NodeObservers;
import dev.nightjar.replication.NodeSettings;
import dev.nightjar.replication.ReadPath;
import dev.nightjar.replication.TestNodes;
import dev.nightjar.replication.WatchShards;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.services.Authenticator;
import dev.nightjar.services.CallInterceptor;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.services.FakeCall;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.NoopRequestObserver;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.RequestPipeline;
import dev.nightjar.services.RequestSizeLimit;
import dev.nightjar.services.auth.AuthServer;
import dev.nightjar.services.auth.PasswordHasher;
import dev.nightjar.services.kv.KvServer;
import dev.nightjar.services.token.TokenProvider;
import dev.nightjar.services.watch.WatchServer;
import dev.nightjar.state.apply.Applier.ApplyObserver;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.RawHandler;
import dev.nightjar.wire.WireObserver;
import dev.nightjar.wire.inprocess.InProcessChannel;
import dev.nightjar.wire.inprocess.InProcessResponses;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import dev.nightjar.wire.testing.Polling;
import io.grpc.MethodDescriptor;
import java.io.ByteArrayInputStream;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A single member with the KV, Auth, Watch and Subscription services on an in-process channel. */
public final class TestMember implements AutoCloseable {
    private static final long CLUSTER_ID = 3;
    static final int MAX_REQUEST_BYTES = 2 << 20;

    /** So small that a lagging subscriber reads its history from the store. */
    private static final long HISTORY_BYTES = 64 << 10;

    /** The period of etcd's progress notifications, which must not affect subscriptions. */
    private static final Duration PROGRESS_INTERVAL = Duration.ofMillis(100);

    private static final MemberId SELF = new MemberId(5);

    public final Node node;
    private final ResourcePool pool = new ResourcePool(1L << 30, 1L << 30, 256 << 20, System::nanoTime);
    private final EventLoops loops = EventLoops.create(1);
    private final InProcessChannel channel;

    /** The metadata of every call that names none of its own. */
    private Map<String, String> credentials = Map.of();

    public TestMember(Path directory) throws Exception {
        this(directory, MinReadRate.DEFAULT);
    }

    TestMember(Path directory, MinReadRate minReadRate) throws Exception {
        this(directory, minReadRate, 1 << 30);
    }

    TestMember(Path directory, MinReadRate minReadRate, long quotaBytes) throws Exception {
        TokenProvider tokens = TokenProvider.create(
                new ServerConfig.Auth("simple", Duration.ofMinutes(5), 4, null, false),
                SecureRandom::new,
                System::nanoTime,
                InstantSource.system());
        NodeObservers observers = new NodeObservers(
                LogObserver.NONE,
                WatchObserver.NONE,
                MaintenanceObserver.NONE,
                ApplyObserver.NONE,
                tokens,
                AutomaticActionObserver.NONE);
        node = Node.start(
                settings(directory, quotaBytes), loops.all(), TestNodes.noNetwork(), MemberDisk.REAL, observers);
        node.membership.publish(List.of()).join();
        ReadPath reads = node.replication.reads;
        WatchShards shards = node.state.watchShards;
        Registries registries = node.state.registries;
        Supplier<AuthView> authView = registries.auth()::view;
        HeaderWriter headers = new HeaderWriter(CLUSTER_ID, SELF.value(), node.raft::term);
        RequestObserver observer = new NoopRequestObserver();
        RequestSizeLimit sizeLimit = new RequestSizeLimit(SELF.value(), MAX_REQUEST_BYTES);
        var passwords = new PasswordHasher(4, SecureRandom::new);
        var authenticator = new Authenticator(registries, node.raft, reads.barrier(), tokens, false, null);
        var pipeline = new RequestPipeline(
                node.replication.writes,
                node.replication.quota,
                node.replication.stateLimit,
                reads.barrier(),
                authenticator,
                sizeLimit,
                observer);
        Map<String, RawHandler> handlers = new MethodRegistry(
                        new CallInterceptor(() -> false, () -> false, _ -> true, (_, _) -> {}),
                        authenticator,
                        pipeline,
                        node.state.retentionLimiter,
                        Duration.ofHours(1))
                .add(new KvServer(reads, node.replication.writes, node.raft, headers, observer, sizeLimit, 10_000))
                .add(new AuthServer(reads, authView, headers, tokens, passwords, node.threads.passwords))
                .add(new WatchServer(shards, headers, observer))
                .add(new SubscriptionServer(reads, shards, registries, observer, MAX_REQUEST_BYTES, minReadRate))
                .handlers();
        channel = new InProcessChannel(handlers, loops, new WireObserver() {}, pool, 2 * MAX_REQUEST_BYTES, 256 << 20);
    }

    private NodeSettings settings(Path directory, long quotaBytes) {
        WatchLimits defaults = WatchLimits.DEFAULT;
        WatchLimits limits = new WatchLimits(
                HISTORY_BYTES,
                defaults.dispatch(),
                defaults.catchUp(),
                defaults.revision(),
                defaults.stream(),
                PROGRESS_INTERVAL,
                defaults.maxThrottleDelay());
        return new NodeSettings(
                directory.resolve("data"),
                null,
                new Identity(CLUSTER_ID, SELF),
                Member.getDefaultInstance(),
                List.of(SELF),
                new ConsensusConfig.Timing(Duration.ofMillis(1000), Duration.ofMillis(100)),
                quotaBytes,
                false,
                100_000,
                limits,
                false,
                TestNodes.DEFAULT_COMPACTION,
                new NodeSettings.ReadReplicas(false, 0),
                ResourceBudget.of(ResourceBudget.maxHeapBytes()),
                pool,
                InstantSource.system(),
                "test");
    }

    /** Leaves no memory for further streams or watchers. */
    void exhaustLongLivedMemory() {
        long usedBytes = pool.used(Resource.HEAP, Use.STREAMS) + pool.used(Resource.HEAP, Use.STATE);
        pool.setServerUse(Resource.HEAP, Use.CONNECTIONS, pool.longLivedLimit(Resource.HEAP) - usedBytes);
    }

    /** Leaves memory only for small chunks, and returns the action that frees the rest. */
    Runnable exhaustMemory() {
        return new FakeCall(loops.all().getFirst()).exhaust(pool, CallAccount.SMALL_BYTES + 1);
    }

    public static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    /** Returns the end of the range of keys that start with an ASCII prefix. */
    static ByteString prefixEnd(String prefix) {
        int last = prefix.length() - 1;
        return bytes(prefix.substring(0, last) + (char) (prefix.charAt(last) + 1));
    }

    /** Returns a request for prefixes, without periodic bookmarks. */
    static SubscribeRequest.Builder prefixes(String... prefixes) {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder().setBookmarkIntervalMs(3_600_000);
        for (String prefix : prefixes) {
            request.addRangesBuilder().setKey(bytes(prefix)).setRangeEnd(prefixEnd(prefix));
        }
        return request;
    }

    TestSubscription subscribe(SubscribeRequest.Builder request) {
        return subscribe(request.build().toByteArray(), credentials);
    }

    TestSubscription subscribe(byte[] request, Map<String, String> metadata) {
        return new TestSubscription(
                channel.call(SubscriptionGrpc.getSubscribeMethod().getFullMethodName(), metadata, request));
    }

    public InProcessResponses start(MethodDescriptor<?, ?> method, MessageLite.Builder request) {
        return channel.call(
                method.getFullMethodName(), credentials, request.build().toByteArray());
    }

    /** Makes a unary call, which must succeed. */
    public <R> R call(MethodDescriptor<?, R> method, MessageLite.Builder request) throws Exception {
        InProcessResponses responses = start(method, request);
        byte[] response = responses.take(TestSubscription.TIMEOUT_NANOS);
        assertThat(response).as("%s", responses.status()).isNotNull();
        return method.parseResponse(new ByteArrayInputStream(response));
    }

    /** Returns the metadata with a new token of a user whose password is its name. */
    Map<String, String> login(String user) throws Exception {
        return Map.of(
                "token",
                call(
                                AuthGrpc.getAuthenticateMethod(),
                                AuthenticateRequest.newBuilder().setName(user).setPassword(user))
                        .getToken());
    }

    void useCredentials(Map<String, String> metadata) {
        credentials = metadata;
    }

    /** Puts keys in one transaction and returns its revision. */
    public long put(String value, List<String> keys) throws Exception {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        keys.forEach(key -> txn.addSuccessBuilder()
                .getRequestPutBuilder()
                .setKey(bytes(key))
                .setValue(bytes(value)));
        return call(KVGrpc.getTxnMethod(), txn).getHeader().getRevision();
    }

    long put(String key, String value) throws Exception {
        return put(value, List.of(key));
    }

    /** Puts numbered keys in transactions of about 500 KB, and returns the last revision. */
    long fill(String prefix, int keys, int valueBytes) throws Exception {
        int perTxn = Math.max(1, 500_000 / (valueBytes + 100));
        long revision = 0;
        for (int first = 0; first < keys; first += perTxn) {
            revision = put(
                    "v".repeat(valueBytes),
                    IntStream.range(first, Math.min(keys, first + perTxn))
                            .mapToObj(i -> prefix + (1_000_000 + i))
                            .toList());
        }
        return revision;
    }

    public long deletePrefix(String prefix) throws Exception {
        return call(
                        KVGrpc.getDeleteRangeMethod(),
                        DeleteRangeRequest.newBuilder().setKey(bytes(prefix)).setRangeEnd(prefixEnd(prefix)))
                .getHeader()
                .getRevision();
    }

    /** @param physical whether to wait until the history is removed, which a pin prevents */
    public void compact(long revision, boolean physical) throws Exception {
        call(
                KVGrpc.getCompactMethod(),
                CompactionRequest.newBuilder().setRevision(revision).setPhysical(physical));
        if (physical && node.state.store.compaction().indexCompactedRevision() < revision) {
            Polling.await().until(() -> node.state.store.compaction().indexCompactedRevision() >= revision);
        }
    }

    /** Removes the records that compaction has dropped from the files. */
    void defragment() {
        CompletableFuture<@Nullable Exception> failure = new CompletableFuture<>();
        node.maintenance.defragmenter.defragment(failure::complete);
        assertThat(failure.join()).isNull();
    }

    @Override
    public void close() {
        channel.close();
        node.close();
        loops.close();
    }
}
