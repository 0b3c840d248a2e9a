/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.netty.handler.ssl.SslContext;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The pool must charge about what things take on the heap. Less would let the heap run out, and much more would reject load
 * that fits. The sizing guide quotes the logged figures.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class MemoryChargesTest {
    private static final Logger LOG = LoggerFactory.getLogger(MemoryChargesTest.class);

    /** Each has a different timeout, so together they fill the HPACK table. */
    private static final int CALLS_PER_CONNECTION = 80;

    private final Path directory;
    private final List<ApiClient> clients = new ArrayList<>();

    MemoryChargesTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterEach
    void disconnect() {
        clients.forEach(ApiClient::close);
    }

    @Test
    void mutual_tls_connection_with_a_watch() {
        CertificateFiles files = new CertificateFiles(directory.resolve("tls"));
        String metrics = "127.0.0.1:" + Ports.free();
        List<String> flags = new ArrayList<>(SecurityMode.CERTIFICATE.flags(files));
        flags.add("--listen-metrics-urls=http://" + metrics);
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, flags)) {
            server.start();
            SslContext tls = files.client("agent");
            assertCharged(server, new PoolMetrics(metrics), "connection", 100, _ -> {
                ApiClient api = new ApiClient(server.endpoint(), tls);
                clients.add(api);
                var _ = WatchCall.open(api).createAndAwait(WatchCall.key("key"));
                inParallel(
                        CALLS_PER_CONNECTION,
                        i -> api.asyncKv()
                                .withDeadlineAfter(60 + i, TimeUnit.SECONDS)
                                .range(RangeRequest.newBuilder().setKey(key(0)).build()));
            });
        }
    }

    @Test
    void streams_watchers_and_leased_keys() {
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of());
                ApiClient api = new ApiClient(server.endpoint())) {
            server.start();
            PoolMetrics pool = new PoolMetrics(server);
            assertCharged(server, pool, "watch stream", 1000, i -> {
                var _ = WatchCall.open(api).createAndAwait(WatchCall.key(key(i).toStringUtf8()));
            });
            WatchCall stream = WatchCall.open(api);
            assertCharged(server, pool, "1,000 watchers", 20, batch -> {
                IntStream.range(0, 1000)
                        .forEach(i -> stream.create(
                                WatchCall.key(key(1000 * batch + i).toStringUtf8())));
                IntStream.range(0, 1000).forEach(_ -> stream.next());
            });
            assertCharged(
                    server,
                    pool,
                    "1,000 leases",
                    20,
                    batch -> inParallel(
                            1000,
                            i -> api.asyncLease()
                                    .leaseGrant(LeaseGrantRequest.newBuilder()
                                            .setID(1 + 1000 * batch + i)
                                            .setTTL(3600)
                                            .build())));
            assertCharged(
                    server,
                    pool,
                    "1,000 keys of leases",
                    20,
                    batch -> inParallel(
                            1000,
                            i -> api.asyncKv()
                                    .put(PutRequest.newBuilder()
                                            .setKey(key(1000 * batch + i).concat(ApiClient.ZERO))
                                            .setLease(1 + 1000 * batch + i)
                                            .build())));
        }
    }

    /** Returns a key of 50 bytes. */
    private static ByteString key(int index) {
        return ByteString.copyFromUtf8("%050d".formatted(index));
    }

    private static void inParallel(int count, IntFunction<ListenableFuture<?>> call) {
        IntStream.range(0, count).mapToObj(call).toList().forEach(Futures::getUnchecked);
    }

    /** Adds {@code count} things twice, and measures the second time, when the server has loaded its classes. */
    private static void assertCharged(
            ServerUnderTest server, PoolMetrics pool, String name, int count, IntConsumer add) {
        IntStream.range(0, count).forEach(add);
        double charged = pool.heapBytes();
        long live = server.liveHeapBytes().orElseThrow();
        IntStream.range(count, 2 * count).forEach(add);
        double cost = (double) (server.liveHeapBytes().orElseThrow() - live) / count;
        double charge = (pool.heapBytes() - charged) / count;
        LOG.info("{}: takes {} bytes and is charged {}", name, Math.round(cost), Math.round(charge));
        assertThat(charge).as(name).isBetween(0.9 * cost, 1.75 * cost);
    }
}
