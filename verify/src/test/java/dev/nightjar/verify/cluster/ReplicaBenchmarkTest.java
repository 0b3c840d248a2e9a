/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the figures of {@code docs/operating/sizing.md}: what read replicas and their watchers cost the voters and
 * the replica. Each member is a process, whose CPU time is read while puts arrive at a fixed rate. Takes about five
 * minutes, and needs an otherwise idle machine.
 */
@Tag("benchmark")
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class ReplicaBenchmarkTest {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaBenchmarkTest.class);
    private static final int VOTERS = 3;
    private static final int MAX_REPLICAS = 4;
    private static final int KEYS = 10_000;
    private static final int WATCHERS = 100_000;
    private static final int CONNECTIONS = 100;
    private static final int PUTS_PER_SECOND = 500;
    private static final int WINDOW_SECONDS = 5;
    private static final int WINDOWS = 3;
    private static final int WARMUP_SECONDS = 50;
    private static final ByteString VALUE = ByteString.copyFrom(new byte[256]);

    /** The cost of one put, in microseconds of CPU time, and in bytes that the leader sends to all its peers. */
    private record Cost(double leader, double voters, double replica, double sentBytes) {}

    private final Path directory = FreshServer.newDirectory();
    private final Cluster cluster =
            Cluster.start(ServerKind.NIGHTJAR, directory, VOTERS, "-Xms512m", "-Xmx512m", "--election-timeout=5000");
    private final int leader = cluster.leader();
    private final ServerUnderTest replica = cluster.server(cluster.addReplica());

    ReplicaBenchmarkTest() throws IOException {}

    @AfterEach
    void stop() {
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    @Test
    void cost_of_replicas_and_watchers() {
        while (cluster.size() < VOTERS + MAX_REPLICAS) {
            int _ = cluster.addReplica();
        }
        warmUp();
        measureReplicas(4);
        measureReplicas(2);
        measureReplicas(1);
        measureWatchers();
        measureBroadcast();
        measureMemory();
        measureReplicas(0);
        assertThat(cluster.leader()).as("the leader at the end").isEqualTo(leader);
    }

    /** Sends small bursts, so that the JIT compiler sees batches like those of the measurements. */
    private void warmUp() {
        try (Watchers watchers = new Watchers(replica.endpoint(), CONNECTIONS)) {
            watchers.watch(CONNECTIONS, KEYS / CONNECTIONS, ReplicaBenchmarkTest::key);
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(WARMUP_SECONDS);
            while (deadline - System.nanoTime() > 0) {
                long _ = cluster.api(leader)
                        .putConcurrently(
                                4,
                                _ -> ApiClient.putRequest(
                                        key(ThreadLocalRandom.current().nextInt(KEYS)), VALUE));
            }
        }
        Cost _ = window(PUTS_PER_SECOND, ReplicaBenchmarkTest::key);
    }

    private void measureReplicas(int count) {
        for (int member = VOTERS + count; member < cluster.size(); member++) {
            if (cluster.server(member).isAlive()) {
                var _ = cluster.api(leader)
                        .cluster()
                        .memberRemove(MemberRemoveRequest.newBuilder()
                                .setID(cluster.id(member))
                                .build());
                cluster.server(member).close();
            }
        }
        report(
                count + " replicas",
                Stream.generate(() -> window(PUTS_PER_SECOND, ReplicaBenchmarkTest::key))
                        .limit(WINDOWS)
                        .toList());
    }

    /**
     * Alternates between the two loads, so that drift affects both. With many watchers, a put reaches ten connections.
     */
    private void measureWatchers() {
        List<Cost> few = new ArrayList<>();
        List<Cost> many = new ArrayList<>();
        int fanOut = WATCHERS / KEYS;
        for (int i = 0; i < WINDOWS; i++) {
            try (Watchers watchers = new Watchers(replica.endpoint(), 10)) {
                watchers.watch(10, 1, ReplicaBenchmarkTest::key);
                few.add(window(PUTS_PER_SECOND, ReplicaBenchmarkTest::key));
            }
            try (Watchers watchers = new Watchers(replica.endpoint(), CONNECTIONS)) {
                watchers.watch(CONNECTIONS, WATCHERS / CONNECTIONS, ReplicaBenchmarkTest::key);
                Cost _ = window(PUTS_PER_SECOND, ReplicaBenchmarkTest::key); // lets the GC and the JIT compiler settle
                many.add(window(PUTS_PER_SECOND, ReplicaBenchmarkTest::key));
                watchers.awaitEvents(2L * fanOut * PUTS_PER_SECOND * WINDOW_SECONDS);
            }
        }
        report("10 watchers", few);
        report(WATCHERS + " watchers", many);
        LOG.info(
                "CPU time per event, one per connection: {} us",
                "%.1f".formatted((median(many, Cost::replica) - median(few, Cost::replica)) / fanOut));
    }

    private void measureBroadcast() {
        try (Watchers watchers = new Watchers(replica.endpoint(), CONNECTIONS)) {
            watchers.watch(CONNECTIONS, WATCHERS / CONNECTIONS, _ -> "broadcast");
            List<Double> micros = new ArrayList<>();
            for (int i = 0; i <= WINDOWS; i++) {
                long events = (long) WATCHERS * WINDOW_SECONDS;
                long before = cpuMicros(VOTERS);
                Cost _ = window(1, _ -> "broadcast");
                watchers.awaitEvents((i + 1) * events);
                micros.add((double) (cpuMicros(VOTERS) - before) / events);
            }
            LOG.info(
                    "CPU time per event, {} per connection: {} us",
                    WATCHERS / CONNECTIONS,
                    "%.2f".formatted(median(micros.subList(1, micros.size()), Double::doubleValue)));
        }
    }

    private void measureMemory() {
        int connections = 2000;
        int streams = 10_000;
        Await.poll(
                "closed watchers",
                Duration.ofMinutes(1),
                () -> ServerHttp.metric(replica, "etcd_debugging_mvcc_watcher_total") == 0);
        long before = liveHeapBytes();
        try (Watchers watchers = new Watchers(replica.endpoint(), connections)) {
            LOG.info("heap per connection: {} bytes", (liveHeapBytes() - before) / connections);
            reportHeap("stream with one watcher", streams, () -> watchers.watch(streams, 1, i -> "stream/" + key(i)));
            reportHeap("subscription", streams, () -> watchers.subscribe(streams, i -> "subscription/" + key(i)));
            reportHeap(
                    "watcher of its own key",
                    WATCHERS,
                    () -> watchers.watch(CONNECTIONS, WATCHERS / CONNECTIONS, "watcher/%024d"::formatted));
        }
    }

    private void reportHeap(String what, int count, Runnable create) {
        long before = liveHeapBytes();
        create.run();
        LOG.info("heap per {}: {} bytes", what, (liveHeapBytes() - before) / count);
    }

    private long liveHeapBytes() {
        return replica.liveHeapBytes().orElseThrow();
    }

    /** Sends puts to the leader at a fixed rate, without waiting for their responses. */
    private Cost window(int putsPerSecond, IntFunction<String> keys) {
        int puts = putsPerSecond * WINDOW_SECONDS;
        List<ListenableFuture<PutResponse>> responses = new ArrayList<>();
        double sentBefore = sentBytes();
        long[] before =
                IntStream.rangeClosed(0, VOTERS).mapToLong(this::cpuMicros).toArray();
        long start = System.nanoTime();
        for (int i = 0; i < puts; i++) {
            responses.add(cluster.api(leader).asyncKv().put(ApiClient.putRequest(keys.apply(i), VALUE)));
            LockSupport.parkNanos(start + TimeUnit.SECONDS.toNanos(i + 1L) / putsPerSecond - System.nanoTime());
        }
        responses.forEach(Futures::getUnchecked);
        double[] perPut = IntStream.rangeClosed(0, VOTERS)
                .mapToDouble(member -> (double) (cpuMicros(member) - before[member]) / puts)
                .toArray();
        return new Cost(
                perPut[leader],
                Arrays.stream(perPut, 0, VOTERS).sum(),
                perPut[VOTERS],
                (sentBytes() - sentBefore) / puts);
    }

    private double sentBytes() {
        return ServerHttp.metricSum(cluster.server(leader).endpoint(), "etcd_network_peer_sent_bytes_total");
    }

    /** Returns the user and system CPU time of a member's process, or 0 if it has exited. */
    private long cpuMicros(int member) {
        return ProcessHandle.of(cluster.server(member).pid())
                .flatMap(process -> process.info().totalCpuDuration())
                .map(TimeUnit.MICROSECONDS::convert)
                .orElse(0L);
    }

    private static void report(String name, List<Cost> windows) {
        LOG.info(
                "{}, per put: leader {} us, all voters {} us, replica {} us, sent by the leader {} bytes",
                name,
                summary(windows, Cost::leader),
                summary(windows, Cost::voters),
                summary(windows, Cost::replica),
                summary(windows, Cost::sentBytes));
    }

    private static String summary(List<Cost> windows, ToDoubleFunction<Cost> figure) {
        DoubleSummaryStatistics range = windows.stream().mapToDouble(figure).summaryStatistics();
        return "%.0f (%.0f to %.0f)".formatted(median(windows, figure), range.getMin(), range.getMax());
    }

    private static <T> double median(List<T> samples, ToDoubleFunction<T> figure) {
        return samples.stream().mapToDouble(figure).sorted().toArray()[samples.size() / 2];
    }

    /** Returns one of {@link #KEYS} keys of 32 bytes. */
    private static String key(int number) {
        return "key/%028d".formatted(number % KEYS);
    }
}
