/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.migration;

import dev.nightjar.integration.ecosystem.PatroniTest;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Patroni remembers the highest Raft term of a cluster ID, and ignores a server that reports a lower one. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class PatroniImportTest {
    private static final List<String> FLAGS =
            List.of("--bcrypt-cost=4", "--heartbeat-interval=50", "--election-timeout=500");

    @Test
    void primary_keeps_its_leader_key_when_nightjar_replaces_etcd(@TempDir Path directory)
            throws IOException, InterruptedException {
        try (ServerUnderTest etcd = ServerKind.ETCD.newServer(directory.resolve("etcd"), FLAGS);
                ServerUnderTest nightjar = ServerKind.NIGHTJAR.newServer(directory.resolve("nightjar"), FLAGS);
                ApiClient api = new ApiClient(etcd.endpoint())) {
            for (ServerUnderTest.Collision shared : ServerUnderTest.Collision.values()) {
                nightjar.collideWith(etcd, shared);
            }
            etcd.start();
            int _ = etcd.terminate();
            etcd.start(); // in a higher term than that of a new cluster

            PatroniTest.runAcrossRestart(api, etcd.endpoint(), directory, () -> {
                int _ = etcd.terminate();
                nightjar.start();
            });
        }
    }
}
