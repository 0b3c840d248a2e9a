/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Bytes;
import dev.nightjar.LocalCache;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("packaging")
class InJvmControlsTest extends ControlsContract {
    @Override
    NightjarCluster.Builder builder() {
        return NightjarCluster.builder();
    }

    @Test
    void store_acts_as_root_and_survives_a_restart() {
        try (NightjarCluster cluster = builder().auth().start()) {
            Store store = cluster.store();
            store.put("key", "1");
            cluster.member(0).restart();
            store.put("key", "2");

            assertThat(cluster.get("key")).contains("2");
        }
    }

    @Test
    void cache_survives_a_restart_a_compaction_and_a_reset() {
        try (NightjarCluster cluster = builder().auth().start();
                LocalCache cache = cluster.store().cache(Subscription.prefix("k/"))) {
            cluster.member(0).restart();
            assertThat(cache.awaitRevision(cluster.put("k/a", "1")).get("k/a")).isPresent();

            long compacted = cluster.compactUnderWatchers(() -> {
                cluster.delete("k/a");
                cluster.put("k/b", "1");
            });
            assertThat(cache.awaitRevision(compacted).entries()).containsOnlyKeys(Bytes.of("k/b"));

            cluster.reset();
            assertThat(cache.awaitRevision(cluster.revision()).entries()).isEmpty();
        }
    }

    @Test
    void cache_leaves_a_partitioned_leader() {
        try (NightjarCluster cluster = builder().members(3).start();
                LocalCache cache = cluster.store().cache(Subscription.prefix("k/"))) {
            cluster.partition(cluster.leader());
            assertThat(cache.awaitRevision(cluster.put("k/a", "1")).get("k/a")).isPresent();
        }
        assertThat(warnings.drain()).as("the client's own").allMatch(line -> line.contains("is reconnecting"));
    }

    @Test
    void close_leaves_no_files_and_no_threads() throws Exception {
        ThreadGroup group = new ThreadGroup("cluster"); // inherited by the threads that the cluster starts
        FutureTask<Path> run = new FutureTask<>(() -> {
            try (NightjarCluster cluster = builder().members(3).tls().start()) {
                cluster.member(0).pause();
                cluster.member(1).kill();
                cluster.member(1).start(); // waits for a quorum in the background
                return cluster.caFile().getParent();
            }
        });
        new Thread(group, run).start();

        assertThat(run.get()).doesNotExist();
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (group.equals(thread.getThreadGroup()) && thread.getName().startsWith("nightjar")) {
                thread.join(30_000);
                assertThat(thread.isAlive()).as(thread.getName()).isFalse();
            }
        }
    }
}
