/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.training;

import com.google.protobuf.ByteString;
import dev.nightjar.base.tls.KeyMaterial;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc.KVBlockingStub;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Exercises the hot paths of a single server and of a cluster: puts, ranges, transactions and leases from one client
 * and from many, and watch fan-out, with and without TLS. Each phase is bounded by both an operation count and a time limit.
 */
public final class TrainingWorkload implements AutoCloseable {
    private static final int CLIENTS = 32;
    private static final int CHANNELS = 4;
    /** Per phase. With the options of the training run, a method is recorded as hot after 128 calls. */
    private static final int CONCURRENT_OPERATIONS = 2000;

    private static final int SEQUENTIAL_OPERATIONS = 300;
    private static final int LARGE_OPERATIONS = 4;
    private static final int KEYS = 10_000;
    private static final int WATCHERS = 400;
    private static final int WATCHED_PUTS = 300;
    private static final long LEASE_SECONDS = 60;
    private static final long PHASE_SECONDS = 4;
    private static final ByteString FIRST_KEY = ByteString.copyFromUtf8("training/key/");
    private static final ByteString END_OF_KEYS = ByteString.copyFromUtf8("training/key0");
    private static final ByteString WATCHED = ByteString.copyFromUtf8("training/watched");
    private static final ByteString VALUE = ByteString.copyFrom("v".repeat(256), StandardCharsets.US_ASCII);

    private final List<ManagedChannel> channels = new ArrayList<>();

    private TrainingWorkload(String urls, ChannelCredentials tls) {
        String[] targets = urls.split(",", -1);
        for (int i = 0; i < CHANNELS; i++) {
            URI url = URI.create(targets[i % targets.length]);
            ChannelCredentials credentials =
                    url.getScheme().equals("https") ? tls : InsecureChannelCredentials.create();
            channels.add(NettyChannelBuilder.forAddress(url.getHost(), url.getPort(), credentials)
                    .build());
        }
    }

    /**
     * Runs the workload.
     *
     * @param arguments the URLs of a single server, separated by commas and starting with a plaintext one; those of a
     *     cluster's members; and the files of a client certificate and its key. Without a cluster, only writes data for
     *     the server's next startup to recover.
     * @throws Exception if a call fails or the watchers time out
     */
    public static void main(String[] arguments) throws Exception {
        var tls = TlsChannelCredentials.newBuilder()
                .trustManager(InsecureTrustManagerFactory.INSTANCE.getTrustManagers());
        try (TrainingWorkload single = new TrainingWorkload(arguments[0], tls.build())) {
            single.runConcurrently(TrainingWorkload::put);
            single.runConcurrently(TrainingWorkload::put); // overwrites the keys, which creates history
            if (arguments.length == 1) {
                return;
            }
            single.runConcurrently(TrainingWorkload::get);
            single.runConcurrently(TrainingWorkload::compareAndPut);
            single.runConcurrently(TrainingWorkload::list);
            single.runConcurrently(TrainingWorkload::useLease);
            single.runFanOut();
            new ApiWarmup(single.channels.getFirst()).run();
        }
        tls.keyManager(KeyMaterial.load(Path.of(arguments[2]), Path.of(arguments[3])));
        try (TrainingWorkload cluster = new TrainingWorkload(arguments[1], tls.build())) {
            var everyKey = WatchCreateRequest.newBuilder().setKey(FIRST_KEY).setRangeEnd(END_OF_KEYS);
            var _ = new FanOutWatchers(cluster.channels, everyKey.setPrevKv(true), CHANNELS);
            for (Step step : List.<Step>of(TrainingWorkload::put, TrainingWorkload::get, TrainingWorkload::useLease)) {
                cluster.runPhase(1, SEQUENTIAL_OPERATIONS, step);
                cluster.runConcurrently(step);
            }
            cluster.runPhase(1, LARGE_OPERATIONS, TrainingWorkload::useLargeValue);
        }
    }

    @Override
    public void close() {
        channels.forEach(ManagedChannel::shutdownNow);
    }

    private interface Step {
        void run(Channel server, int number);
    }

    /** On an overloaded build machine, the cluster may lose its leader and requests may time out. */
    private static void runToleratingTimeouts(Step step, Channel server, int number) {
        try {
            step.run(server, number);
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.UNAVAILABLE) {
                throw e;
            }
        }
    }

    private void runConcurrently(Step step) throws InterruptedException, ExecutionException {
        runPhase(CLIENTS, CONCURRENT_OPERATIONS, step);
    }

    private void runPhase(int clients, int operations, Step step) throws InterruptedException, ExecutionException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(PHASE_SECONDS);
        AtomicInteger next = new AtomicInteger();
        Callable<Boolean> client = () -> {
            for (int i = next.getAndIncrement();
                    i < operations && System.nanoTime() < end;
                    i = next.getAndIncrement()) {
                runToleratingTimeouts(step, channels.get(i % CHANNELS), i);
            }
            return true;
        };
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Boolean> finished : threads.invokeAll(Collections.nCopies(clients, client))) {
                var _ = finished.get();
            }
        }
    }

    private static ByteString key(int number) {
        // Scatter consecutive writes across the index.
        return ByteString.copyFromUtf8("training/key/" + (number * 7919L) % KEYS);
    }

    private static void put(Channel server, int number) {
        KVGrpc.newBlockingStub(server)
                .put(PutRequest.newBuilder().setKey(key(number)).setValue(VALUE).build());
    }

    private static void get(Channel server, int number) {
        KVGrpc.newBlockingStub(server)
                .range(RangeRequest.newBuilder()
                        .setKey(key(number))
                        .setSerializable(number % 5 == 0)
                        .build());
    }

    private static void compareAndPut(Channel server, int number) {
        ByteString key = key(number);
        KVGrpc.newBlockingStub(server)
                .txn(TxnRequest.newBuilder()
                        .addCompare(Compare.newBuilder()
                                .setKey(key)
                                .setTarget(Compare.CompareTarget.VERSION)
                                .setResult(
                                        number % 3 == 0 ? Compare.CompareResult.EQUAL : Compare.CompareResult.GREATER)
                                .setVersion(0))
                        .addSuccess(RequestOp.newBuilder()
                                .setRequestPut(
                                        PutRequest.newBuilder().setKey(key).setValue(VALUE)))
                        .addFailure(RequestOp.newBuilder()
                                .setRequestRange(RangeRequest.newBuilder().setKey(key)))
                        .build());
    }

    private static void list(Channel server, int number) {
        if (number % 10 == 0) {
            list(server, "training/key/", "training/key0", 100);
        } else if (number % 10 == 5) {
            list(server, "training/key/1", "training/key/19", 0); // a few hundred keys
        }
    }

    private static void list(Channel server, String from, String end, int limit) {
        KVGrpc.newBlockingStub(server)
                .range(RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(from))
                        .setRangeEnd(ByteString.copyFromUtf8(end))
                        .setLimit(limit)
                        .build());
    }

    /** Writes a value that peers send in chunks, and reads more than fits into an unchunked response. */
    private static void useLargeValue(Channel server, int number) {
        KVGrpc.newBlockingStub(server)
                .put(PutRequest.newBuilder()
                        .setKey(key(number))
                        .setValue(ByteString.copyFrom(new byte[300 << 10]))
                        .build());
        list(server, "training/key/", "training/key0", 0);
    }

    /** Grants a lease. Every fifth also gets a key, and is renewed and revoked. */
    private static void useLease(Channel server, int number) {
        var leases = LeaseGrpc.newBlockingStub(server);
        long lease = leases.leaseGrant(
                        LeaseGrantRequest.newBuilder().setTTL(LEASE_SECONDS).build())
                .getID();
        if (number % 5 != 0) {
            return;
        }
        KVGrpc.newBlockingStub(server)
                .put(PutRequest.newBuilder().setKey(key(number)).setLease(lease).build());
        ClientCalls.blockingServerStreamingCall(
                        server,
                        LeaseGrpc.getLeaseKeepAliveMethod(),
                        CallOptions.DEFAULT,
                        LeaseKeepAliveRequest.newBuilder().setID(lease).build())
                .forEachRemaining(renewed -> {});
        leases.leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
    }

    /** Writes one key and waits until all of its watchers have received every event. */
    private void runFanOut() throws TimeoutException, InterruptedException {
        FanOutWatchers watchers =
                new FanOutWatchers(channels, WatchCreateRequest.newBuilder().setKey(WATCHED), WATCHERS);
        KVBlockingStub server = KVGrpc.newBlockingStub(channels.getFirst());
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(2 * PHASE_SECONDS);
        int puts = 0;
        while (puts < WATCHED_PUTS && System.nanoTime() < end) {
            server.put(PutRequest.newBuilder().setKey(WATCHED).setValue(VALUE).build());
            puts++;
        }
        server.deleteRange(DeleteRangeRequest.newBuilder().setKey(WATCHED).build());
        watchers.awaitEvents((puts + 1) * (long) WATCHERS);
    }
}
