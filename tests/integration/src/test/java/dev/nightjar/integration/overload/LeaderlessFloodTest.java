/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Floods a member that has no quorum. A read stays pending until the request timeout, even after its call was
 * cancelled.
 */
@Tag("overload")
class LeaderlessFloodTest {
    private final Cluster cluster;

    LeaderlessFloodTest(@TempDir Path directory) {
        cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 2, "-Xmx128m");
        cluster.server(1).kill();
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    @Test
    void survives_cancelled_readiness_checks_with_large_headers() throws Exception {
        Http2Headers headers = Attacker.request("GET", "/readyz");
        for (int i = 0; i < 1000; i++) {
            headers.add("a", "b");
        }
        try (Attacker attacker = new Attacker(cluster.server(0).clientPort())) {
            attacker.run(2, client -> {
                client.startReading().http2();
                for (int i = 0; i < 10_000; i++) {
                    client.headers(headers, Attacker.END_STREAM).reset();
                }
            });
            Await.until(
                    "the member is not ready",
                    Duration.ofMinutes(1),
                    () -> ServerHttp.get(cluster.server(0), "/readyz").statusCode() == 503);
        }
    }

    @Test
    void flood_of_cancelled_linearizable_reads_is_rejected() throws Exception {
        Http2Headers headers = Attacker.grpc("/etcdserverpb.Auth/AuthStatus");
        byte[] empty = new byte[5];
        try (Attacker attacker = new Attacker(cluster.server(0).clientPort())) {
            attacker.run(1, client -> {
                client.startReading().http2();
                for (int i = 0; i < 40_000; i++) {
                    client.headers(headers, 0).data(empty, Attacker.END_STREAM).reset();
                }
            });
            Await.until("reads are rejected", Duration.ofMinutes(1), () -> attacker.received("too many open calls"));
        }
    }

    @Test
    void renewals_of_failed_streams_stay_charged() throws Exception {
        byte[] renewalsThenGarbage = new byte[5 * 1000 + 1];
        renewalsThenGarbage[5 * 1000 - 1] = 1; // a message of one zero byte
        try (Attacker attacker = new Attacker(cluster.server(0).clientPort())) {
            attacker.run(1, client -> {
                client.startReading().http2();
                for (int i = 0; i < 50; i++) {
                    client.headers(Attacker.grpc("/etcdserverpb.Lease/LeaseKeepAlive"), 0)
                            .data(renewalsThenGarbage, 0);
                }
            });
            PoolMetrics pool = new PoolMetrics(cluster.server(0));
            Await.until("the charge", Duration.ofMinutes(1), () -> pool.used("heap", "requests") > 10_000_000);
            Await.until("the release", Duration.ofMinutes(1), () -> pool.used("heap", "requests") == 0);
        }
    }
}
