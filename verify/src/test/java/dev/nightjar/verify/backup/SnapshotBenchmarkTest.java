/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.HashKVRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.NightjarProcess;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the time to save and restore a large snapshot, and the latency of concurrent puts. {@code -Dnightjar.keys}
 * and {@code -Dnightjar.value.bytes} set the size.
 */
@Tag("benchmark")
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class SnapshotBenchmarkTest {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotBenchmarkTest.class);
    private static final int KEYS = Integer.getInteger("nightjar.keys", 100_000);
    private static final int VALUE_BYTES = Integer.getInteger("nightjar.value.bytes", 256);

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR);

    /** Issues sequential puts until {@code done} completes and returns their p99 latency in milliseconds. */
    private double measurePutP99Millis(CompletableFuture<?> done) {
        List<Long> latencyNanos = new ArrayList<>();
        while (!done.isDone()) {
            long startNanos = System.nanoTime();
            assertThat(fresh.api().put("beside", "value")).isPositive();
            latencyNanos.add(System.nanoTime() - startNanos);
        }
        Collections.sort(latencyNanos);
        return latencyNanos.get(latencyNanos.size() * 99 / 100) / 1e6;
    }

    private static int hash(ApiClient api, long revision) {
        return api.maintenance()
                .hashKV(HashKVRequest.newBuilder().setRevision(revision).build())
                .getHash();
    }

    @Test
    void large_store_is_saved_and_restored() throws IOException {
        Random random = new Random(1);
        long revision = fresh.api().fill(KEYS, i -> {
            byte[] value = new byte[VALUE_BYTES];
            random.nextBytes(value);
            return ApiClient.putRequest("key/%09d".formatted(i), ByteString.copyFrom(value));
        });
        int hash = hash(fresh.api(), revision);
        double idleP99Millis =
                measurePutP99Millis(new CompletableFuture<>().completeOnTimeout(true, 10, TimeUnit.SECONDS));
        Path file = fresh.server().dataDirectory().resolveSibling("snapshot.db");
        long startNanos = System.nanoTime();
        CompletableFuture<Path> saved = CompletableFuture.supplyAsync(() -> Snapshots.save(fresh.api(), file));
        double busyP99Millis = measurePutP99Millis(saved);
        Duration elapsed = Duration.ofNanos(System.nanoTime() - startNanos);
        LOG.info(
                "{} keys, {} MB: saved in {}; put p99 {} ms before, {} ms during",
                KEYS,
                Files.size(file) / 1_000_000,
                elapsed,
                idleP99Millis,
                busyP99Millis);
        try (ServerUnderTest restored =
                ServerKind.NIGHTJAR.newServer(file.resolveSibling("restored"), List.of("-Xmx256m"))) {
            startNanos = System.nanoTime();
            assertThat(NightjarProcess.run(
                                    Duration.ofMinutes(10),
                                    List.of("-Xmx256m"),
                                    "snapshot",
                                    "restore",
                                    file.toString(),
                                    "--data-dir=" + restored.dataDirectory())
                            .exitCode())
                    .isZero();
            LOG.info("restored in {} with a heap of 256 MB", Duration.ofNanos(System.nanoTime() - startNanos));
            restored.start();
            try (ApiClient api = new ApiClient(restored.endpoint())) {
                assertThat(hash(api, revision)).isEqualTo(hash);
            }
        }
    }
}
