/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.ServerHttp;
import dev.nightjar.verify.driver.ServerKind;
import io.netty.handler.codec.http2.Http2Headers;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Without a quorum a read waits for the request timeout, even if its call is cancelled and has left the budget. */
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
    void cancelled_readiness_checks_with_large_headers() throws Exception {
        Http2Headers headers = Attacker.request("GET", "/readyz");
        for (int i = 0; i < 1000; i++) {
            headers.add("a", "b");
        }
        try (Attacker attacker = new Attacker(cluster.server(0).clientPort())) {
            attacker.run(2, client -> {
                client.reading().http2();
                for (int i = 0; i < 10_000; i++) {
                    client.headers(headers, Attacker.END_STREAM).reset();
                }
            });
            Await.until(
                    "the member is not ready",
                    Duration.ofSeconds(30),
                    () -> ServerHttp.get(cluster.server(0), "/readyz").statusCode() == 503);
        }
    }

    @Test
    void cancelled_linearizable_reads() throws Exception {
        Http2Headers headers = Attacker.grpc("/etcdserverpb.Auth/AuthStatus");
        byte[] empty = new byte[5];
        try (Attacker attacker = new Attacker(cluster.server(0).clientPort())) {
            attacker.run(1, client -> {
                client.reading().http2();
                for (int i = 0; i < 40_000; i++) {
                    client.headers(headers, 0).data(empty, Attacker.END_STREAM).reset();
                }
            });
            Await.until("reads are rejected", Duration.ofSeconds(20), () -> attacker.received("too many requests"));
        }
    }
}
