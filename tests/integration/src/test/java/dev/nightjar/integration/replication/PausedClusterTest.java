/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Pauses all members together, as the migration of their virtual machines does. */
@Tag("faults")
class PausedClusterTest {
    private static final Duration PAUSE = Duration.ofMillis(2500);

    @Test
    void pause_of_all_members_causes_no_election(@TempDir Path directory) {
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3)) {
            List<ServerUnderTest> servers =
                    IntStream.range(0, 3).mapToObj(cluster::server).toList();
            long term = writeOnAllMembers(cluster);
            for (int i = 0; i < 3; i++) {
                servers.forEach(ServerUnderTest::pause);
                LockSupport.parkNanos(PAUSE.toNanos());
                servers.forEach(ServerUnderTest::resume);

                assertThat(writeOnAllMembers(cluster)).as("term").isEqualTo(term);
            }
        }
    }

    /** Returns the term of the last write. */
    private static long writeOnAllMembers(Cluster cluster) {
        long term = 0;
        for (int i = 0; i < 30; i++) {
            term = cluster.api(i % 3)
                    .kv()
                    .put(ApiClient.putRequest("key", ApiClient.ZERO))
                    .getHeader()
                    .getRaftTerm();
        }
        return term;
    }
}
