/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.training;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.Compare;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.KVGrpc.KVBlockingStub;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Exercises a server's hot paths: concurrent puts, ranges and transactions, and watch fan-out. Each phase is bounded by
 * both an operation count and a time limit.
 */
public final class TrainingWorkload {
    private static final int CLIENTS = 32;
    private static final int CHANNELS = 4;
    private static final int OPERATIONS = 200; // per client and phase; enough to load all classes
    private static final int KEYS = 10_000;
    private static final int WATCHERS = 400;
    private static final int WATCHED_PUTS = 300;
    private static final long PHASE_SECONDS = 4;
    private static final ByteString WATCHED = ByteString.copyFromUtf8("training/watched");
    private static final ByteString VALUE = ByteString.copyFrom("v".repeat(256), StandardCharsets.US_ASCII);

    private final List<ManagedChannel> channels = new ArrayList<>();

    private TrainingWorkload(String address) {
        for (int i = 0; i < CHANNELS; i++) {
            channels.add(NettyChannelBuilder.forTarget(address).usePlaintext().build());
        }
    }

    /**
     * Runs the workload.
     *
     * @param arguments the server's {@code host:port}, optionally followed by {@code fill} to run only the writes
     * @throws Exception if a call fails or the watchers time out
     */
    public static void main(String[] arguments) throws Exception {
        TrainingWorkload workload = new TrainingWorkload(arguments[0]);
        try {
            workload.runPhase(TrainingWorkload::put);
            workload.runPhase(TrainingWorkload::put); // creates history for the next startup to recover
            if (arguments.length == 1) {
                workload.runPhase(TrainingWorkload::get);
                workload.runPhase(TrainingWorkload::compareAndPut);
                workload.runPhase(TrainingWorkload::list);
                workload.runFanOut();
                new ApiWarmup(workload.channels.getFirst(), arguments[0]).run();
            }
        } finally {
            workload.channels.forEach(ManagedChannel::shutdownNow);
        }
    }

    private interface Step {
        void run(KVBlockingStub server, int number);
    }

    private void runPhase(Step operation) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(PHASE_SECONDS);
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<?>> running = new ArrayList<>();
            for (int client = 0; client < CLIENTS; client++) {
                int first = client * OPERATIONS;
                KVBlockingStub server = KVGrpc.newBlockingStub(channels.get(client % CHANNELS));
                running.add(threads.submit(() -> {
                    for (int i = 0; i < OPERATIONS && System.nanoTime() < end; i++) {
                        operation.run(server, first + i);
                    }
                }));
            }
            for (Future<?> client : running) {
                client.get();
            }
        }
    }

    private static ByteString key(int number) {
        // Scatter consecutive writes across the index.
        return ByteString.copyFromUtf8("training/key/" + (number * 7919L) % KEYS);
    }

    private static void put(KVBlockingStub server, int number) {
        server.put(PutRequest.newBuilder().setKey(key(number)).setValue(VALUE).build());
    }

    private static void get(KVBlockingStub server, int number) {
        server.range(RangeRequest.newBuilder()
                .setKey(key(number))
                .setSerializable(number % 2 == 0)
                .build());
    }

    private static void compareAndPut(KVBlockingStub server, int number) {
        ByteString key = key(number);
        server.txn(TxnRequest.newBuilder()
                .addCompare(Compare.newBuilder()
                        .setKey(key)
                        .setTarget(Compare.CompareTarget.VERSION)
                        .setResult(Compare.CompareResult.GREATER)
                        .setVersion(0))
                .addSuccess(RequestOp.newBuilder()
                        .setRequestPut(PutRequest.newBuilder().setKey(key).setValue(VALUE)))
                .addFailure(RequestOp.newBuilder()
                        .setRequestRange(RangeRequest.newBuilder().setKey(key)))
                .build());
    }

    private static void list(KVBlockingStub server, int number) {
        if (number % 20 == 0) {
            list(server, "training/key/", "training/key0", 100);
        } else if (number % 20 == 10) {
            list(server, "training/key/1", "training/key/19", 0); // a few hundred keys
        }
    }

    private static void list(KVBlockingStub server, String from, String end, int limit) {
        server.range(RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(from))
                .setRangeEnd(ByteString.copyFromUtf8(end))
                .setLimit(limit)
                .build());
    }

    /** Writes one key and waits until all of its watchers have received every event. */
    private void runFanOut() throws TimeoutException, InterruptedException {
        FanOutWatchers watchers = new FanOutWatchers(channels, WATCHED, WATCHERS);
        KVBlockingStub server = KVGrpc.newBlockingStub(channels.getFirst());
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(2 * PHASE_SECONDS);
        int puts = 0;
        while (puts < WATCHED_PUTS && System.nanoTime() < end) {
            server.put(PutRequest.newBuilder().setKey(WATCHED).setValue(VALUE).build());
            puts++;
        }
        server.deleteRange(DeleteRangeRequest.newBuilder().setKey(WATCHED).build());
        watchers.awaitEvents((puts + 1) * (long) WATCHERS, PHASE_SECONDS);
    }
}
