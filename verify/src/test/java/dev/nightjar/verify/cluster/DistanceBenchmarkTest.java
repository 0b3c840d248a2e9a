/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.StatusRequest;
import dev.nightjar.api.etcdserverpb.StatusResponse;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.KeepAliveCall;
import dev.nightjar.verify.driver.Ports;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports latency and throughput of three members that are some distance apart.
 *
 * <p>System properties: {@code nightjar.rtt.millis} (50; 0 for plain loopback), {@code nightjar.link.megabytes} per
 * second (unlimited), {@code nightjar.seconds} per load (3), {@code nightjar.warmup.seconds} (10),
 * {@code nightjar.loads} to run only the loads whose name contains this text, and
 * {@code nightjar.verify.peer} to include etcd.
 */
@Tag("benchmark")
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class DistanceBenchmarkTest {
    private static final Logger LOG = LoggerFactory.getLogger(DistanceBenchmarkTest.class);
    private static final int RTT_MILLIS = Integer.getInteger("nightjar.rtt.millis", 50);
    private static final long LINK_BYTES_PER_SECOND = Long.getLong("nightjar.link.megabytes", 1_000_000) * 1_000_000;
    private static final int SECONDS = Integer.getInteger("nightjar.seconds", 3);
    private static final int WARMUP_SECONDS = Integer.getInteger("nightjar.warmup.seconds", 10);
    private static final String LOADS = System.getProperty("nightjar.loads", "");

    private final List<ServerUnderTest> servers = new ArrayList<>();
    private final List<DelayingRelay> relays = new ArrayList<>();
    private final List<ApiClient> clients = new ArrayList<>();

    @AfterEach
    void stop() {
        clients.forEach(ApiClient::close);
        servers.forEach(ServerUnderTest::close);
        relays.forEach(DelayingRelay::close);
    }

    @ParameterizedTest
    @MethodSource("dev.nightjar.verify.driver.ServerKind#selected()")
    void latency_and_throughput(ServerKind kind, @TempDir Path directory) {
        start(kind, directory);
        int leaderIndex =
                IntStream.range(0, 3).filter(this::isLeader).findFirst().orElseThrow();
        ApiClient leader = clients.get(leaderIndex);
        ApiClient follower = clients.get((leaderIndex + 1) % 3);
        LOG.info("{}, round trip {} ms", kind, RTT_MILLIS);

        measure(
                "warm-up",
                WARMUP_SECONDS,
                300,
                i -> puts(clients.get(i % 3), 256).accept(i));
        for (ApiClient client : List.of(leader, follower)) {
            String suffix = client == leader ? " at the leader" : " at a follower";
            measure("1 writer" + suffix, SECONDS, 1, puts(client, 256));
            measure("10 writers" + suffix, SECONDS, 10, puts(client, 256));
            measure("300 writers" + suffix, SECONDS, 300, puts(client, 256));
            measure("200 writers of 16 KB" + suffix, SECONDS, 200, puts(client, 16_000));
            measure(
                    "10 readers" + suffix,
                    SECONDS,
                    10,
                    _ -> assertThat(client.revision()).isPositive());
        }

        long lease = follower.grant(60);
        CompletableFuture<Void> burst = CompletableFuture.runAsync(
                () -> measure("500 writers of 40 KB at the leader", SECONDS, 500, puts(leader, 40_000)));
        try (KeepAliveCall call = KeepAliveCall.open(follower)) {
            measure(
                    "concurrent renewals at a follower",
                    SECONDS,
                    1,
                    _ -> assertThat(call.renew(lease)).isPositive());
        }
        burst.join();
    }

    private void start(ServerKind kind, Path directory) {
        List<Integer> ports = IntStream.range(0, 3).mapToObj(_ -> Ports.free()).toList();
        List<String> urls = ports.stream().map(this::advertisedUrl).toList();
        String initialCluster =
                IntStream.range(0, 3).mapToObj(i -> "m" + i + "=" + urls.get(i)).collect(Collectors.joining(","));
        for (int i = 0; i < 3; i++) {
            ServerUnderTest server = kind.newServer(
                    directory.resolve("m" + i),
                    List.of(
                            "--name=m" + i,
                            "--listen-peer-urls=http://127.0.0.1:" + ports.get(i),
                            "--initial-advertise-peer-urls=" + urls.get(i),
                            "--initial-cluster=" + initialCluster,
                            "--election-timeout=" + Math.max(1000, 10 * RTT_MILLIS),
                            "--quota-backend-bytes=8000000000"));
            servers.add(server);
            clients.add(new ApiClient(server.endpoint()));
            server.launch();
        }
        servers.forEach(server -> server.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT));
    }

    private String advertisedUrl(int port) {
        if (RTT_MILLIS == 0) {
            return "http://127.0.0.1:" + port;
        }
        relays.add(new DelayingRelay(port, Duration.ofMillis(RTT_MILLIS).dividedBy(2), LINK_BYTES_PER_SECOND));
        return "http://127.0.0.1:" + relays.getLast().port();
    }

    private boolean isLeader(int member) {
        StatusResponse status = clients.get(member).maintenance().status(StatusRequest.getDefaultInstance());
        return status.getLeader() == status.getHeader().getMemberId();
    }

    private static IntConsumer puts(ApiClient client, int valueBytes) {
        ByteString value = ByteString.copyFrom(new byte[valueBytes]);
        return writer -> client.put(ByteString.copyFromUtf8("key" + writer), value);
    }

    /** Runs closed-loop callers; the operation gets the caller's number. */
    private static void measure(String name, int seconds, int callers, IntConsumer operation) {
        if (!name.equals("warm-up") && !name.contains(LOADS)) {
            return;
        }
        List<Long> latencyNanos = Collections.synchronizedList(new ArrayList<>());
        AtomicInteger errors = new AtomicInteger();
        long start = System.nanoTime();
        long end = start + TimeUnit.SECONDS.toNanos(seconds);
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            IntStream.range(0, callers)
                    .forEach(caller -> threads.execute(() -> {
                        for (long before = System.nanoTime(); end - before > 0; before = System.nanoTime()) {
                            try {
                                operation.accept(caller);
                                latencyNanos.add(System.nanoTime() - before);
                            } catch (StatusRuntimeException e) {
                                errors.incrementAndGet();
                            }
                        }
                    }));
        }
        assertThat(latencyNanos).as(name).isNotEmpty();
        latencyNanos.sort(null);
        LOG.info(
                "{}: {}/s, median {} us, max {} ms, {} errors",
                name,
                latencyNanos.size() * 1_000_000_000L / (System.nanoTime() - start),
                latencyNanos.get(latencyNanos.size() / 2) / 1000,
                latencyNanos.getLast() / 1_000_000,
                errors);
    }
}
