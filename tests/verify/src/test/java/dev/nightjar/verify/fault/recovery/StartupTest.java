/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.ClusterSize;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks the time from process start to the first successful put, and the readiness message. */
@OnEveryServer(ClusterSize.ONE)
@Tag("faults")
class StartupTest {
    private static final Logger LOG = LoggerFactory.getLogger(StartupTest.class);
    private static final int STARTS = 5;

    /** Many times the usual duration, to allow for a busy machine. The measured times are logged. */
    private static final Duration MAX_STARTUP_TIME = Duration.ofSeconds(20);

    private final ServerKind kind;

    StartupTest(ServerKind kind) {
        this.kind = kind;
    }

    @Test
    void server_with_an_empty_data_directory_starts_quickly() throws IOException {
        List<Long> millis = new ArrayList<>();
        for (int i = 0; i < STARTS; i++) {
            Path directory = FreshServer.newDirectory();
            try (ServerUnderTest server = kind.newServer(directory, List.of())) {
                millis.add(timeToFirstPut(server).toMillis());
            }
            FreshServer.deleteTree(directory);
        }
        LOG.info("{}: time from launch to the first successful put: {} ms", kind, millis);
        Collections.sort(millis);
        assertThat(millis.get(STARTS / 2)).as("median startup time").isLessThan(MAX_STARTUP_TIME.toMillis());
    }

    @Test
    void restarted_server_accepts_writes_once_it_reports_ready() throws IOException {
        Path directory = FreshServer.newDirectory();
        try (ServerUnderTest server = kind.newServer(directory, List.of())) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                assertThat(api.put("k", "1")).isEqualTo(2);
            }
            server.terminate();
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                assertThat(api.put("k", "2")).isEqualTo(3);
            }
        }
        FreshServer.deleteTree(directory);
    }

    private static Duration timeToFirstPut(ServerUnderTest server) {
        long startNanos = System.nanoTime();
        server.launch();
        server.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT);
        try (ApiClient api = new ApiClient(server.endpoint())) {
            assertThat(api.put("k", "v")).isEqualTo(2);
        }
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }
}
